//! Sends requests with failover between instances.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use backoff::Backoff;
use hyper::StatusCode;
use serde::de::DeserializeOwned;
use serde_json::Value as Json;

use super::http::Http;
use super::{Endpoint, RegistryError, TrustStore};

const MAX_MESSAGE_CHARS: usize = 2000;

pub(super) const GUIDS: &str = "/schemas/guids/";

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

#[derive(Debug)]
pub(super) struct Transport {
    http: Http,
    endpoints: Vec<Endpoint>,
    /// The last instance that responded successfully. It is tried first.
    preferred: AtomicUsize,
    patience: Patience,
}

impl Transport {
    pub(super) fn new(
        endpoints: Vec<Endpoint>,
        trust: TrustStore,
        patience: Patience,
    ) -> Result<Transport, RegistryError> {
        if endpoints.is_empty() {
            return Err(RegistryError::Unusable("at least one URL is needed".to_owned()));
        }
        let http = Http::new(trust, patience)?;
        Ok(Transport { http, endpoints, preferred: AtomicUsize::new(0), patience })
    }

    /// Sends a GET, or a POST of `body`. The request must be idempotent.
    pub(super) async fn ask<T: DeserializeOwned>(
        &self,
        path: &str,
        body: Option<&Json>,
    ) -> Result<T, RegistryError> {
        let count = self.endpoints.len();
        let first = self.preferred.load(Ordering::Relaxed);
        let (mut at, mut retries) = (first, self.patience.retries);
        let mut backoff = Backoff::new(self.patience.wait, self.patience.max_wait);
        loop {
            let answer = self.ask_one(&self.endpoints[at], path, body).await;
            if answer.is_ok() {
                self.preferred.store(at, Ordering::Relaxed);
            }
            if !answer.as_ref().is_err_and(RegistryError::is_retriable) {
                return answer;
            }
            at = (at + 1) % count;
            if at == first {
                let forbidden = matches!(answer, Err(RegistryError::Refused { .. }));
                let Some(left) = retries.checked_sub(1).filter(|_| !forbidden) else {
                    return answer;
                };
                tokio::time::sleep(backoff.next_delay()).await;
                retries = left;
            }
        }
    }

    async fn ask_one<T: DeserializeOwned>(
        &self,
        endpoint: &Endpoint,
        path: &str,
        body: Option<&Json>,
    ) -> Result<T, RegistryError> {
        let (status, answer) = self.http.send(endpoint, path, body).await?;
        let unavailable = |why| RegistryError::Unavailable { url: endpoint.url.clone(), why };
        if status.is_success() {
            return serde_json::from_slice(&answer).map_err(|error| {
                unavailable(format!("the response is not from a schema registry: {error}"))
            });
        }
        let answer: Json = serde_json::from_slice(&answer).unwrap_or_default();
        let message = message(status, &answer);
        if !is_refusal(path, status, &answer) {
            return Err(unavailable(format!("status {}: {message}", status.as_u16())));
        }
        Err(RegistryError::Refused { status: status.as_u16(), message })
    }
}

/// Returns whether the registry rejected the request itself. A proxy error or wrong URL must not
/// fail a record.
fn is_refusal(path: &str, status: StatusCode, answer: &Json) -> bool {
    match (status.as_u16(), answer["error_code"].as_u64()) {
        (403, _) => true,
        // Code 404 means an unknown path, whereas unknown subjects and IDs have codes like 40401.
        // Registries without GUID support lack that path, and any record starting with 1 refers to
        // a GUID.
        (404, Some(404)) => path.starts_with(GUIDS),
        (401 | 408 | 426 | 429, _) => false,
        (_, code) => status.is_client_error() && code.is_some(),
    }
}

fn message(status: StatusCode, answer: &Json) -> String {
    // Omit the server's message, which may echo the credentials.
    if status == StatusCode::UNAUTHORIZED {
        return "the user or the password is missing or wrong".to_owned();
    }
    let said = answer["message"].as_str().or(status.canonical_reason()).unwrap_or_default();
    said.chars().take(MAX_MESSAGE_CHARS).collect()
}
