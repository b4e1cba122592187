//! The converters that come with Kafka Connect, and Debezium's CloudEvents converter.

pub mod bytes;
pub(crate) mod cloud_events;
pub mod header;
pub mod json;
pub mod number;
pub mod string;
pub mod text;

pub use bytes::ByteArrayPlugin;
pub use connect_api::{base64, logical_text};
pub use header::SimpleHeaderConverter;
pub use json::JsonPlugin;
pub use number::FixedPlugin;
pub use string::StringPlugin;
