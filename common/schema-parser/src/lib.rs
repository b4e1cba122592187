//! Parsers of Avro and Protobuf schemas, for the schema registry and the formats that use it.
//!
//! Schemas are not trusted. The parsers do no I/O, and limit their recursion and memory.

#![doc(hidden)]

pub mod avro;
pub mod protobuf;

/// Maximum length of a qualified name. Parsers copy it for each nested element.
pub const MAX_NAME_BYTES: usize = 1_024;
