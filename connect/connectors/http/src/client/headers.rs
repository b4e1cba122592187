//! Configured request headers.

use connect_api::config::{ConfigProblem, Values};
use reqwest::header::{
    CONTENT_LENGTH, HOST, HeaderMap, HeaderName, HeaderValue, TRANSFER_ENCODING,
};

use super::keys::required;

#[derive(Debug, thiserror::Error)]
pub(crate) enum HeaderError {
    #[error("has an invalid name")]
    InvalidName,
    #[error("is not Name:value on one line")]
    Malformed,
    #[error("is {0}, which only the connector may set")]
    Reserved(HeaderName),
    #[error("has a variable, but headers are constant")]
    Variable,
    #[error("exceeds the maximum number of headers")]
    TooMany,
}

/// Parses the lists of `Name:value` in `keys`.
pub(crate) fn read(
    values: &Values,
    keys: &[&str],
    separator_key: &str,
) -> Result<HeaderMap, ConfigProblem> {
    let separator = required(values, separator_key)?;
    let mut headers = HeaderMap::new();
    for key in keys {
        let entries = values.text(key).unwrap_or_default().split(separator);
        for (entry, position) in entries.filter(|entry| !entry.trim().is_empty()).zip(1..) {
            append(&mut headers, entry).map_err(|error| {
                ConfigProblem::invalid(key, format!("header {position} {error}"))
            })?;
        }
    }
    Ok(headers)
}

/// Parses the name of a header that a user may set.
pub(crate) fn name(text: &str) -> Result<HeaderName, HeaderError> {
    let name = HeaderName::try_from(text.trim()).map_err(|_| HeaderError::InvalidName)?;
    // These could address another site behind an allowed gateway.
    if [HOST, CONTENT_LENGTH, TRANSFER_ENCODING].contains(&name) {
        return Err(HeaderError::Reserved(name));
    }
    Ok(name)
}

fn append(headers: &mut HeaderMap, entry: &str) -> Result<(), HeaderError> {
    const MAX_HEADERS: usize = 100;
    let (text, value) = entry.split_once(':').ok_or(HeaderError::Malformed)?;
    let name = name(text)?;
    if ["${key}", "${topic}", "${offset}", "${entityName}"].iter().any(|it| value.contains(it)) {
        return Err(HeaderError::Variable);
    }
    if headers.len() == MAX_HEADERS {
        return Err(HeaderError::TooMany);
    }
    headers.append(name, sensitive(value.trim()).ok_or(HeaderError::Malformed)?);
    Ok(())
}

/// Returns a value that `Debug` hides, or `None` if the text has a control character.
pub(super) fn sensitive(text: &str) -> Option<HeaderValue> {
    let mut value = HeaderValue::from_bytes(text.as_bytes()).ok()?;
    value.set_sensitive(true);
    Some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_values_that_are_not_ascii() {
        let mut headers = HeaderMap::new();
        append(&mut headers, "X-City: Plzeň").unwrap();
        assert_eq!(headers["x-city"].as_bytes(), "Plzeň".as_bytes());
        assert!(append(&mut headers, "X-City: a\nb").is_err());
    }
}
