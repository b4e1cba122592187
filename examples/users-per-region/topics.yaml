# The raw moves, each user's region, and the user count per region.
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: moves
spec:
  clusterRef:
    name: demo
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: user-regions
spec:
  clusterRef:
    name: demo
  config:
    cleanup.policy: compact
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata:
  name: users-per-region
spec:
  clusterRef:
    name: demo
  config:
    cleanup.policy: compact
