//! Avro, Protobuf and JSON Schema in a schema registry's wire format, as formats of Streams'
//! topics.
//!
//! * [`SchemaRegistry`]: creates formats for a Rust topology.
//! * [`AppFormats`]: creates formats for a `StreamsApp`.
//! * [`from_datum()`]: converts a record that the console has decoded, for its filters.
//!
//! The encodings and registry client are shared with Connect. `from_connect` and `to_connect`
//! convert the values. This crate must not depend on either worker.
//!
//! # Invariants
//! * Reading and writing do no I/O. The worker fetches missing schemas first
//!   ([`streams::Codec::fetch`]).
//! * A registry response can fail a record, but an unavailable registry cannot.
//! * Only the values of a `StreamsApp` have logical types. Keys keep their bytes in state.
//! * Decoded values contain no raw bytes, so stores and repartition topics can hold them as JSON.

mod codec;
mod declared;
mod from_connect;
mod from_datum;
mod language;
mod logical;
mod registry;
mod scalars;
mod to_connect;
mod writer;

pub use connect_formats::registry::RegistryError;
pub use declared::AppFormats;
pub use from_datum::from_datum;
pub use language::Language;
pub use registry::SchemaRegistry;
