//! Tests of the codec against Kafka's own message definitions and against another implementation.

mod bounds;
mod encoded_records;
mod every_message;
mod latest;
mod oracle;
mod schema;
mod wire;
