# Writes the orders into the database `reports`, and adds the columns that its table lacks.
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata:
  name: orders-out
spec:
  connectRef:
    name: demo
  class: io.confluent.connect.jdbc.JdbcSinkConnector
  config:
    connection.url: jdbc:postgresql://localhost:5432/reports
    connection.user: example
    connection.password: example
    topics: shop-orders
    # Skips records of uncommitted transactions.
    consumer.override.isolation.level: read_committed
    table.name.format: orders
    auto.evolve: true
    # Makes redelivery after a crash idempotent.
    insert.mode: upsert
    pk.mode: record_value
    pk.fields: id
    value.converter: io.confluent.connect.avro.AvroConverter
    value.converter.schema.registry.url: http://demo-registry:8081
    # Rows that the database rejects go to this topic, with the reason in the headers.
    errors.tolerance: all
    errors.deadletterqueue.topic.name: refused-orders
    errors.deadletterqueue.topic.replication.factor: 1
    errors.deadletterqueue.context.headers.enable: true
