# Writes each instalment as a line of JSON.
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata:
  name: write-instalments
spec:
  connectRef:
    name: demo
  class: FileStreamSink
  config:
    topics: instalments
    file: results.txt
    key.converter: org.apache.kafka.connect.storage.StringConverter
    value.converter: org.apache.kafka.connect.storage.StringConverter
