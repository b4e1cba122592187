//! Traits common to all messages.

use std::fmt::Debug;
use std::ops::RangeInclusive;

use crate::generated::latest;
use crate::{ApiKey, DecodeError, Decoder, EncodeError, Encoder};

/// A message of the protocol: request, response, header or stored record.
pub trait Message: Default + Debug + Clone + PartialEq + Send + Sync + 'static {
    /// Kafka's name, such as `FetchRequest`.
    const NAME: &'static str;
    /// Versions that this type can encode and decode.
    const VERSIONS: RangeInclusive<i16>;
    /// First flexible version (KIP-482); `i16::MAX` when there is none.
    const FLEXIBLE_FROM: i16;
    /// Whether the last of [`Self::VERSIONS`] may still change and must not be advertised in
    /// production.
    const LATEST_UNSTABLE: bool;

    /// Reads one message from `d` and leaves any remaining bytes.
    fn decode(d: &mut Decoder, version: i16) -> Result<Self, DecodeError>;

    /// Writes the message. Fails if `version` cannot represent a field.
    fn encode(&self, e: &mut Encoder, version: i16) -> Result<(), EncodeError>;
}

/// A request and its response type.
pub trait Request: Message {
    /// The API.
    const KEY: ApiKey;
    /// The response message, which has the same versions.
    type Response: Message;
}

/// A request of Kafka's latest release, and its response type.
///
/// A superseded type does not implement this trait, so the broker cannot advertise a version that
/// its handler cannot decode.
pub trait LatestRequest: Message {
    /// The API.
    const KEY: latest::ApiKey;
    /// The response message, which has the same versions.
    type Response: Message;
}
