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
  name: instalments
spec:
  clusterRef:
    name: demo
