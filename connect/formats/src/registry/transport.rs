//! One request, asked of one instance after the other until one answers.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use backoff::Backoff;
use hyper::StatusCode;
use serde::de::DeserializeOwned;
use serde_json::Value as Json;

use super::http::Http;
use super::{Endpoint, RegistryError, TrustStore};

/// How much of a registry's message an error repeats.
const MAX_MESSAGE_CHARS: usize = 2000;

pub(super) const GUIDS: &str = "/schemas/guids/";

/// How long and how often a registry is asked.
#[derive(Clone, Copy, Debug)]
pub struct Patience {
    pub connect_timeout: Duration,
    /// For the whole answer.
    pub read_timeout: Duration,
    /// How often all instances are asked again when none was available.
    pub retries: u32,
    /// The pause before the first retry. It doubles up to `max_wait`.
    pub wait: Duration,
    pub max_wait: Duration,
}

#[derive(Debug)]
pub(super) struct Transport {
    http: Http,
    endpoints: Vec<Endpoint>,
    /// The instance that gave the last good answer, which is asked first.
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

    /// A GET, or a POST of `body`. Either must be safe to repeat.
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

/// Whether the answer is about the question. A record must not fail because of a proxy or a wrong URL.
fn is_refusal(path: &str, status: StatusCode, answer: &Json) -> bool {
    match (status.as_u16(), answer["error_code"].as_u64()) {
        (403, _) => true,
        // An unknown subject or id has a longer code, such as 40401. This one is for an unknown path.
        // A registry without GUIDs lacks their path, and any record that begins with a 1 names one.
        (404, Some(404)) => path.starts_with(GUIDS),
        (401 | 408 | 426 | 429, _) => false,
        (_, code) => status.is_client_error() && code.is_some(),
    }
}

fn message(status: StatusCode, answer: &Json) -> String {
    // Not the server's words, which may repeat the credentials.
    if status == StatusCode::UNAUTHORIZED {
        return "the user or the password is missing or wrong".to_owned();
    }
    let said = answer["message"].as_str().or(status.canonical_reason()).unwrap_or_default();
    said.chars().take(MAX_MESSAGE_CHARS).collect()
}
