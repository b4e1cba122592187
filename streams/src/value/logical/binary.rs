//! Converts between the digits of decimals and their binary encodings in Base64.

use crate::value::Decimal;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use protocol::{Decoder, Encoder};

pub(super) fn read_unscaled(text: &str, scale: i32) -> Option<String> {
    Some(Decimal::from_unscaled(&STANDARD.decode(text).ok()?, scale)?.to_string())
}

pub(super) fn write_unscaled(digits: &str) -> Option<String> {
    Some(STANDARD.encode(Decimal::parse(digits)?.unscaled()))
}

/// Reads the length of the unscaled value, that value, and the scale.
pub(super) fn read_big_decimal(text: &str) -> Option<String> {
    let mut input = Decoder::new(STANDARD.decode(text).ok()?.into());
    let length = input.varint().ok()?.try_into().ok()?;
    let unscaled = input.take("decimal", length).ok()?;
    Some(Decimal::from_unscaled(&unscaled, input.varint().ok()?)?.to_string())
}

pub(super) fn write_big_decimal(digits: &str) -> Option<String> {
    let decimal = Decimal::parse(digits)?;
    let unscaled = decimal.unscaled();
    let mut out = Encoder::new();
    out.varint(unscaled.len().try_into().ok()?);
    out.raw(&unscaled);
    out.varlong(decimal.places());
    Some(STANDARD.encode(out.finish_bytes().ok()?))
}
