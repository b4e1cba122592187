# Where the pipeline runs. `vltava up` starts one broker and one Connect worker in its own process;
# on Kubernetes the operator creates pods and volumes for these two resources.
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
kind: Connect
metadata:
  name: demo
spec:
  clusterRef:
    name: demo
  storage:
    size: 1Gi
