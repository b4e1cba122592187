//! Sends requests with failover between instances.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use backoff::Backoff;
use http_client::rest::{Request, Response};
use reqwest::StatusCode;
use serde::de::DeserializeOwned;
use serde_json::Value as Json;

use super::http::Http;
use super::{Endpoint, RegistryError};

const MAX_MESSAGE_CHARS: usize = 2000;

/// Timeout and retry settings.
#[derive(Clone, Copy, Debug)]
pub struct Patience {
    pub connect_timeout: Duration,
    /// Timeout for the whole response.
    pub read_timeout: Duration,
    /// Number of retry rounds when no instance is available.
    pub retries: u32,
    /// Initial backoff, which doubles up to `max_wait`.
    pub wait: Duration,
    pub max_wait: Duration,
}

impl Patience {
    /// One attempt per instance, for a caller that reports a failure or retries.
    #[doc(hidden)]
    pub const ONE_ATTEMPT: Patience = Patience {
        connect_timeout: Duration::from_secs(5),
        read_timeout: Duration::from_secs(25),
        retries: 0,
        wait: Duration::ZERO,
        max_wait: Duration::ZERO,
    };
}

#[derive(Debug)]
pub(super) struct Transport {
    http: Http,
    endpoints: Vec<Endpoint>,
    /// The last instance that responded successfully. It is tried first.
    preferred: AtomicUsize,
    timeouts: Patience,
}

impl Transport {
    pub(super) fn new(
        endpoints: Vec<Endpoint>,
        http: Http,
        timeouts: Patience,
    ) -> Result<Transport, RegistryError> {
        if endpoints.is_empty() {
            return Err(RegistryError::Unusable("at least one URL is needed".to_owned()));
        }
        Ok(Transport { http, endpoints, preferred: AtomicUsize::new(0), timeouts })
    }

    /// Sends a request, which must be idempotent.
    pub(super) async fn request<T: DeserializeOwned>(
        &self,
        request: Request,
    ) -> Result<T, RegistryError> {
        let count = self.endpoints.len();
        let first = self.preferred.load(Ordering::Relaxed);
        let mut index = first;
        let mut retries = self.timeouts.retries;
        let mut backoff = Backoff::new(self.timeouts.wait, self.timeouts.max_wait);
        loop {
            let response = self.request_endpoint(&self.endpoints[index], &request).await;
            if response.is_ok() {
                self.preferred.store(index, Ordering::Relaxed);
            }
            if !response.as_ref().is_err_and(RegistryError::is_retriable) {
                return response;
            }
            index = (index + 1) % count;
            if index == first {
                let is_forbidden = matches!(response, Err(RegistryError::Refused { .. }));
                if is_forbidden || retries == 0 {
                    return response;
                }
                tokio::time::sleep(backoff.next_delay()).await;
                retries -= 1;
            }
        }
    }

    async fn request_endpoint<T: DeserializeOwned>(
        &self,
        endpoint: &Endpoint,
        request: &Request,
    ) -> Result<T, RegistryError> {
        let Response { status, body, .. } = self.http.send(endpoint, request.clone()).await?;
        let unavailable = |why| RegistryError::Unavailable { url: endpoint.url.clone(), why };
        if status.is_success() {
            return serde_json::from_slice(&body).map_err(|error| {
                unavailable(format!("the response is not from a schema registry: {error}"))
            });
        }
        let response: Json = serde_json::from_slice(&body).unwrap_or_default();
        let message = message(status, &response);
        if !is_rejection(request, status, &response) {
            return Err(unavailable(format!("status {}: {message}", status.as_u16())));
        }
        Err(RegistryError::Refused { status: status.as_u16(), message })
    }
}

/// Returns whether the registry rejected the request itself. A proxy error or wrong URL must not
/// fail a record.
fn is_rejection(request: &Request, status: StatusCode, response: &Json) -> bool {
    match (status.as_u16(), response["error_code"].as_u64()) {
        (403, _) => true,
        // Code 404 means an unknown path, whereas unknown subjects and IDs have codes like 40401.
        // Registries without GUID support lack that path, and any record starting with 1 refers to
        // a GUID.
        (404, Some(404)) => request.path.iter().take(2).eq(["schemas", "guids"]),
        (401 | 408 | 426 | 429, _) => false,
        (_, code) => status.is_client_error() && code.is_some(),
    }
}

fn message(status: StatusCode, response: &Json) -> String {
    // Omit the server's message, which may echo the credentials.
    if status == StatusCode::UNAUTHORIZED {
        return "the user or the password is missing or wrong".to_owned();
    }
    let message = response["message"].as_str().or(status.canonical_reason()).unwrap_or_default();
    message.chars().take(MAX_MESSAGE_CHARS).collect()
}
