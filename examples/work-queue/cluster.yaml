# A broker, and the topics that src/main.rs reads and writes.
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
  name: jobs
spec:
  clusterRef:
    name: demo
  partitions: 1
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: results
spec:
  clusterRef:
    name: demo
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: dlq.jobs
spec:
  clusterRef:
    name: demo
  config:
    errors.deadletterqueue.group.enable: "true"
