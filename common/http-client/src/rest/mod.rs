//! The client for JSON REST APIs. [`connect`] and [`registry`] create the requests of those APIs.
//!
//! It escapes names, makes one attempt and limits the response. The caller's `reqwest::Client` has
//! the TLS settings and the redirect policy, and the caller decides what a status means.

pub mod connect;
pub mod registry;

use std::time::Duration;

use bytes::Bytes;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use reqwest::{Client, Method, RequestBuilder, StatusCode};
use serde_json::Value;
use url::{Url, form_urlencoded};

/// The reason why a request has no response. It omits the URL, which can contain a password.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    #[error("{0:?} is not a valid name")]
    InvalidName(String),
    #[error("the address must start with http:// or https://")]
    InvalidAddress,
    /// The request was not sent.
    #[error("{0}")]
    Connect(String),
    /// The request may have taken effect.
    #[error("{0}")]
    Interrupted(String),
    #[error("the response is too large: it exceeds {0} bytes")]
    TooLarge(usize),
}

impl From<reqwest::Error> for Error {
    fn from(error: reqwest::Error) -> Self {
        let variant = if error.is_connect() { Self::Connect } else { Self::Interrupted };
        variant(root_cause(&error.without_url()))
    }
}

/// A request to any instance of an API.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Request {
    pub method: Method,
    /// The unescaped segments.
    pub path: Vec<String>,
    /// The escaped query.
    pub query: String,
    pub headers: HeaderMap,
    pub body: Bytes,
    timeout: Option<Duration>,
}

#[derive(Debug)]
#[non_exhaustive]
pub struct Response {
    pub status: StatusCode,
    pub body: Vec<u8>,
}

impl Request {
    pub fn new(method: Method, path: &[&str]) -> Self {
        Self { method, path: path.iter().copied().map(str::to_owned).collect(), ..Self::default() }
    }

    pub fn get(path: &[&str]) -> Self {
        Self::new(Method::GET, path)
    }

    pub fn with_query(self, pairs: &[(&str, &str)]) -> Self {
        let query = form_urlencoded::Serializer::new(self.query).extend_pairs(pairs).finish();
        Self { query, ..self }
    }

    pub fn with_json(mut self, body: &Value) -> Self {
        self.headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        Self { body: body.to_string().into(), ..self }
    }

    /// Overrides the client's timeout.
    pub fn with_timeout(self, timeout: Duration) -> Self {
        Self { timeout: Some(timeout), ..self }
    }

    /// Sends the request to the API at `base`, and returns the response whatever its status.
    pub async fn send(
        &self,
        http: &Client,
        base: &str,
        max_bytes: usize,
    ) -> Result<Response, Error> {
        send(self.build(http, base)?, max_bytes).await
    }

    /// Returns a builder for [`send`], to which the caller can add credentials.
    pub fn build(&self, http: &Client, base: &str) -> Result<RequestBuilder, Error> {
        let url = self.url(base)?;
        let mut builder = http.request(self.method.clone(), url).headers(self.headers.clone());
        if let Some(timeout) = self.timeout {
            builder = builder.timeout(timeout);
        }
        Ok(if self.body.is_empty() { builder } else { builder.body(self.body.clone()) })
    }

    fn url(&self, base: &str) -> Result<Url, Error> {
        let mut url = Url::parse(base).ok().filter(Url::has_host).ok_or(Error::InvalidAddress)?;
        url.set_path(&format!("{}{}", url.path().trim_end_matches('/'), path(&self.path)?));
        if !self.query.is_empty() {
            let prefix = url.query().map_or_default(|query| format!("{query}&"));
            url.set_query(Some(&format!("{prefix}{}", self.query)));
        }
        Ok(url)
    }
}

/// Sends a request, and reads a response of at most `max_bytes`.
pub async fn send(request: RequestBuilder, max_bytes: usize) -> Result<Response, Error> {
    let mut response = request.send().await?;
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        if body.len() + chunk.len() > max_bytes {
            return Err(Error::TooLarge(max_bytes));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Response { status: response.status(), body })
}

/// Joins and escapes the segments of a path.
///
/// # Errors
/// If a segment is empty, `.` or `..`. Normalization would then select another route.
pub fn path(segments: &[impl AsRef<str>]) -> Result<String, Error> {
    const ESCAPED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');
    let escape = |segment: &str| match segment {
        "" | "." | ".." => Err(Error::InvalidName(segment.to_owned())),
        _ => Ok(format!("/{}", utf8_percent_encode(segment, ESCAPED))),
    };
    segments.iter().map(|segment| escape(segment.as_ref())).collect()
}

/// Returns the innermost message. The outer ones of an HTTP error only report a failed request.
pub fn root_cause(mut error: &dyn std::error::Error) -> String {
    while let Some(source) = error.source() {
        error = source;
    }
    error.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_cannot_change_the_route() {
        let request = connect::delete("../a?b#%2e\t;\\č~").with_query(&[("k", "&")]);
        let expected = "http://w/api/connectors/..%2Fa%3Fb%23%252e%09%3B%5C%C4%8D~?k=%26";
        assert_eq!(request.url("http://w/api/").unwrap().as_str(), expected);
        for name in ["", ".", ".."] {
            let url = registry::set_level(Some(name), None).url("http://w");
            assert!(matches!(url, Err(Error::InvalidName(_))), "{name}");
        }
    }
}
