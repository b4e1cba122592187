//! Consecutive values, as in a container file. Unlike in record payloads, null is encoded and bytes
//! are length-prefixed.

use bytes::{Buf, Bytes};
use connect_api::{Schema, SchemaAndValue};

use super::binary::Input;
use super::bind::Binder;
use super::decode::{Reading, Step};
use super::schemaless::{self, Schemaless};
use super::types::Types;
use super::{Avro, interpret};
use crate::format::{Definition, Encoder, Fit, Format, FormatError};
use crate::limits::Visited;

/// A decoder for consecutive values.
#[derive(Debug)]
pub struct SequenceDecoder(Option<Reading>);

impl Avro {
    /// Returns the Avro schema text for `schema` and an encoder for consecutive values.
    ///
    /// # Errors
    /// When Avro cannot express the schema.
    pub fn sequence_encoder(
        &self,
        schema: Option<&Schema>,
    ) -> Result<(String, Box<dyn Encoder>), FormatError> {
        let definition = Definition::new(self.describe(schema)?);
        let Some(schema) = schema else { return Ok((definition.text, Box::new(Schemaless))) };
        let types = Types::parse(&definition)?;
        let mut walk =
            Binder { avro: self, types: &types, fit: Fit::Own, visited: Visited::default() };
        Ok((definition.text, Box::new(walk.any(schema, types.root, false, 0)?)))
    }

    /// Creates a decoder for consecutive values of the Avro schema `text`.
    ///
    /// # Errors
    /// When the schema is not valid, or Connect's data model cannot hold it.
    pub fn sequence_decoder(&self, text: &str) -> Result<SequenceDecoder, FormatError> {
        let types = Types::parse(&Definition::new(text))?;
        if schemaless::is_schema(&types) {
            return Ok(SequenceDecoder(None));
        }
        let mut reading = interpret::interpret(self, &types, None)?;
        if let Step::Rest = reading.step {
            reading.step = Step::Bytes;
        }
        Ok(SequenceDecoder(Some(reading)))
    }
}

impl SequenceDecoder {
    /// Returns the schema, or `None` for schemaless values.
    pub fn schema(&self) -> Option<&Schema> {
        self.0.as_ref().map(|reading| &reading.schema)
    }

    /// Takes one value from the front of `bytes`. Its strings and bytes are views into them.
    ///
    /// # Errors
    /// When the bytes do not begin with a value of the schema.
    pub fn take(&self, bytes: &mut Bytes) -> Result<SchemaAndValue, FormatError> {
        let mut input = Input::new(bytes);
        let value = match &self.0 {
            Some(reading) => reading.read(&mut input)?,
            None => schemaless::read(&mut input, 0)?,
        };
        let length = input.position();
        bytes.advance(length);
        Ok(SchemaAndValue { schema: self.schema().cloned(), value })
    }
}
