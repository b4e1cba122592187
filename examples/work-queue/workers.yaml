# Up to eight workers share the single partition of `jobs`.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata:
  name: workers
spec:
  clusterRef:
    name: demo
  runtime: external
  image: work-queue:1
  access:
    reads: [jobs]
    # Choosing a dead-letter topic requires permission to write to it.
    writes: [results, dlq.jobs]
  autoscaling:
    max: 8
    targetLagSeconds: 30
