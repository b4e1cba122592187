//! The backend for HTTP endpoints that return JSON.

use super::backend::{MAX_RESPONSE_BYTES, Outcome};
use super::responses::MAX_REQUEST_BYTES;
use super::url::{UrlError, UrlTemplate};
use super::{Backend, LookupError, SetupError};
use crate::Value;
use crate::json::{self, Numbers};
use app_spec::operations::HttpLookup;
use futures_util::future::BoxFuture;
use reqwest::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue};
use reqwest::{Response, redirect};
use std::error::Error;

/// The parameter that holds the value of `http.body`.
pub(crate) const BODY: &str = "body";

#[derive(Debug, thiserror::Error)]
pub(crate) enum EndpointError {
    #[error(transparent)]
    Url(#[from] UrlError),
    #[error("the header `{0}` has an invalid character in its name or value")]
    InvalidHeader(String),
    #[error("the header `{0}` is confidential: put its value in credentialsSecret")]
    ConfidentialHeader(String),
}

#[derive(Clone, Debug)]
pub(crate) struct HttpEndpoint {
    pub url: UrlTemplate,
    headers: HeaderMap,
    credentials_header: HeaderName,
    has_body: bool,
}

impl HttpEndpoint {
    pub(crate) fn new(spec: &HttpLookup) -> Result<HttpEndpoint, EndpointError> {
        let invalid = |name: &String| EndpointError::InvalidHeader(name.clone());
        let header_name = |name: &String| HeaderName::try_from(name).map_err(|_| invalid(name));
        let credentials_header =
            spec.credentials_header.as_ref().map_or(Ok(AUTHORIZATION), header_name)?;
        let (mut headers, has_body) = (HeaderMap::new(), spec.body.is_some());
        for name in [ACCEPT].into_iter().chain(has_body.then_some(CONTENT_TYPE)) {
            headers.insert(name, HeaderValue::from_static("application/json"));
        }
        for (name, value) in &spec.headers {
            let header = header_name(name)?;
            if header == AUTHORIZATION || header == credentials_header {
                return Err(EndpointError::ConfidentialHeader(name.clone()));
            }
            headers.insert(header, HeaderValue::try_from(value).map_err(|_| invalid(name))?);
        }
        let url = UrlTemplate::parse(&spec.url)?;
        Ok(HttpEndpoint { url, headers, credentials_header, has_body })
    }

    pub(super) fn backend(
        &self,
        credentials: Option<&str>,
    ) -> Result<Box<dyn Backend>, SetupError> {
        let mut headers = self.headers.clone();
        if let Some(credentials) = credentials {
            let mut value = HeaderValue::try_from(credentials)
                .map_err(|_| SetupError::MalformedCredentials("a header value, on one line"))?;
            value.set_sensitive(true);
            headers.insert(&self.credentials_header, value);
        }
        let client = transport::http::client(&transport::Properties::new())
            .map_err(|error| SetupError::Backend(error.to_string()))?
            // A redirect could let a record choose the host.
            .redirect(redirect::Policy::none())
            .user_agent("vltava")
            .default_headers(headers)
            .build()
            .map_err(|error| SetupError::Backend(error.to_string()))?;
        Ok(Box::new(HttpBackend { client, endpoint: self.clone() }))
    }
}

struct HttpBackend {
    client: reqwest::Client,
    endpoint: HttpEndpoint,
}

impl Backend for HttpBackend {
    fn fetch<'a>(&'a self, params: &'a Value) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            let Some(url) = self.endpoint.url.expand(params).map_err(rejected)? else {
                return Ok(Value::Null);
            };
            let request = match params.get(BODY).filter(|_| self.endpoint.has_body) {
                Some(body) => {
                    let body = json::write(body, MAX_REQUEST_BYTES).map_err(rejected)?;
                    self.client.post(url).body(body)
                }
                None => self.client.get(url),
            };
            read(request.send().await.map_err(unavailable)?).await
        })
    }
}

async fn read(response: Response) -> Outcome {
    let status = response.status();
    // Reading the body of an error too lets the connection be reused.
    let body = read_body(response).await;
    let message = || format!("the server responded with {status}");
    match status.as_u16() {
        204 | 404 | 410 => Ok(Value::Null),
        200..300 => json::read_shared(&body?.into(), Numbers::Exact)
            .map_err(|_| rejected("the response is not JSON")),
        300..400 => Err(LookupError::Unavailable(message() + "; set the URL that it redirects to")),
        400 | 409 | 413 | 414 | 422 | 451 => Err(LookupError::Rejected(message())),
        _ => Err(LookupError::Unavailable(message())),
    }
}

async fn read_body(mut response: Response) -> Result<Box<[u8]>, LookupError> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(unavailable)? {
        if body.len() + chunk.len() > MAX_RESPONSE_BYTES {
            return Err(rejected(format!("the response exceeds {MAX_RESPONSE_BYTES} bytes")));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body.into())
}

fn rejected(reason: impl ToString) -> LookupError {
    LookupError::Rejected(reason.to_string())
}

/// Reports the root cause, and omits the URL because it contains record data.
fn unavailable(error: reqwest::Error) -> LookupError {
    let error = error.without_url();
    let root = std::iter::successors(error.source(), |&cause| cause.source()).last();
    LookupError::Unavailable(format!("the request failed: {}", root.unwrap_or(&error)))
}
