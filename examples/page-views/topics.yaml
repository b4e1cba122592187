# Results keep their old event timestamps, so time-based retention would delete them.
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: visits
spec:
  clusterRef:
    name: demo
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: views-per-region
spec:
  clusterRef:
    name: demo
  partitions: 3
  config:
    retention.ms: '-1'
