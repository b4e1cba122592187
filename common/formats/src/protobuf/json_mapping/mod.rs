//! Protobuf's JSON mapping. Encodes the first message of a file, and decodes any of them.

mod order;
mod read;
mod well_known;
mod write;

use std::time::Duration;

use bytes::Bytes;
use protox::prost::Message as _;
use protox::prost_reflect::{DynamicMessage, FileDescriptor};

use super::{compile, messages};
use crate::deadline;
use crate::embedded::{self, JsonCodec};
use crate::format::{Definition, FormatError};

/// Cost per payload byte and oneof field, since reading one field clears all the others.
const CLEARING_TIME: Duration = Duration::from_nanos(2);

#[derive(Debug)]
pub(crate) struct JsonMapping {
    file: FileDescriptor,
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
}

impl JsonCodec for JsonMapping {
    fn encode(&self, json: &str, out: &mut Vec<u8>) -> Result<(), FormatError> {
        let descriptor = messages::at(&self.file, &[])?;
        let message = read::message(&descriptor, &embedded::parse(json)?, 0)?;
        out.push(0);
        let start = out.len();
        message.encode(out).map_err(FormatError::data)?;
        order::sort_maps(&descriptor, &mut out[start..])
    }

    fn decode(&self, payload: &Bytes, out: &mut Vec<u8>) -> Result<(), FormatError> {
        let mut rest = &payload[..];
        let descriptor = messages::at(&self.file, &messages::take_path(&mut rest)?)?;
        deadline::reserve(rest.len().saturating_mul(self.max_oneof_fields), CLEARING_TIME)?;
        let message = DynamicMessage::decode(descriptor, rest).map_err(FormatError::data)?;
        write::message(&message, 0, out)
    }
}
