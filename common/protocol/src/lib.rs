//! Kafka's wire protocol: every message of Kafka 4.3, frames, error codes and record batches.
//!
//! This crate only encodes and decodes. It must not depend on sockets, paths, tokio or message
//! semantics.
//!
//! * [`messages`]: one module per message, generated from Kafka's JSON (`schemas/`) by
//!   `cargo xtask codegen`.
//! * `latest`: the messages of later Kafka releases, for the broker. Not public API.
//! * [`Message`], [`Request`], [`ApiKey`]: traits and types common to all messages.
//! * [`Decoder`], [`Encoder`]: the protocol's primitive types. [`Segment`]s let responses use
//!   `sendfile`.
//! * [`frame`]: length prefix and headers around a message.
//! * [`records`]: record batches (format v2).
//! * [`Str`], [`Uuid`], [`TopicPartition`], [`ErrorCode`]: small value types.
//! * `suggest`: suggestions for misspelt names, for the broker and the clients. Not public API.
//!
//! Invariants:
//!
//! * Decoding never panics and allocates at most a small multiple of the input size. Each count is
//!   checked against the remaining bytes before allocating.
//! * Strings and bytes are zero-copy views that keep the whole frame alive. Copy them for long-term
//!   storage (`Str::copy`, `Bytes::copy_from_slice`).
//! * Encoding a field that the version lacks is an error, unless Kafka's JSON marks it ignorable.

mod codec;
mod error_code;
pub mod frame;
#[doc(hidden)]
#[rustfmt::skip]
pub mod generated;
#[doc(hidden)]
pub mod latest;
mod message;
pub mod records;
mod str;
#[doc(hidden)]
pub mod suggest;
mod topic_partition;
mod uuid;

pub use codec::{
    DecodeError, Decoder, EncodeError, Encoder, FileSlice, Records, Segment, ZERO_COPY_FROM_BYTES,
};
pub use error_code::ErrorCode;
pub use generated as messages;
pub use generated::ApiKey;
pub use message::{Message, Request};
pub use str::{Str, TextKind};
pub use topic_partition::TopicPartition;
pub use uuid::Uuid;
