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
  tables:
    - {name: auctions, topic: $INPUT-auctions, key: long, value: json}
  pipelines:
    - name: averages
      from: bids
      steps:
        - name: with-auction
          join:
            with: auctions
            value: >-
              left.dateTime > right.expires ? null : {'category': right.category, 'price': left.price}
        - {name: in-time, filter: {where: value != null}}
        - {name: by-auction, groupByKey: {}}
        - {name: winning, reduce: {add: "value.price > agg.price ? value : agg"}}
        - {name: by-category, groupBy: {key: int(value.category), value: int(value.price)}}
        - {name: totals, summarize: {fields: [{name: sum, sum: value}, {name: count, count: "*"}]}}
        - {name: average, mapValues: {value: int(value.sum) / int(value.count)}}
      to: {topic: $OUTPUT, key: long, value: long}
