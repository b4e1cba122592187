apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata:
  name: $ID
spec:
  clusterRef: {name: bench}
  processing:
    guarantee: $GUARANTEE
    commitIntervalMs: $COMMIT_MS
  sources:
    - {name: bids, topic: $INPUT-bids, key: long, value: json}
  pipelines:
    - name: highest-bids
      from: bids
      steps:
        - {name: by-window, groupBy: {key: int(value.dateTime) / 10000 * 10000}}
        - name: highest
          summarize: {fields: [{name: bid, last: value, orderBy: "[value.price, value.auction]"}]}
        - {name: bid, mapValues: {value: value.bid}}
      to: {topic: $OUTPUT, key: long, value: json}
