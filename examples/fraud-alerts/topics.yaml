# Results keep their old event timestamps, so time-based retention would delete them.
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: payments
spec:
  clusterRef:
    name: demo
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: alerts
spec:
  clusterRef:
    name: demo
  partitions: 3
  config:
    retention.ms: '-1'
