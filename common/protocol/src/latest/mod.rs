//! The protocol of Kafka's latest release, which the broker serves. Not public API.
//!
//! The messages and the `ApiKey` at the crate's root are exhaustive public types, so they stay those
//! of Kafka 4.3. This module has the same layout, and gains fields and variants with each release.
//! A message that has not changed since 4.3 is the same type in both places.

pub mod frame;

pub use crate::generated::latest as messages;
pub use crate::generated::latest::ApiKey;
pub use crate::message::LatestRequest as Request;
use crate::{DecodeError, Decoder, EncodeError, Encoder, Message};

/// A message cannot be represented in the version that both of its types support.
#[derive(Debug, thiserror::Error)]
pub enum ConvertError {
    /// The source cannot be encoded.
    #[error(transparent)]
    Encode(#[from] EncodeError),
    /// The target cannot be decoded.
    #[error(transparent)]
    Decode(#[from] DecodeError),
}

/// Converts between the stable and the latest type of a message, through their highest common
/// version. Fields of later versions get their defaults.
///
/// # Errors
/// Fails if a field is set that the common version lacks, unless Kafka marks it ignorable.
pub fn convert<S: Message, T: Message>(source: &S) -> Result<T, ConvertError> {
    const { assert!(S::NAME.eq_ignore_ascii_case(T::NAME), "these are different messages") };
    let version = i16::min(*S::VERSIONS.end(), *T::VERSIONS.end());
    let mut encoder = Encoder::new();
    source.encode(&mut encoder, version)?;
    Ok(T::decode(&mut Decoder::new(encoder.finish_bytes()?), version)?)
}
