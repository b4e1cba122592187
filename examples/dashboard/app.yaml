# Revenue per product and orders per minute, kept in stores that dashboard.py queries over HTTP.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata:
  name: shop
spec:
  clusterRef:
    name: demo
  replicas: 2
  sources:
    - name: orders
      topic: orders
      value: json
      timestamp: value.time
  pipelines:
    - name: products
      from: orders
      steps:
        - name: by-product
          groupBy:
            key: string(value.product)
        - name: revenue
          aggregate:
            init: '0'
            add: agg + int(value.cents)
          query: true
    - name: minutes
      from: orders
      steps:
        - name: together
          groupBy:
            key: "'all'"
        - name: minute
          windowedBy:
            tumbling: 1m
            # One partition of `orders` may be read ahead of another.
            grace: 1h
        - name: orders-per-minute
          count: {}
          query: true
