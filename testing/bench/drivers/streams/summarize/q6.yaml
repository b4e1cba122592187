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
              left.dateTime > right.expires ? null : {'seller': right.seller, 'price': left.price}
        - {name: in-time, filter: {where: value != null}}
        - {name: by-auction, groupByKey: {}}
        - {name: winning, reduce: {add: "value.price > agg.price ? value : agg"}}
        - name: by-seller
          groupBy: {key: int(value.seller), value: "{'auction': key, 'price': int(value.price)}"}
        - name: latest
          summarize:
            fields: [{name: prices, collect: value.price, orderBy: -value.auction, limit: 10}]
        - {name: average, mapValues: {value: int(value.prices.sum()) / size(value.prices)}}
      to: {topic: $OUTPUT, key: long, value: long}
