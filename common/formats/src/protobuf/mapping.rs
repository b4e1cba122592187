//! Mappings of the types that Connect lacks, chiefly unsigned 64-bit integers.

use connect_api::{Schema, Value};

use super::messages::Messages;
use super::{Protobuf, compile};
use crate::format::{Decoder, Definition, Encoder, Fit, Format, FormatError};

/// The converter option that selects a [`Mapping`].
pub(crate) const UINT64_MODE: &str = "uint64.handling.mode";

/// The Connect type of `uint64` and `fixed64`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mapping {
    /// An int64. A number from 2^63 on fails its record.
    Checked,
    /// An int64 with the same bits.
    Signed,
    /// A decimal of scale 0.
    Decimal,
    /// Like `Signed`, for [`Format::lossless_decoder`]. Times stay messages, with their nanoseconds.
    Lossless,
}

impl Mapping {
    pub(super) fn read_unsigned(self, number: u64) -> Result<Value, FormatError> {
        match self {
            Mapping::Checked => number.try_into().map(Value::Int64).map_err(|_| {
                FormatError::data(format!(
                    "the unsigned number does not fit int64; set the converter's {UINT64_MODE} to decimal"
                ))
            }),
            Mapping::Signed | Mapping::Lossless => Ok(Value::Int64(number.cast_signed())),
            Mapping::Decimal => {
                let wide = u128::from(number);
                // One leading zero remains as the sign.
                let padding = (wide.leading_zeros() as usize - 1) / 8;
                Ok(Value::Bytes(wide.to_be_bytes()[padding..].to_vec().into()))
            }
        }
    }
}

/// The Protobuf format with a chosen mapping.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MappedProtobuf {
    pub(crate) format: Protobuf,
    pub(crate) mapping: Mapping,
}

impl Format for MappedProtobuf {
    fn schema_type(&self) -> &'static str {
        self.format.schema_type()
    }

    fn describe(&self, schema: Option<&Schema>) -> Result<String, FormatError> {
        self.format.describe(schema)
    }

    fn record_name(&self, definition: &Definition) -> Option<String> {
        self.format.record_name(definition)
    }

    fn encoder(
        &self,
        schema: Option<&Schema>,
        target: &Definition,
        fit: Fit,
    ) -> Result<Box<dyn Encoder>, FormatError> {
        self.format.encoder(schema, target, fit)
    }

    fn decoder(
        &self,
        definition: &Definition,
        version: Option<i32>,
    ) -> Result<Box<dyn Decoder>, FormatError> {
        Ok(Box::new(Messages::new(*self, compile::compile(definition)?, version)))
    }
}
