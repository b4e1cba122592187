# A broker, and the topics that WordCount.java reads and writes.
apiVersion: vltava.dev/v1alpha1
kind: Cluster
metadata:
  name: demo
spec:
  brokers:
    replicas: 1
    storage:
      size: 1Gi
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: lines
spec:
  clusterRef:
    name: demo
  partitions: 2
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: word-counts
spec:
  clusterRef:
    name: demo
  config:
    cleanup.policy: compact
