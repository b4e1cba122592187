//! Consecutive values, as in a container file. Unlike in record payloads, null is encoded and bytes
//! are length-prefixed.

use std::panic::AssertUnwindSafe;

use bytes::{Buf, Bytes};
use connect_api::{Schema, SchemaAndValue};

use super::annotate::Annotations;
use super::binary::Input;
use super::bind::Binder;
use super::decode::{ReadPlan, Step};
use super::schemaless::{self, Schemaless};
use super::types;
use super::{Avro, interpret};
use crate::format::{Definition, Encoder, Fit, Format, FormatError};
use crate::limits::TypeCounter;
use crate::recursion::Unrolled;

/// A decoder for consecutive values.
#[derive(Debug)]
pub struct SequenceDecoder(Option<AssertUnwindSafe<Unrolled<ReadPlan>>>);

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
        let types = types::parse(&definition)?;
        let mut binder =
            Binder { avro: self, types: &types, fit: Fit::Own, visited: TypeCounter::default() };
        Ok((definition.text, Box::new(binder.any(schema, types.root, false, 0)?)))
    }

    /// Creates a decoder for consecutive values of the Avro schema `text`.
    ///
    /// # Errors
    /// When the schema is not valid, or Connect's data model cannot hold it.
    pub fn sequence_decoder(&self, text: &str) -> Result<SequenceDecoder, FormatError> {
        let types = types::parse(&Definition::new(text))?;
        if schemaless::is_schema(&types) {
            return Ok(SequenceDecoder(None));
        }
        let avro = *self;
        let plan = Unrolled::new(move |recursion_limit| {
            let mut read_plan =
                interpret::interpret(&avro, &types, Annotations::default(), recursion_limit)?;
            if let Step::Rest = read_plan.step {
                read_plan.step = Step::Bytes;
            }
            Ok(read_plan)
        })?;
        Ok(SequenceDecoder(Some(AssertUnwindSafe(plan))))
    }
}

impl SequenceDecoder {
    /// Returns the schema, or `None` for schemaless values and recursive schemas.
    pub fn schema(&self) -> Option<&Schema> {
        self.0.as_ref()?.fixed_schema().ok()
    }

    /// Takes one value from the front of `bytes`. Its strings and bytes are views into them.
    ///
    /// # Errors
    /// When the bytes do not begin with a value of the schema.
    pub fn take(&self, bytes: &mut Bytes) -> Result<SchemaAndValue, FormatError> {
        let read = |plan: Option<&ReadPlan>| {
            let mut input = Input::new(bytes);
            let value = match plan {
                Some(plan) => plan.read(&mut input)?,
                None => schemaless::read(&mut input, 0)?,
            };
            Ok((
                SchemaAndValue { schema: plan.map(|read_plan| read_plan.schema.clone()), value },
                input.position(),
            ))
        };
        let (value, length) = match &self.0 {
            Some(unrolled) => unrolled.with(|plan| read(Some(plan)))?,
            None => read(None)?,
        };
        bytes.advance(length);
        Ok(value)
    }
}
