//! Protobuf's JSON mapping. Encodes the first message of a file, and decodes any of them.

mod order;
mod read;
mod well_known;
mod write;

use std::time::Duration;

use bytes::Bytes;
use protox::prost::Message as _;
use protox::prost_reflect::{DynamicMessage, FileDescriptor, ReflectMessage as _};

pub(super) use self::well_known::accepts_null;
pub(super) use self::write::key_text;
use super::{compile, messages};
use crate::deadline;
use crate::embedded::{self, JsonCodec};
use crate::format::{Definition, FormatError};

/// Cost per payload byte and oneof field, since reading one field clears all the others.
const CLEARING_TIME: Duration = Duration::from_nanos(2);

#[derive(Debug)]
pub(crate) struct JsonMapping {
    pub(super) file: FileDescriptor,
    /// Field count of the largest oneof.
    max_oneof_fields: usize,
}

impl JsonMapping {
    pub(crate) fn new(definition: &Definition) -> Result<JsonMapping, FormatError> {
        let file = compile::compile(definition)?;
        let widths = file
            .parent_pool()
            .all_messages()
            .filter_map(|message| message.oneofs().map(|oneof| oneof.fields().len()).max());
        let max_oneof_fields = widths.max().unwrap_or(0);
        Ok(JsonMapping { file, max_oneof_fields })
    }

    /// Decodes the message that the payload's indexes select.
    pub(super) fn message(&self, mut payload: &[u8]) -> Result<DynamicMessage, FormatError> {
        let descriptor = messages::at(&self.file, &messages::take_path(&mut payload)?)?;
        deadline::reserve(payload.len().saturating_mul(self.max_oneof_fields), CLEARING_TIME)?;
        DynamicMessage::decode(descriptor, payload).map_err(FormatError::data)
    }
}

impl JsonCodec for JsonMapping {
    fn encode(&self, json: &str, out: &mut Vec<u8>) -> Result<(), FormatError> {
        let descriptor = messages::at(&self.file, &[])?;
        let message = read::message(&descriptor, &embedded::parse(json)?, 0)?;
        out.push(0);
        put_message(&message, out)
    }

    fn decode(&self, payload: &Bytes, out: &mut Vec<u8>) -> Result<(), FormatError> {
        write::message(&self.message(payload)?, 0, out)
    }
}

/// Appends a message with sorted maps.
pub(super) fn put_message(message: &DynamicMessage, out: &mut Vec<u8>) -> Result<(), FormatError> {
    let start = out.len();
    message.encode(out).map_err(FormatError::data)?;
    order::sort_maps(&message.descriptor(), &mut out[start..])
}
