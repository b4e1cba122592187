# The orders in Avro, and the dead letter topic for rejected orders.
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: shop-orders
spec:
  clusterRef:
    name: demo
  partitions: 3
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: refused-orders
spec:
  clusterRef:
    name: demo
  partitions: 1
