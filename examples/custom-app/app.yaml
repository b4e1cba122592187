# With an image and no pipelines, the workers run the topology that is built into the image: that of src/main.rs.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata:
  name: anagrams
spec:
  clusterRef:
    name: demo
  image: anagrams:1
  replicas: 2
  # The operator cannot infer from the image which topics the workers need access to.
  access:
    reads: [lines]
    writes: [anagram-counts]
