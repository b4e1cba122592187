//! A client for Connect's REST API on this host.

use std::net::SocketAddr;
use std::time::Duration;

use axum::body::Bytes;
use axum::http::{HeaderMap, Method, StatusCode, header};
use connect::rest::RestError;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

use crate::error::{Error, root_cause};

/// Longer than Kafka's 90 s, whose error names the step that is blocked.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(100);
const MAX_RESPONSE_BYTES: usize = 32 << 20;

#[derive(Debug)]
pub(crate) struct Request {
    pub(crate) method: Method,
    /// The path and the query.
    pub(crate) target: String,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

impl Request {
    pub(crate) fn new(method: Method, target: impl Into<String>) -> Self {
        Self { method, target: target.into(), headers: HeaderMap::new(), body: Bytes::new() }
    }

    pub(crate) fn with_json(self, body: &Value) -> Self {
        Self { body: body.to_string().into(), ..self }
    }
}

#[derive(Debug)]
pub(crate) struct Response {
    pub(crate) status: StatusCode,
    /// Null if the body is empty.
    pub(crate) body: Value,
}

impl Response {
    /// Returns the body of a successful response.
    pub(crate) fn into_result(self) -> Result<Value, RestError> {
        match self.body["message"].as_str() {
            _ if self.status.is_success() => Ok(self.body),
            Some(message) => Err(RestError { status: self.status, message: message.to_owned() }),
            None => Err(RestError::of(self.status)),
        }
    }
}

#[derive(Debug)]
pub(crate) struct RestClient {
    http: reqwest::Client,
    address: SocketAddr,
}

impl RestClient {
    pub(crate) fn new(address: SocketAddr) -> Result<Self, Error> {
        // A request that fails on an idle connection may or may not have arrived.
        let builder = transport::http::plain().pool_max_idle_per_host(0);
        let builder = builder.redirect(reqwest::redirect::Policy::none()).timeout(REQUEST_TIMEOUT);
        let http = builder.build().map_err(|error| Error::HttpClient(root_cause(&error)))?;
        Ok(Self { http, address })
    }

    pub(crate) async fn get(&self, target: &str) -> Result<Value, RestError> {
        self.send(Request::new(Method::GET, target)).await?.into_result()
    }

    /// Returns the API's response, whatever its status.
    pub(crate) async fn send(&self, request: Request) -> Result<Response, RestError> {
        let failed = |error: reqwest::Error| unavailable(&root_cause(&error.without_url()));
        let builder = self
            .http
            .request(request.method, format!("http://{}{}", self.address, request.target))
            .headers(request.headers)
            .header(header::CONTENT_TYPE, "application/json")
            .body(request.body);
        let mut response = builder.send().await.map_err(failed)?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(failed)? {
            if body.len() + chunk.len() > MAX_RESPONSE_BYTES {
                let message =
                    format!("The Java worker's response exceeds {MAX_RESPONSE_BYTES} bytes");
                return Err(RestError { status: StatusCode::BAD_GATEWAY, message });
            }
            body.extend_from_slice(&chunk);
        }
        let status = response.status();
        match serde_json::from_slice(&body) {
            Ok(body) => Ok(Response { status, body }),
            // Until Kafka registers its routes, Jetty returns 404 for connectors that exist.
            Err(_) if status == StatusCode::NOT_FOUND => Err(unavailable("it is starting")),
            Err(_) if body.is_empty() || !status.is_success() => {
                Ok(Response { status, body: Value::Null })
            }
            Err(_) => Err(RestError::of(StatusCode::BAD_GATEWAY)),
        }
    }
}

fn unavailable(reason: &str) -> RestError {
    let message = format!("The Java worker is unavailable: {reason}");
    RestError { status: StatusCode::SERVICE_UNAVAILABLE, message }
}

/// Joins and escapes the segments of a path.
///
/// # Errors
/// If the normalization of a segment would select another route than the one that was authorized.
pub(crate) fn path(segments: &[impl AsRef<str>]) -> Result<String, RestError> {
    const ESCAPED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');
    let escape = |segment| match segment {
        "" | "." | ".." => Err(RestError::bad_request(format!("{segment:?} is not a valid name"))),
        _ => Ok(format!("/{}", utf8_percent_encode(segment, ESCAPED))),
    };
    segments.iter().map(AsRef::as_ref).map(escape).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_cannot_change_the_route() {
        assert_eq!(path(&["a.b", "c/d;e\\%2e?"]).unwrap(), "/a.b/c%2Fd%3Be%5C%252e%3F");
        for name in ["", ".", ".."] {
            assert!(path(&["connectors", name, "status"]).is_err(), "{name}");
        }
    }
}
