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
    - name: hot-items
      from: bids
      steps:
        - {name: by-auction, groupByKey: {}}
        - {name: windows, windowedBy: {hopping: {size: 10s, advance: 2s}}}
        - {name: counts, count: {}}
        - {name: by-window, groupBy: {key: window.start, value: "[value, key]"}}
        - {name: hottest, summarize: {fields: [{name: top, max: value}]}}
        - {name: item, mapValues: {value: "{'auction': value.top[1], 'count': value.top[0]}"}}
      to: {topic: $OUTPUT, key: long, value: json}
