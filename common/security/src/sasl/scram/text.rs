//! The parts of SCRAM's messages.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::sasl::SaslError;

/// Size limit, above any legitimate message.
const MAX_MESSAGE: usize = 4096;

pub(super) fn text(message: &[u8]) -> Result<&str, SaslError> {
    if message.len() > MAX_MESSAGE {
        return Err(SaslError::Malformed("it is too long for SCRAM"));
    }
    str::from_utf8(message).map_err(|_| SaslError::Malformed("it is not UTF-8"))
}

/// Returns the next attribute's value, which must have `prefix` and be non-empty.
pub(super) fn attribute<'a>(
    attributes: &mut impl Iterator<Item = &'a str>,
    prefix: &str,
    error_message: &'static str,
) -> Result<&'a str, SaslError> {
    let value = attributes.next().and_then(|next| next.strip_prefix(prefix));
    value.filter(|value| !value.is_empty()).ok_or(SaslError::Malformed(error_message))
}

pub(super) fn encode(bytes: &[u8]) -> String {
    STANDARD.encode(bytes)
}

pub(super) fn decode(value: &str) -> Result<Vec<u8>, SaslError> {
    STANDARD.decode(value).map_err(|_| SaslError::Malformed("a value is not Base64"))
}

pub(super) fn escape(name: &str) -> String {
    name.replace('=', "=3D").replace(',', "=2C")
}

pub(super) fn unescape(escaped: &str) -> Result<String, SaslError> {
    let name = escaped.replace("=2C", ",").replace("=3D", "=");
    if escape(&name) != escaped || name.contains('\0') {
        return Err(SaslError::Malformed("a name has a character that must be escaped"));
    }
    Ok(name)
}

/// Parses the GS2 header (RFC 5801). Returns the optional authorization id and the rest.
pub(in crate::sasl) fn split_header(message: &str) -> Result<(Option<String>, &str), SaslError> {
    let malformed = SaslError::Malformed("it begins with neither `n,,` nor `n,a=NAME,`");
    match message.strip_prefix("n,").and_then(|rest| rest.split_once(',')) {
        Some(("", rest)) => Ok((None, rest)),
        Some((id, rest)) => Ok((Some(unescape(id.strip_prefix("a=").ok_or(malformed)?)?), rest)),
        None => Err(malformed),
    }
}
