# With runtime: external, the workers run the image's own command. On a laptop, run `vltava up -f .`, and then:
#
#   mvn compile dependency:copy-dependencies
#   java -cp 'target/classes:target/dependency/*' example.WordCount
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata:
  name: java-wordcount
spec:
  clusterRef:
    name: demo
  runtime: external
  image: java-wordcount:1
  # The operator cannot infer from the image which topics the workers need access to.
  access:
    reads: [lines]
    writes: [word-counts]
