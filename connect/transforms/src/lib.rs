//! The transformations and predicates of Kafka Connect 4.3, under Kafka's class names.
//!
//! It knows `connect-api` alone. It must not know the worker, converters or Kafka's protocol.
//!
//! * One module for each transformation, and `predicates`.
//! * `plugin`, `keys`: how they are configured and offered; `side`: `$Key` and `$Value`.
//! * `structs`, `maps`, `path`: fields with and without a schema.
//! * `cache`: what is worked out once for each schema or topic.
//! * [`java`]: regular expressions, date formats and numbers, as Java reads them.
//!
//! Invariants:
//!
//! * What a configuration asks for and is not built is refused when the transformation is made.
//! * No error quotes a key, a value or a header of a record: they may be what is to be masked.

mod cache;
mod cast;
mod drop_headers;
mod extract_field;
mod filter;
mod flatten;
mod header_from;
mod hoist_field;
mod insert_field;
mod insert_header;
pub mod java;
mod keys;
mod maps;
mod mask_field;
mod path;
mod plugin;
mod predicates;
mod regex_router;
mod replace_field;
mod set_schema_metadata;
mod side;
mod structs;
#[cfg(test)]
mod tests;
mod times;
mod timestamp_converter;
mod timestamp_router;
mod value_to_key;

pub use plugin::plugins;
