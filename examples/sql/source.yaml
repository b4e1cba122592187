# Each line of the two files becomes a record; lines appended later follow.
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata:
  name: read-orders
spec:
  connectRef:
    name: demo
  class: FileStreamSource
  config:
    file: orders.jsonl
    topic: orders
    key.converter: org.apache.kafka.connect.storage.StringConverter
    value.converter: org.apache.kafka.connect.storage.StringConverter
---
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata:
  name: read-customers
spec:
  connectRef:
    name: demo
  class: FileStreamSource
  config:
    file: customers.jsonl
    topic: customers
    key.converter: org.apache.kafka.connect.storage.StringConverter
    value.converter: org.apache.kafka.connect.storage.StringConverter
