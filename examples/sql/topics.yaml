# The inputs are kept, so that an edited view can be rebuilt from them.
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: orders
spec:
  clusterRef:
    name: demo
  config:
    retention.ms: '-1'
---
# The lines have no record key, so only a single partition keeps a customer's changes in order.
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: customers
spec:
  clusterRef:
    name: demo
  partitions: 1
  config:
    retention.ms: '-1'
