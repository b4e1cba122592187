//! Writes files in each format and reads them again.

mod avro;
mod configuration;
mod corruption;
mod invalid_values;
mod lines;
mod parquet;
mod parsers;
#[path = "../../../../common/formats/tests/it/random.rs"]
mod random;
mod round_trip;
mod support;
