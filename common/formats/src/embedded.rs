//! Converts payloads to and from JSON for REST proxy clients.
//!
//! Uses Avro's JSON encoding and Protobuf's JSON mapping. JSON Schema documents are validated and
//! left unchanged.

use std::fmt::Debug;

use bytes::Bytes;
use serde::Serialize;
use serde_json::Value as Json;

use crate::format::{Definition, FormatError};
use crate::{avro, json, protobuf};

/// Maximum output size. Output repeats schema names and defaults, so the input size does not bound
/// it.
pub const MAX_RESULT_BYTES: usize = 64 << 20;

/// A JSON codec for one schema. Both methods append to `out` and may leave partial output on error.
pub trait JsonCodec: Debug + Send + Sync {
    /// # Errors
    /// If the text does not match the schema.
    fn encode(&self, json: &str, out: &mut Vec<u8>) -> Result<(), FormatError>;

    /// # Errors
    /// If the bytes do not match the schema.
    fn decode(&self, payload: &Bytes, out: &mut Vec<u8>) -> Result<(), FormatError>;
}

/// Creates a codec for a schema. `schema_type` is the registry's name for the format.
///
/// # Errors
/// When the schema is not valid.
pub fn codec(
    schema_type: &str,
    definition: &Definition,
) -> Result<Box<dyn JsonCodec>, FormatError> {
    Ok(match schema_type {
        "AVRO" => Box::new(avro::JsonEncoding::new(definition)?),
        "JSON" => Box::new(json::Validator::new(definition)?),
        "PROTOBUF" => Box::new(protobuf::JsonMapping::new(definition)?),
        other => return Err(FormatError::schema(format!("schemas of type {other} are not known"))),
    })
}

pub(crate) fn parse(text: &str) -> Result<Json, FormatError> {
    serde_json::from_str(text).map_err(FormatError::data)
}

pub(crate) fn put(out: &mut Vec<u8>, value: &(impl Serialize + ?Sized)) -> Result<(), FormatError> {
    serde_json::to_writer(out, value).map_err(FormatError::data)
}

/// JSON has no infinite numbers; Java writes them as strings.
pub(crate) fn put_float<F>(out: &mut Vec<u8>, number: F) -> Result<(), FormatError>
where
    F: Copy + Into<f64> + Serialize,
{
    match number.into() {
        wide if wide.is_finite() => put(out, &number),
        wide if wide.is_nan() => put(out, "NaN"),
        wide => put(out, if wide > 0.0 { "Infinity" } else { "-Infinity" }),
    }
}

/// Parses a number or numeric string. Returns `None` if `narrow` overflows.
pub(crate) fn float<F: Copy + Into<f64>>(json: &Json, narrow: fn(f64) -> F) -> Option<F> {
    let wide = json.as_f64().or_else(|| json.as_str()?.trim().parse().ok())?;
    Some(narrow(wide)).filter(|number| (*number).into().is_finite() == wide.is_finite())
}

/// Parses an integer, accepting strings and forms like `1e3`.
pub(crate) fn integer<N: TryFrom<i128>>(json: &Json) -> Option<N> {
    let exact = match json {
        Json::Number(number) => number.as_i128(),
        other => other.as_str()?.trim().parse().ok(),
    };
    // From 2^53 on, digits may have been lost.
    let is_whole = |number: &f64| number.fract() == 0.0 && number.abs() < 2_f64.powi(53);
    let whole = exact.or_else(|| {
        float(json, f64::from).filter(is_whole).map(|float_value| float_value as i128)
    })?;
    whole.try_into().ok()
}

pub(crate) fn put_list<T>(
    out: &mut Vec<u8>,
    [open, close]: [u8; 2],
    items: impl IntoIterator<Item = T>,
    mut item: impl FnMut(T, &mut Vec<u8>) -> Result<(), FormatError>,
) -> Result<(), FormatError> {
    out.push(open);
    for (at, element) in items.into_iter().enumerate() {
        if at > 0 {
            out.push(b',');
        }
        item(element, out)?;
    }
    out.push(close);
    Ok(())
}

pub(crate) fn put_name(out: &mut Vec<u8>, name: &str) -> Result<(), FormatError> {
    put(out, name)?;
    out.push(b':');
    Ok(())
}

pub(crate) fn check_length(out: &[u8]) -> Result<(), FormatError> {
    if out.len() > MAX_RESULT_BYTES {
        return Err(FormatError::data(format!(
            "the result has more than {MAX_RESULT_BYTES} bytes"
        )));
    }
    Ok(())
}
