//! Writes values in one schema.

use bytes::Bytes;
use connect_api::Schema;
use connect_formats::format::{Decoder, Definition, Encoder, Fit, FormatError as SchemaError};
use streams::{FormatError, Serde, Value};

use crate::Language;
use crate::from_connect::decode;
use crate::logical::Form;
use crate::to_connect::to_connect;

#[derive(Debug, thiserror::Error)]
#[error("the schema cannot be used: {0}")]
pub(crate) struct UnusableSchema(#[from] SchemaError);

#[derive(Debug)]
pub(crate) struct SchemaWriter {
    decoder: Box<dyn Decoder>,
    /// `None` for JSON, which is written as it is: Connect would write null for each property that
    /// is absent.
    encoder: Option<(Schema, Box<dyn Encoder>)>,
}

impl SchemaWriter {
    pub(crate) fn new(
        language: Language,
        definition: &Definition,
    ) -> Result<SchemaWriter, UnusableSchema> {
        let format = language.format();
        let decoder = format.lossless_decoder(definition)?;
        if language == Language::JsonSchema {
            return Ok(SchemaWriter { decoder, encoder: None });
        }
        let schema = decoder.schema()?;
        let encoder = format.encoder(Some(&schema), definition, Fit::Lenient)?;
        Ok(SchemaWriter { decoder, encoder: Some((schema, encoder)) })
    }

    /// Appends the payload of `value` to `out`.
    pub(crate) fn write(&self, value: &Value, out: &mut Vec<u8>) -> Result<(), FormatError> {
        let written = match &self.encoder {
            Some((schema, encoder)) => {
                to_connect(value, schema).and_then(|value| encoder.encode(&value, out))
            }
            None => {
                let text = Serde::Json.write(value)?.unwrap_or_default();
                out.extend_from_slice(&text);
                self.decoder.decode(&text).map(drop)
            }
        };
        written.map_err(|error| FormatError::Codec(format!("it does not fit its schema: {error}")))
    }

    /// Returns `value` after an encode and decode round trip.
    pub(crate) fn round_trip(&self, value: &Value) -> Result<Value, FormatError> {
        let mut payload = Vec::new();
        self.write(value, &mut payload)?;
        if self.encoder.is_none() {
            return Ok(value.clone());
        }
        decode(&*self.decoder, &Bytes::from(payload), Form::Typed)
            .map_err(|error| FormatError::Codec(error.to_string()))
    }
}
