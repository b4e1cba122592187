//! Routes writes to the leader.

use std::sync::Arc;
use std::time::Duration;

use axum::http::{StatusCode, header};
use http_login::{PeerClient, SettingsError};
use serde_json::Value;
use tokio::time::{Instant, sleep};
use transport::Properties;

use super::input::Input;
use super::{App, HandlerResult, MEDIA_TYPE, ok, respond};
use crate::error::ApiError;
use crate::state::{Decision, State};
use crate::store::Leader;

/// Marks a forwarded request, to prevent forwarding loops.
pub(super) const FORWARDED: &str = "x-registry-forwarded";
/// How long a write waits for a leader. Longer than a failover.
const LEADER_TIMEOUT: Duration = Duration::from_secs(25);
/// Delay between leader lookups.
const RETRY_DELAY: Duration = Duration::from_millis(50);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// Builds a client that connects only to the given URL.
pub(crate) fn forwarder(properties: &Properties) -> Result<PeerClient, SettingsError> {
    PeerClient::new(properties, |client| {
        // A pooled connection may close mid-request, leaving the outcome unknown.
        client.pool_max_idle_per_host(0).connect_timeout(CONNECT_TIMEOUT).timeout(RESPONSE_TIMEOUT)
    })
}

impl App {
    /// Handles a write request. Retries only if nothing can have been written.
    pub(super) async fn change(
        &self,
        input: &Input,
        decide: impl Fn(&State) -> Result<Decision<Value>, ApiError> + Send + Sync + 'static,
    ) -> HandlerResult {
        if let Some(access) = &self.access {
            access.authorize_write(input).await?;
        }
        let decide = Arc::new(decide);
        let deadline = Instant::now() + LEADER_TIMEOUT;
        loop {
            let response = match self.store.election.leader() {
                Leader::This => {
                    let decide = Arc::clone(&decide);
                    self.store.change(move |state| decide(state)).await.map(ok)
                }
                Leader::Other(_) if input.is_forwarded => {
                    Err(ApiError::NoLeader("the instances disagree on it".to_owned()))
                }
                Leader::Other(Some(url)) => self.forward(input, &url).await,
                Leader::Other(None) => Err(ApiError::Forward(
                    "it listens on all addresses; give every instance an advertised URL".to_owned(),
                )),
                Leader::Unknown(reason) => Err(ApiError::NoLeader(reason)),
            };
            match response {
                Err(ApiError::NoLeader(_)) if !input.is_forwarded && Instant::now() < deadline => {
                    sleep(RETRY_DELAY).await;
                }
                response => return response,
            }
        }
    }

    async fn forward(&self, input: &Input, url: &str) -> HandlerResult {
        let path = input.uri.path_and_query().map_or("/", |path| path.as_str());
        // The HTTP client would treat a backslash as a slash.
        let path = path.replace('\\', "%5C");
        let request = self
            .forwarder
            .request(input.method.clone(), url, &path)
            .map_err(|error| ApiError::NoLeader(error.to_string()))?
            .header(FORWARDED, "true")
            .header(header::CONTENT_TYPE, MEDIA_TYPE)
            .body(input.body.clone());
        let exchange = async {
            let response = request.send().await?;
            Ok::<_, reqwest::Error>((response.status(), response.bytes().await?))
        };
        let unknown = |reason| {
            ApiError::Forward(format!("{url} may or may not have made the change: {reason}"))
        };
        let leader = Leader::Other(Some(url.to_owned()));
        let exchanged = tokio::select! {
            biased;
            exchanged = exchange => exchanged,
            // Stop waiting for a leader that may be paused.
            () = self.store.election.wait_for_new_leader(&leader) => return Err(unknown("it was replaced".to_owned())),
        };
        let (status, body) = exchanged.map_err(|error| match error.is_connect() {
            true => ApiError::NoLeader(format!("{url} cannot be reached or authenticated")),
            false => unknown(error.to_string()),
        })?;
        let no_leader = ApiError::NoLeader(format!("{url} does not lead any more"));
        let error_body =
            status.is_server_error().then(|| serde_json::from_slice::<Value>(&body).ok());
        match error_body.flatten() {
            Some(error_body) if error_body["error_code"] == no_leader.code() => Err(no_leader),
            // The leader restarted with TLS and will advertise its new URL shortly.
            _ if status == StatusCode::UPGRADE_REQUIRED => Err(no_leader),
            _ => Ok(respond(status, body)),
        }
    }

    /// Handles a read-only request.
    pub(super) async fn read(
        &self,
        query: impl FnOnce(&State) -> Result<Value, ApiError> + Send + 'static,
    ) -> HandlerResult {
        self.store.log.read(query).await.map(ok)
    }
}
