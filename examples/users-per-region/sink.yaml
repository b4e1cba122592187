# Writes each new count as a line "region<tab>users"; the last line of a region is its count.
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata:
  name: write-regions
spec:
  connectRef:
    name: demo
  class: FileStreamSink
  config:
    topics: users-per-region
    file: regions.txt
    line.format: '{key}\t{value}'
    key.converter: org.apache.kafka.connect.storage.StringConverter
    value.converter: org.apache.kafka.connect.converters.LongConverter
    consumer.override.isolation.level: read_committed
