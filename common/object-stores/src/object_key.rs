//! Object keys that the client's `Path` cannot represent, such as `logs//1.json`.
//!
//! One such key would fail a whole listing. `adapter` therefore escapes the invalid segments in
//! listings, and restores them in request URLs.

use std::borrow::Cow;

use object_store::path::{Path, PathPart};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// Prefix of a segment whose remainder is percent-encoded. It is a Unicode noncharacter.
const ESCAPE: char = '\u{fdd0}';
const ESCAPE_IN_URL: &str = "%EF%B7%90";
const URL_PATH: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// A key that cannot be requested.
#[derive(Debug, thiserror::Error)]
pub enum KeyError {
    #[error("a key with a . or .. segment cannot be requested")]
    DotSegment,
    #[error(transparent)]
    Path(#[from] object_store::path::Error),
}

/// Returns the path with which to request a key.
pub fn to_path(key: &str) -> Result<Path, KeyError> {
    // The HTTP client would normalize the URL and request another object.
    if key.split('/').any(|segment| matches!(segment, "." | "..")) {
        return Err(KeyError::DotSegment);
    }
    Ok(Path::parse(escape(key))?)
}

/// Returns the key of a listed path.
pub fn from_path(path: &str) -> Cow<'_, str> {
    if !path.contains(ESCAPE) {
        return path.into();
    }
    let segments = path.split('/').map(|segment| match segment.strip_prefix(ESCAPE) {
        Some(encoded) => percent_decode_str(encoded).decode_utf8_lossy(),
        None => segment.into(),
    });
    segments.collect::<Vec<_>>().join("/").into()
}

fn escape(key: &str) -> Cow<'_, str> {
    let is_valid = |segment: &str| {
        !segment.is_empty() && !segment.starts_with(ESCAPE) && PathPart::parse(segment).is_ok()
    };
    if key.split('/').all(is_valid) {
        return key.into();
    }
    let segments = key.split('/').map(|segment| match is_valid(segment) {
        true => segment.to_owned(),
        false => format!("{ESCAPE}{}", utf8_percent_encode(segment, NON_ALPHANUMERIC)),
    });
    segments.collect::<Vec<_>>().join("/").into()
}

/// Returns the real path of a request URL, or `None` if nothing in it is escaped.
pub(crate) fn restore_url_path(path: &str) -> Option<String> {
    path.contains(ESCAPE_IN_URL).then(|| {
        let path = percent_decode_str(path).decode_utf8_lossy();
        utf8_percent_encode(&from_path(&path), URL_PATH).to_string()
    })
}

/// Escapes the key after each `start_tag`. Malformed XML is left for the client to report.
pub(crate) fn escape_listing(xml: &str, start_tag: &str) -> String {
    let mut parts = xml.split(start_tag);
    let mut escaped = String::with_capacity(xml.len());
    escaped.extend(parts.next());
    for part in parts {
        let (text, rest) = part.split_at(part.find('<').unwrap_or(part.len()));
        escaped += start_tag;
        match quick_xml::escape::unescape(text) {
            Ok(key) => escaped += &quick_xml::escape::escape(escape(&key)),
            Err(_) => escaped += text,
        }
        escaped += rest;
    }
    escaped
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed};

    use super::*;

    proptest! {
        #![proptest_config(Config {
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..Config::default()
        })]

        #[test]
        fn every_key_survives_a_listing(key in "[/.a%2F&<\t\u{fdd0}]{1,10}") {
            let xml = escape_listing(&format!("<Key>{}<", quick_xml::escape::escape(&key)), "<Key>");
            let listed = quick_xml::escape::unescape(&xml[5..xml.len() - 1]).unwrap();
            let path = Path::parse(listed).unwrap();
            prop_assert_eq!(from_path(path.as_ref()), key);
        }
    }
}
