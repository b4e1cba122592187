# The pipeline's topics: lines of text in, a count for each word out.
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: lines
spec:
  clusterRef:
    name: demo
  partitions: 1
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: word-counts
spec:
  clusterRef:
    name: demo
  partitions: 1
  config:
    # Only the latest count of a word matters.
    cleanup.policy: compact
