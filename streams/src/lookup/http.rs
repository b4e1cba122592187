//! The backend for HTTP endpoints that return JSON.

use super::backend::{MAX_RESPONSE_BYTES, Outcome};
use super::responses::MAX_REQUEST_BYTES;
use super::url::{UrlError, UrlTemplate};
use super::{Backend, LookupError, SetupError};
use crate::Value;
use crate::json::{self, Numbers};
use app_spec::operations::HttpLookup;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http_client::{Client, Failure, Request, Response};
use reqwest::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue};
use reqwest::{Method, StatusCode, redirect};

/// The parameter that holds the value of `http.body`.
pub(crate) const BODY: &str = "body";

const NOT_FOUND_STATUSES: [u16; 2] = [404, 410];
/// The statuses that a record can cause. All other failures are outages, including redirects.
const REJECTION_STATUSES: [u16; 6] = [400, 409, 413, 414, 422, 451];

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
        let mut headers = HeaderMap::new();
        let has_body = spec.body.is_some();
        for name in [ACCEPT].into_iter().chain(has_body.then_some(CONTENT_TYPE)) {
            headers.insert(name, HeaderValue::from_static("application/json"));
        }
        for (name, value) in &spec.headers {
            let header = header_name(name)?;
            if header == AUTHORIZATION || header == credentials_header {
                return Err(EndpointError::ConfidentialHeader(name.clone()));
            }
            let value = HeaderValue::from_bytes(value.as_bytes()).map_err(|_| invalid(name))?;
            headers.insert(header, value);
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
            let mut value = HeaderValue::from_bytes(credentials.as_bytes())
                .map_err(|_| SetupError::MalformedCredentials("a header value, on one line"))?;
            value.set_sensitive(true);
            headers.insert(&self.credentials_header, value);
        }
        let builder = transport::http::client(&transport::Properties::new())
            .map_err(|error| SetupError::Backend(error.to_string()))?
            // A redirect could let a record choose the host.
            .redirect(redirect::Policy::none())
            .default_headers(headers);
        let client =
            Client::new(builder).map_err(|error| SetupError::Backend(error.to_string()))?;
        Ok(Box::new(HttpBackend { client, endpoint: self.clone() }))
    }
}

struct HttpBackend {
    client: Client,
    endpoint: HttpEndpoint,
}

impl Backend for HttpBackend {
    fn fetch<'a>(&'a self, params: &'a Value) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            let Some(url) = self.endpoint.url.expand(params).map_err(rejected)? else {
                return Ok(Value::Null);
            };
            let request = match params.get(BODY) {
                Some(body) if self.endpoint.has_body => {
                    let body = json::write(body, MAX_REQUEST_BYTES).map_err(rejected)?;
                    Request::new(Method::POST, url, Some(body.into()))
                }
                _ => Request::new(Method::GET, url, None),
            };
            match self.client.send(request, MAX_RESPONSE_BYTES).await {
                Ok(response) => read(&response),
                Err(failure) => classify(&failure),
            }
        })
    }
}

fn read(response: &Response) -> Outcome {
    if response.is_truncated {
        return Err(rejected(format!("the response exceeds {MAX_RESPONSE_BYTES} bytes")));
    }
    if response.status == StatusCode::NO_CONTENT {
        return Ok(Value::Null);
    }
    // Values share the buffer, so a cached result must not keep its spare capacity.
    json::read_shared(&Bytes::copy_from_slice(&response.body), Numbers::Exact)
        .map_err(|_| rejected("the response is not JSON"))
}

fn classify(failure: &Failure) -> Outcome {
    if failure.rejection(|status| NOT_FOUND_STATUSES.contains(&status)).is_some() {
        return Ok(Value::Null);
    }
    let message = failure.to_string();
    if failure.rejection(|status| REJECTION_STATUSES.contains(&status)).is_some() {
        return Err(LookupError::Rejected(message));
    }
    Err(match failure.retry_after(jiff::Timestamp::now()) {
        Some(retry_after) => LookupError::Throttled { message, retry_after },
        None => LookupError::Unavailable(message),
    })
}

fn rejected(reason: impl ToString) -> LookupError {
    LookupError::Rejected(reason.to_string())
}
