# Writes each new count as a line "word<tab>count"; the last line of a word is its count.
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata:
  name: write-counts
spec:
  connectRef:
    name: demo
  class: FileStreamSink
  config:
    topics: word-counts
    file: counts.txt
    line.format: '{key}\t{value}'
    key.converter: org.apache.kafka.connect.storage.StringConverter
    value.converter: org.apache.kafka.connect.converters.LongConverter
    consumer.override.isolation.level: read_committed
