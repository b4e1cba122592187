//! Base64, CSV and hash functions.

use super::builtins::{Args, bytes_arg, check_length, list, text, type_error};
use super::op::{EvalError, Result};
use super::pattern::Pattern;
use crate::Value;
use crate::format::csv::join;
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use csv_line::Dialect;
use md5::{Digest, Md5};
use ring::{digest, hmac};

fn invalid(error: impl ToString) -> EvalError {
    EvalError::new(error.to_string())
}

pub(super) fn base64_encode(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    let bytes = bytes_arg(args, 0)?;
    check_length(bytes.len().div_ceil(3) * 4)?;
    Ok(STANDARD.encode(bytes).into())
}

pub(super) fn base64_decode(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    let bytes = STANDARD_NO_PAD.decode(text(args, 0)?.trim_end_matches('='));
    Ok(Value::Bytes(bytes.map_err(|error| invalid(format!("not Base64: {error}")))?.into()))
}

pub(super) fn dialect(separator: Option<&Value>) -> Result<Dialect> {
    let separator =
        separator.map(|value| value.as_text().ok_or_else(|| type_error("a separator", value)));
    Dialect::new(separator.transpose()?.map(|text| text.as_str())).map_err(invalid)
}

pub(super) fn parse_csv(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    let cells = dialect(args.get(1).copied())?.split(text(args, 0)?).map_err(invalid)?;
    Ok(Value::list(cells.iter().map(|cell| Value::text(cell)).collect()))
}

pub(super) fn to_csv(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    join(dialect(args.get(1).copied())?, list(args, 0)?).map(Value::from).map_err(invalid)
}

pub(super) fn md5(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    Ok(hex::encode(Md5::digest(bytes_arg(args, 0)?)).into())
}

pub(super) fn sha(args: Args<'_, '_>, algorithm: &'static digest::Algorithm) -> Result<Value> {
    Ok(hex::encode(digest::digest(algorithm, bytes_arg(args, 0)?)).into())
}

pub(super) fn hmac_sha256(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    Ok(hex::encode(hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, bytes_arg(args, 1)?),
        bytes_arg(args, 0)?,
    ))
    .into())
}
