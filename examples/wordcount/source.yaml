# Each line of lines.txt becomes a record of the topic `lines`; lines appended later follow.
# Relative to this directory under `vltava up`, and to the worker's volume on Kubernetes.
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata:
  name: read-lines
spec:
  connectRef:
    name: demo
  class: FileStreamSource
  config:
    file: lines.txt
    topic: lines
    key.converter: org.apache.kafka.connect.storage.StringConverter
    value.converter: org.apache.kafka.connect.storage.StringConverter
