//! Requests, responses and failures.

use bytes::Bytes;
use connect_api::HostPolicy;
use reqwest::header::HeaderMap;
use reqwest::{Method, StatusCode};
use url::Url;

#[derive(Clone)]
pub(crate) struct Request {
    pub(crate) method: Method,
    pub(crate) url: Url,
    pub(crate) body: Option<Bytes>,
}

#[derive(Debug)]
pub(crate) struct Response {
    /// The URL after redirects.
    pub(crate) url: Url,
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
    /// Whether the body is incomplete. In a successful result, it exceeded the limit.
    pub(crate) is_truncated: bool,
}

#[derive(Clone, Debug, thiserror::Error)]
#[error(
    "the worker does not allow requests to {host}:{port}; add it to the worker's {}",
    HostPolicy::KEY
)]
pub(crate) struct HostDenied {
    pub(super) host: String,
    pub(super) port: u16,
}

/// The reason why a request has no successful response.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    #[error(transparent)]
    Denied(#[from] HostDenied),
    #[error("the request to {server} failed: {reason}")]
    Network { server: String, reason: String },
    #[error("{} responded with {}", .0.url.authority(), .0.status)]
    Status(Box<Response>),
    #[error("{} responded with {}, but its body is incomplete", .0.url.authority(), .0.status)]
    Interrupted(Box<Response>),
    #[error("the response is not JSON: {0}")]
    NotJson(serde_json::Error),
    #[error(
        "{server} responded with {status}, a redirect that loops or changes the origin or the \
         method; configure the final URL"
    )]
    Redirect { server: String, status: StatusCode },
    #[error("cannot get an OAuth2 token: {0}")]
    Token(Box<Failure>),
    #[error("the OAuth2 response has no token; check oauth2.token.url and oauth2.token.property")]
    MissingToken,
}

impl Failure {
    pub(super) fn root(&self) -> &Failure {
        match self {
            Failure::Token(cause) => cause,
            other => other,
        }
    }
}
