# Where the pipeline runs. `vltava up` starts a broker, a schema registry and a Connect worker in its own process;
# on Kubernetes the operator creates pods for these three resources.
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
kind: SchemaRegistry
metadata:
  name: demo
spec:
  clusterRef:
    name: demo
---
apiVersion: vltava.dev/v1alpha1
kind: Connect
metadata:
  name: demo
spec:
  clusterRef:
    name: demo
  config:
    # Sources write their records and their offsets in the same transactions.
    exactly.once.source.support: enabled
  storage:
    size: 1Gi
