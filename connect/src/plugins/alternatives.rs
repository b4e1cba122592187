//! Alternatives to well-known Java plugins that are not implemented.

const IBM_MQ: &str = "IBM MQ's protocol is not supported. Run this connector on a Connect with \
                      runtime: kafka, and list its JAR files in spec.plugins.";
const OTHER: &str = "Java plugins need a Connect with `spec: {runtime: kafka, plugins: [{name: \
                     NAME, url: ARCHIVE_URL, sha256: CHECKSUM}]}`. GET \
                     /connector-plugins?connectorsOnly=false lists the built-in classes.";

/// The start of a class name, and what to use instead.
const ALTERNATIVES: &[(&str, &str)] = &[
    ("io.confluent.connect.jms.IbmMq", IBM_MQ),
    ("io.confluent.connect.ibm.mq.", IBM_MQ),
    (
        "io.debezium.connector.mongodb.transforms.",
        "Flatten MongoDB's events in the source connector, or in a StreamsApp.",
    ),
    (
        "io.apicurio.registry.",
        "As key.converter or value.converter, use Confluent's AvroConverter, JsonSchemaConverter or \
         ProtobufConverter with Apicurio's /apis/ccompat/v7 URL.",
    ),
    (
        "io.debezium.transforms.Filter",
        "Use skipped.operations, Kafka's Filter with a predicate, or a StreamsApp.",
    ),
    (
        "io.debezium.transforms.ContentBasedRouter",
        "Use route.by.field of ExtractNewRecordState, or a StreamsApp.",
    ),
    (
        "io.debezium.connector.postgresql.transforms.timescaledb.",
        "Use ByLogicalTableRouter to send the chunks of a hypertable to one topic.",
    ),
    (
        "io.debezium.transforms.openlineage.",
        "Lineage is not reported. Remove this transformation; records do not depend on it.",
    ),
    (
        "com.amazonaws.services.schemaregistry.",
        "AWS Glue's registry is not supported. Use Confluent's AvroConverter with a schema \
         registry, or ByteArrayConverter to copy records unchanged.",
    ),
    (
        "io.aiven.kafka.connect.transforms.ExtractTopic",
        "Use Confluent's ExtractTopic, with field instead of field.name.",
    ),
    ("io.aiven.kafka.connect.transforms.TombstoneHandler", "Use Confluent's TombstoneHandler."),
    ("io.aiven.kafka.connect.transforms.MakeTombstone", "Use Confluent's Drop$Value."),
];

/// Returns what to use instead of an unknown class.
pub(crate) fn alternative(class: &str) -> &'static str {
    ALTERNATIVES.iter().find(|(start, _)| class.starts_with(start)).map_or(OTHER, |(_, text)| text)
}
