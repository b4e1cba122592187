# Writes a line "region,orders,total" for each change, or "null" when a region is removed.
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata:
  name: write-revenue
spec:
  connectRef:
    name: demo
  class: FileStreamSink
  config:
    topics: revenue
    file: revenue.csv
    key.converter: org.apache.kafka.connect.storage.StringConverter
    value.converter: org.apache.kafka.connect.storage.StringConverter
    consumer.override.isolation.level: read_committed
