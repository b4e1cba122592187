//! One request, asked of one instance after the other until one answers.

use std::error::Error;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use reqwest::header::{ACCEPT, CONTENT_TYPE};
use reqwest::{StatusCode, redirect};
use serde::de::DeserializeOwned;
use serde_json::Value as Json;

use super::{Endpoint, RegistryError};

/// The longest answer that is read.
pub const MAX_ANSWER_BYTES: usize = 16 << 20;

/// How much of a registry's message an error repeats.
const MAX_MESSAGE_CHARS: usize = 2000;

const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";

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
    http: reqwest::Client,
    endpoints: Vec<Endpoint>,
    /// The instance that answered last, which is asked first.
    preferred: AtomicUsize,
    patience: Patience,
}

impl Transport {
    pub(super) fn new(
        endpoints: Vec<Endpoint>,
        patience: Patience,
    ) -> Result<Transport, RegistryError> {
        if endpoints.is_empty() {
            return Err(RegistryError::Unusable("at least one URL is needed".to_owned()));
        }
        // Credentials go to the configured addresses only.
        let http = reqwest::Client::builder()
            .no_proxy()
            .redirect(redirect::Policy::none())
            .connect_timeout(patience.connect_timeout)
            .timeout(patience.connect_timeout.saturating_add(patience.read_timeout))
            .build()
            .map_err(|error| RegistryError::Unusable(cause(&error)))?;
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
        let (mut at, mut retries, mut wait) = (first, self.patience.retries, self.patience.wait);
        loop {
            let answer = self.ask_one(&self.endpoints[at], path, body).await;
            if !matches!(answer, Err(RegistryError::Unavailable { .. })) {
                self.preferred.store(at, Ordering::Relaxed);
                return answer;
            }
            at = (at + 1) % count;
            if at == first {
                let Some(left) = retries.checked_sub(1) else { return answer };
                tokio::time::sleep(wait.min(self.patience.max_wait)).await;
                (retries, wait) = (left, wait.saturating_mul(2));
            }
        }
    }

    async fn ask_one<T: DeserializeOwned>(
        &self,
        endpoint: &Endpoint,
        path: &str,
        body: Option<&Json>,
    ) -> Result<T, RegistryError> {
        let url = format!("{}{path}", endpoint.url);
        let mut request = match body {
            Some(body) => self.http.post(url).header(CONTENT_TYPE, MEDIA_TYPE).json(body),
            None => self.http.get(url),
        };
        if let Some(credentials) = &endpoint.credentials {
            request = request.basic_auth(&credentials.user, Some(&credentials.password));
        }
        let unavailable = |why| RegistryError::Unavailable { url: endpoint.url.clone(), why };
        let unusable =
            |why| RegistryError::Unusable(format!("the answer of {} {why}", endpoint.url));
        let sent = request.header(ACCEPT, MEDIA_TYPE).send().await;
        let mut response = sent.map_err(|error| unavailable(cause(&error)))?;
        let mut answer = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|e| unavailable(cause(&e)))? {
            if answer.len() + chunk.len() > MAX_ANSWER_BYTES {
                return Err(unusable(format!("is longer than {MAX_ANSWER_BYTES} bytes")));
            }
            answer.extend_from_slice(&chunk);
        }
        let status = response.status();
        if status.is_success() {
            return serde_json::from_slice(&answer)
                .map_err(|error| unusable(format!("is not that of a schema registry: {error}")));
        }
        let message = message(status, &answer);
        if status.is_server_error() || matches!(status.as_u16(), 408 | 429) {
            return Err(unavailable(format!("status {}: {message}", status.as_u16())));
        }
        Err(RegistryError::Refused { status: status.as_u16(), message })
    }
}

fn message(status: StatusCode, answer: &[u8]) -> String {
    // Not the server's words, which may repeat the credentials.
    if status == StatusCode::UNAUTHORIZED {
        return "the user or the password is missing or wrong".to_owned();
    }
    let answer: Json = serde_json::from_slice(answer).unwrap_or_default();
    let said = answer["message"].as_str().or(status.canonical_reason()).unwrap_or_default();
    said.chars().take(MAX_MESSAGE_CHARS).collect()
}

/// The innermost error says what happened; the others say that a request failed.
fn cause(error: &(dyn Error + 'static)) -> String {
    error.source().map_or_else(|| error.to_string(), cause)
}
