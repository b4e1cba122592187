//! A source of generated records, with the class name and keys of `kafka-connect-datagen`.
//!
//! ```text
//! settings, quickstarts ▶ Avro schema ▶ rule (one per type) ▶ generator ▶ task
//! ```
//!
//! The generator writes Avro's binary encoding and decodes it as the Avro converter does, so both
//! map a schema to the same Connect types.
//!
//! Invariants:
//! * A record depends only on the schema and the previous record's offset.
//! * The size and work of a record are limited, whatever the schema.
#![doc(hidden)]

mod connector;
mod encode;
mod error;
mod generator;
mod numbers;
mod pattern;
mod quickstarts;
mod rule;
mod settings;
mod state;
mod task;
#[cfg(test)]
mod tests;

use connect_api::Plugin;

/// Returns the connector.
pub fn plugins() -> Vec<Plugin> {
    let class = "io.confluent.kafka.connect.datagen.DatagenConnector";
    vec![Plugin::Source(class, || Box::new(connector::Datagen))]
}
