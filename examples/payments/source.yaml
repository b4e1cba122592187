# Each line of payments.txt, a payment, becomes a record; lines appended later follow.
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata:
  name: read-payments
spec:
  connectRef:
    name: demo
  class: FileStreamSource
  config:
    file: payments.txt
    topic: payments
    key.converter: org.apache.kafka.connect.storage.StringConverter
    value.converter: org.apache.kafka.connect.storage.StringConverter
