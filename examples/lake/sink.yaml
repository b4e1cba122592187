# Writes the orders as Parquet files, partitioned by order date.
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata:
  name: orders-out
spec:
  connectRef:
    name: demo
  class: io.confluent.connect.s3.S3SinkConnector
  config:
    store.url: http://localhost:8333
    s3.bucket.name: lake
    s3.region: us-east-1
    aws.access.key.id: test
    aws.secret.access.key: testtest
    topics: shop-orders
    # Skips records of uncommitted transactions.
    consumer.override.isolation.level: read_committed
    value.converter: io.confluent.connect.avro.AvroConverter
    value.converter.schema.registry.url: http://demo-registry:8081
    format.class: io.confluent.connect.s3.format.parquet.ParquetFormat
    partitioner.class: io.confluent.connect.storage.partitioner.TimeBasedPartitioner
    partition.duration.ms: 86400000
    path.format: "'day'=YYYY-MM-dd"
    timezone: UTC
    timestamp.extractor: RecordField
    timestamp.field: placed
    flush.size: 100000
    # Short, so that you see the files soon. Ten minutes or more give files that are quicker to query.
    rotate.schedule.interval.ms: 3000
