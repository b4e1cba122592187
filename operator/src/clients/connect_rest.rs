//! A client of Connect's REST API, as Kafka Connect 4 documents it.

use std::collections::BTreeMap;
use std::time::Duration;

use reqwest::{Client, Method, RequestBuilder, StatusCode};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// Maximum length of error text taken from a response, in characters.
const MAX_ERROR_CHARS: usize = 400;
/// Timeout for offset changes. A worker waits up to 30 s for tasks to stop and 10 s for a leader.
const OFFSETS_TIMEOUT: Duration = Duration::from_secs(45);
/// Timeout for restarts. A worker waits 10 s for a leader before returning 409, plus up to 5 s to
/// connect.
const RESTART_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Debug, thiserror::Error)]
pub(crate) enum RestFailure {
    /// The worker rejected the request. Not retriable.
    #[error("{0}")]
    Refused(String),
    /// The request was not processed and can be retried: no connection, or a rebalance (409).
    #[error("{0}")]
    NotTaken(String),
    /// The outcome is unknown: no response, or an internal worker error.
    #[error("{0}")]
    Later(String),
}

/// `GET /`.
#[derive(Debug, Deserialize)]
pub(crate) struct WorkerInfo {
    pub(crate) version: String,
}

/// `GET /connectors/{name}/status`.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct ConnectorInfo {
    pub(crate) connector: PartInfo,
    #[serde(default)]
    pub(crate) tasks: Vec<TaskInfo>,
}

/// The connector's own part of its status.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct PartInfo {
    pub(crate) state: String,
    #[serde(default)]
    pub(crate) trace: Option<String>,
}

/// A task's part of the status.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct TaskInfo {
    pub(crate) id: i32,
    pub(crate) state: String,
    #[serde(default)]
    pub(crate) worker_id: Option<String>,
    #[serde(default)]
    pub(crate) trace: Option<String>,
    /// A running task's status message. Only Vltava workers send it.
    #[serde(default)]
    pub(crate) message: Option<String>,
}

/// An entry of `GET /connectors?expand=info`.
#[derive(Debug, Deserialize)]
struct Listed {
    info: Option<ListedInfo>,
}

#[derive(Debug, Deserialize)]
struct ListedInfo {
    /// Users may have stored non-string values.
    config: BTreeMap<String, serde_json::Value>,
}

/// `GET /connectors/{name}/offsets`.
#[derive(Debug, Deserialize)]
struct Offsets {
    offsets: Vec<serde_json::Value>,
}

#[derive(Debug, Deserialize)]
struct Explanation {
    #[serde(default)]
    message: String,
}

#[derive(Debug, Serialize)]
struct NewConnector<'a> {
    name: &'a str,
    config: &'a BTreeMap<String, String>,
    initial_state: &'a str,
}

/// A REST client for any Connect, selected by `url`.
#[derive(Clone, Debug)]
pub(crate) struct ConnectRest {
    plain: Client,
    /// A client with the operator's certificate.
    https: Option<Client>,
    /// Whether all workers require TLS, so that plaintext is never tried.
    is_https_only: bool,
}

impl ConnectRest {
    pub(crate) fn new(client: Client) -> Self {
        Self { plain: client, https: None, is_https_only: false }
    }

    /// Adds TLS credentials. While only some workers require them, requests upgrade to TLS on
    /// demand.
    pub(crate) fn with_login(&self, https: Option<Client>, is_https_only: bool) -> Self {
        Self { plain: self.plain.clone(), https, is_https_only }
    }

    /// Returns the workers' version.
    pub(crate) async fn worker(&self, url: &str) -> Result<WorkerInfo, RestFailure> {
        let found = self.read(self.request(Method::GET, url, "/")).await?;
        found.ok_or_else(|| RestFailure::Later("the worker's root is missing".to_owned()))
    }

    /// The configurations of all connectors, by their names.
    pub(crate) async fn connectors(
        &self,
        url: &str,
    ) -> Result<BTreeMap<String, BTreeMap<String, String>>, RestFailure> {
        let listed = self.read(self.request(Method::GET, url, "/connectors?expand=info")).await?;
        let listed: BTreeMap<String, Listed> = listed.unwrap_or_default();
        let text =
            |(key, value): (String, serde_json::Value)| Some((key, value.as_str()?.to_owned()));
        let config = |info: ListedInfo| info.config.into_iter().filter_map(text).collect();
        Ok(listed.into_iter().filter_map(|(name, one)| Some((name, config(one.info?)))).collect())
    }

    /// A connector's configuration, or `None` if there is none of that name.
    pub(crate) async fn config(
        &self,
        url: &str,
        name: &str,
    ) -> Result<Option<BTreeMap<String, String>>, RestFailure> {
        self.read(self.request(Method::GET, url, &format!("/connectors/{name}/config"))).await
    }

    /// A connector's status, or `None` if it has none yet.
    pub(crate) async fn status(
        &self,
        url: &str,
        name: &str,
    ) -> Result<Option<ConnectorInfo>, RestFailure> {
        self.read(self.request(Method::GET, url, &format!("/connectors/{name}/status"))).await
    }

    /// Creates a connector in a state (KIP-980).
    pub(crate) async fn create(
        &self,
        url: &str,
        name: &str,
        config: &BTreeMap<String, String>,
        state: &str,
    ) -> Result<(), RestFailure> {
        let body = NewConnector { name, config, initial_state: state };
        self.order(self.request(Method::POST, url, "/connectors").json(&body)).await
    }

    pub(crate) async fn reconfigure(
        &self,
        url: &str,
        name: &str,
        config: &BTreeMap<String, String>,
    ) -> Result<(), RestFailure> {
        self.order(
            self.request(Method::PUT, url, &format!("/connectors/{name}/config")).json(config),
        )
        .await
    }

    /// Changes a connector's state: `pause`, `resume` or `stop`.
    pub(crate) async fn turn(&self, url: &str, name: &str, verb: &str) -> Result<(), RestFailure> {
        self.order(self.request(Method::PUT, url, &format!("/connectors/{name}/{verb}"))).await
    }

    /// Restarts a connector and its tasks, or those of them that have failed (KIP-745).
    pub(crate) async fn restart(
        &self,
        url: &str,
        name: &str,
        only_failed: bool,
    ) -> Result<(), RestFailure> {
        let path = format!("/connectors/{name}/restart?includeTasks=true&onlyFailed={only_failed}");
        self.order(self.request(Method::POST, url, &path).timeout(RESTART_TIMEOUT)).await
    }

    /// A connector's committed offsets (KIP-875), or `None` if there is none of that name.
    pub(crate) async fn offsets(
        &self,
        url: &str,
        name: &str,
    ) -> Result<Option<Vec<serde_json::Value>>, RestFailure> {
        let found = self
            .read(self.request(Method::GET, url, &format!("/connectors/{name}/offsets")))
            .await?;
        Ok(found.map(|Offsets { offsets }| offsets))
    }

    pub(crate) async fn alter_offsets(
        &self,
        url: &str,
        name: &str,
        body: &serde_json::Value,
    ) -> Result<(), RestFailure> {
        let request = self.request(Method::PATCH, url, &format!("/connectors/{name}/offsets"));
        self.order(request.json(body).timeout(OFFSETS_TIMEOUT)).await
    }

    pub(crate) async fn reset_offsets(&self, url: &str, name: &str) -> Result<(), RestFailure> {
        let request = self.request(Method::DELETE, url, &format!("/connectors/{name}/offsets"));
        self.order(request.timeout(OFFSETS_TIMEOUT)).await
    }

    /// Deletes a connector. Succeeds if it does not exist.
    pub(crate) async fn delete(&self, url: &str, name: &str) -> Result<(), RestFailure> {
        self.delete_path(url, &format!("/connectors/{name}")).await
    }

    /// Like [`Self::delete`], but only the leader accepts it.
    pub(crate) async fn delete_if_leader(&self, url: &str, name: &str) -> Result<(), RestFailure> {
        self.delete_path(url, &format!("/connectors/{name}?forward=false")).await
    }

    async fn delete_path(&self, url: &str, path: &str) -> Result<(), RestFailure> {
        let answer = self.send(self.request(Method::DELETE, url, path)).await?;
        if answer.status() == StatusCode::NOT_FOUND {
            Ok(())
        } else {
            check(answer).await.map(|_| ())
        }
    }

    /// Names of objects are DNS labels, so a path needs no escapes.
    fn request(&self, method: Method, url: &str, path: &str) -> RequestBuilder {
        self.plain.request(method, format!("{url}{path}"))
    }

    async fn read<T: DeserializeOwned>(
        &self,
        request: RequestBuilder,
    ) -> Result<Option<T>, RestFailure> {
        let answer = self.send(request).await?;
        if answer.status() == StatusCode::NOT_FOUND {
            return Ok(None);
        }
        let read = check(answer).await?.json().await.map(Some);
        read.map_err(|e| RestFailure::Later(format!("cannot parse the response: {}", plain(&e))))
    }

    async fn order(&self, request: RequestBuilder) -> Result<(), RestFailure> {
        check(self.send(request).await?).await.map(|_| ())
    }

    async fn send(&self, request: RequestBuilder) -> Result<reqwest::Response, RestFailure> {
        let mut request = request.build().map_err(not_sent)?;
        let Some(https) = &self.https else {
            return self.plain.execute(request).await.map_err(not_sent);
        };
        if let Some(first) = request.try_clone().filter(|_| !self.is_https_only) {
            let answer = self.plain.execute(first).await.map_err(not_sent)?;
            if answer.status() != StatusCode::UPGRADE_REQUIRED {
                return Ok(answer);
            }
        }
        let changed = request.url_mut().set_scheme("https");
        changed.map_err(|()| RestFailure::NotTaken("the address takes no TLS".to_owned()))?;
        https.execute(request).await.map_err(not_sent)
    }
}

fn not_sent(error: reqwest::Error) -> RestFailure {
    let failure = if error.is_connect() { RestFailure::NotTaken } else { RestFailure::Later };
    failure(plain(&error))
}

async fn check(answer: reqwest::Response) -> Result<reqwest::Response, RestFailure> {
    let status = answer.status();
    if status.is_success() {
        return Ok(answer);
    }
    let body = answer.text().await.unwrap_or_default();
    let said = serde_json::from_str::<Explanation>(&body).map_or(body, |e| e.message);
    // Kafka ends validation errors with advice for REST clients.
    let lines = said.trim().lines().filter(|line| !line.starts_with("You can also find the above"));
    let text: String = lines.collect::<Vec<_>>().join("; ").chars().take(MAX_ERROR_CHARS).collect();
    let text = if text.is_empty() { status.to_string() } else { text };
    Err(match status {
        StatusCode::BAD_REQUEST | StatusCode::UNPROCESSABLE_ENTITY => RestFailure::Refused(text),
        StatusCode::CONFLICT | StatusCode::UPGRADE_REQUIRED => RestFailure::NotTaken(text),
        _ => RestFailure::Later(text),
    })
}

/// Returns the root cause, which is the actionable part.
fn plain(error: &reqwest::Error) -> String {
    let mut cause: &dyn std::error::Error = error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    cause.to_string()
}

#[cfg(test)]
mod tests;
