//! URL templates. A parameter cannot change the scheme, the host, or the structure of the path or
//! the query. A fuzz target includes this file, so it must use only the public API of the crate.

use crate::Value;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use protocol::TextKind;
use reqwest::Url;

/// Maximum length of a parameter. Servers can close the connection on a longer URL, which would
/// look like an outage.
const MAX_PARAM_BYTES: usize = 2_048;
/// All but the unreserved characters of RFC 3986.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Errors quote neither the URL, which may have a password, nor a value.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum UrlError {
    #[error("the URL must look like https://host/path/{{name}}?q={{name}}, without a fragment")]
    Malformed,
    #[error("the host must be constant: use parameters only in the path and the query")]
    VariableHost,
    #[error("the URL must not have credentials: use credentialsSecret")]
    Credentials,
    #[error("the parameter `{0}` would complete the escape before it: write `%` as `%25`")]
    PartialEscape(String),
    #[error("the parameter `{0}` is a list or a map: convert it with join() or toJson()")]
    NotScalar(String),
    #[error("the parameter `{0}` is empty, `.` or `..`, which would select another path")]
    NotSegment(String),
    #[error("the parameter `{0}` exceeds {MAX_PARAM_BYTES} bytes: send it in http.body")]
    TooLong(String),
}

#[derive(Clone, Debug)]
enum Part {
    Literal(String),
    Param { name: String, is_in_path: bool },
}

#[derive(Clone, Debug)]
pub(crate) struct UrlTemplate {
    origin: Url,
    /// The path and the query.
    parts: Vec<Part>,
}

impl UrlTemplate {
    pub(super) fn parse(text: &str) -> Result<UrlTemplate, UrlError> {
        let (scheme, rest) = text.trim().split_once("://").ok_or(UrlError::Malformed)?;
        let (authority, mut rest) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        if authority.contains(['{', '}']) {
            return Err(UrlError::VariableHost);
        }
        if authority.contains('@') {
            return Err(UrlError::Credentials);
        }
        if !matches!(scheme, "http" | "https") || text.contains(['#', '\\']) {
            return Err(UrlError::Malformed);
        }
        let origin =
            Url::parse(&format!("{scheme}://{authority}")).map_err(|_| UrlError::Malformed)?;
        let (mut parts, mut is_in_path) = (Vec::new(), true);
        while let Some((literal, after)) = rest.split_once('{') {
            let (name, after) = after.split_once('}').ok_or(UrlError::Malformed)?;
            if literal.bytes().rev().take(2).any(|byte| byte == b'%') {
                return Err(UrlError::PartialEscape(name.to_owned()));
            }
            is_in_path &= !literal.contains('?');
            parts.push(Part::Literal(literal.to_owned()));
            parts.push(Part::Param { name: name.to_owned(), is_in_path });
            rest = after;
        }
        parts.push(Part::Literal(rest.to_owned()));
        Ok(UrlTemplate { origin, parts })
    }

    pub(crate) fn params(&self) -> impl Iterator<Item = &str> {
        self.parts.iter().filter_map(|part| match part {
            Part::Param { name, .. } => Some(name.as_str()),
            Part::Literal(_) => None,
        })
    }

    /// Returns the path and the query, or `None` if one of their parameters is null.
    pub(crate) fn target(&self, params: &Value) -> Result<Option<String>, UrlError> {
        let mut target = String::new();
        for part in &self.parts {
            match part {
                Part::Literal(text) => target.push_str(text),
                Part::Param { name, is_in_path } => match params.get(name) {
                    None | Some(Value::Null) => return Ok(None),
                    Some(value) => {
                        target
                            .extend(utf8_percent_encode(&text(name, value, *is_in_path)?, ESCAPED));
                    }
                },
            }
        }
        Ok(Some(target))
    }

    pub(super) fn expand(&self, params: &Value) -> Result<Option<Url>, UrlError> {
        Ok(self.target(params)?.map(|target| {
            let (mut url, mut parts) = (self.origin.clone(), target.splitn(2, '?'));
            url.set_path(parts.next().unwrap_or_default());
            url.set_query(parts.next());
            url
        }))
    }
}

fn text(name: &str, value: &Value, is_in_path: bool) -> Result<String, UrlError> {
    if matches!(value, Value::List(_) | Value::Map(_)) {
        return Err(UrlError::NotScalar(name.to_owned()));
    }
    let text = match value {
        Value::String(text) if text.kind() != TextKind::Number => text.to_string(),
        other => other.to_string(),
    };
    // URL parsers resolve these segments even if they are percent-encoded.
    if is_in_path && matches!(text.as_str(), "" | "." | "..") {
        return Err(UrlError::NotSegment(name.to_owned()));
    }
    if text.len() > MAX_PARAM_BYTES {
        return Err(UrlError::TooLong(name.to_owned()));
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn params(x: Value) -> Value {
        Value::Map(crate::Map::from([("x".into(), x)]).into())
    }

    fn random_text(rng: &mut fastrand::Rng) -> String {
        let parts =
            ["/", "\\", ".", "%2e", "?", "#", "&", "=", "@", "+", "\n", "ž", "{x}", "{", ":"];
        (0..rng.usize(..5)).map(|_| parts[rng.usize(..parts.len())]).collect()
    }

    #[test]
    fn value_never_changes_the_structure_of_the_url() {
        let template = UrlTemplate::parse("https://a.test/p/{x}/end?q={x}&r=1").unwrap();
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..2_000 {
            let text = random_text(&mut rng);
            let Ok(Some(url)) = template.expand(&params(Value::text(&text))) else {
                assert!(["", ".", ".."].contains(&text.as_str()), "{text}");
                continue;
            };
            let segments: Vec<_> = url.path_segments().unwrap().collect();
            assert!(matches!(segments[..], ["p", _, "end"]), "{url}");
            let values: Vec<_> = url.query_pairs().map(|(_, value)| value).collect();
            assert_eq!(values, [text.as_str(), "1"]);
        }
    }

    #[test]
    fn no_template_lets_a_value_choose_the_host() {
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..5_000 {
            let host = if rng.bool() { "a.test" } else { "" };
            let text = format!("http://{host}{}", random_text(&mut rng));
            let Ok(template) = UrlTemplate::parse(&text) else { continue };
            if let Some(url) = template.expand(&params("other.test".into())).unwrap() {
                assert!(!url.authority().contains("other"), "{text}");
            }
        }
    }

    #[test]
    fn rejects_escape_that_a_value_would_complete() {
        for (before, is_rejected) in [("%", true), ("%2", true), ("%25", false)] {
            let error = UrlTemplate::parse(&format!("http://a.test/p/{before}{{x}}")).err();
            assert_eq!(error, is_rejected.then(|| UrlError::PartialEscape("x".to_owned())));
        }
    }

    #[test]
    fn writes_numbers_with_all_digits() {
        let template = UrlTemplate::parse("http://a.test?q={x}").unwrap();
        let decimal = crate::lookup::decimal("12.50").unwrap();
        for (value, text) in [(Value::Int(-7), "?q=-7"), (decimal, "?q=12.50")] {
            assert_eq!(template.target(&params(value)).unwrap().unwrap(), text);
        }
    }
}
