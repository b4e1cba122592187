//! The URL of an HTTP lookup. A fuzz target includes this file, so it must use only the public API
//! of the crate.

use crate::Value;
use protocol::TextKind;
use reqwest::Url;

/// Errors quote neither the URL, which may have a password, nor a value.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum UrlError {
    #[error("{0}{remedy}", remedy = remedy(.0))]
    Template(#[from] url_template::UrlError),
    #[error("the parameter `{0}` is a list or a map: convert it with join() or toJson()")]
    NotScalar(String),
}

fn remedy(error: &url_template::UrlError) -> &'static str {
    match error {
        url_template::UrlError::Credentials => ": use credentialsSecret",
        url_template::UrlError::TooLong(_) => ": send it in http.body",
        _ => "",
    }
}

#[derive(Clone, Debug)]
pub(crate) struct UrlTemplate(url_template::UrlTemplate);

impl UrlTemplate {
    pub(super) fn parse(text: &str) -> Result<UrlTemplate, UrlError> {
        Ok(UrlTemplate(url_template::UrlTemplate::parse(text, "{")?))
    }

    pub(crate) fn params(&self) -> impl Iterator<Item = &str> {
        self.0.params()
    }

    /// Returns the path and the query, or `None` if one of their parameters is null.
    pub(crate) fn target(&self, params: &Value) -> Result<Option<String>, UrlError> {
        if self.params().any(|name| matches!(params.get(name), None | Some(Value::Null))) {
            return Ok(None);
        }
        self.0.target(|name| text(name, params.get(name).unwrap_or(&Value::Null))).map(Some)
    }

    pub(super) fn expand(&self, params: &Value) -> Result<Option<Url>, UrlError> {
        Ok(self.target(params)?.map(|target| self.0.url(&target)))
    }
}

fn text(name: &str, value: &Value) -> Result<String, UrlError> {
    match value {
        Value::List(_) | Value::Map(_) => Err(UrlError::NotScalar(name.to_owned())),
        Value::String(text) if text.kind() != TextKind::Number => Ok(text.to_string()),
        other => Ok(other.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn params(x: Value) -> Value {
        Value::Map(crate::Map::from([("x".into(), x)]).into())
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
