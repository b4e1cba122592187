//! Manages a local worker's connectors through its proxy.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use axum::http::StatusCode;
use connect::config::Config;
use connect::herder::TargetState;
use connect::rest::RestError;
use http_client::rest::connect as requests;
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::Value;

use crate::error::java_cause;
use crate::rest_client::RestClient;

/// Kafka changes states asynchronously. This delay paces a caller that repeats its request meanwhile.
const STATE_CHANGE_DELAY: Duration = Duration::from_millis(300);

/// The configuration and status of a connector.
#[derive(Debug)]
#[non_exhaustive]
pub struct ConnectorSummary {
    /// The configuration, with its secrets hidden.
    pub config: Config,
    pub target: TargetState,
    /// A state such as `RUNNING`, or empty before the first status.
    pub state: String,
    pub task_states: Vec<String>,
    /// The root cause of the first failure.
    pub failure: Option<String>,
}

/// A client for the connectors of a worker.
#[derive(Debug)]
pub struct Connectors {
    client: RestClient,
    /// Kafka does not report the target state of a connector that is failed or unassigned.
    requested_targets: Mutex<HashMap<String, TargetState>>,
}

impl Connectors {
    pub(super) fn new(client: RestClient) -> Self {
        Self { client, requested_targets: Mutex::default() }
    }

    /// Returns all connectors by name.
    pub async fn list(&self) -> Result<BTreeMap<String, ConnectorSummary>, RestError> {
        // A combined request would omit the connectors that have no status yet.
        let infos = self.client.call(requests::list(&["info"])).await?;
        let statuses = self.client.call(requests::list(&["status"])).await?;
        let connectors = infos.as_object().into_iter().flatten().map(|(name, details)| {
            (name.clone(), self.summarize(name, &details["info"], &statuses[name]["status"]))
        });
        Ok(connectors.collect())
    }

    fn summarize(&self, name: &str, info: &Value, status: &Value) -> ConnectorSummary {
        let state_of = |job: &Value| job["state"].as_str().unwrap_or_default().to_owned();
        let tasks = status["tasks"].as_array().map_or_default(Vec::as_slice);
        let mut jobs = [&status["connector"]].into_iter().chain(tasks);
        let trace = jobs.find_map(|job| job["trace"].as_str());
        let state = state_of(&status["connector"]);
        let requested = self.requested_targets.lock().get(name).copied();
        ConnectorSummary {
            config: Config::deserialize(&info["config"]).unwrap_or_default(),
            target: TargetState::parse_initial(&state).or(requested).unwrap_or_default(),
            state,
            task_states: tasks.iter().map(state_of).collect(),
            failure: trace
                .and_then(|trace| java_cause(trace).or(trace.lines().next()))
                .map(str::to_owned),
        }
    }

    /// Updates a connector, or creates it in the state `initial`.
    pub async fn put(
        &self,
        name: &str,
        config: &Config,
        initial: TargetState,
    ) -> Result<(), RestError> {
        let request = match self.client.call(requests::get(name, "config")).await {
            Ok(_) => requests::put_config(name, config),
            Err(error) if error.status == StatusCode::NOT_FOUND => {
                let state = (initial != TargetState::Started).then(|| initial.name());
                requests::create(name, config, state)
            }
            Err(error) => return Err(error),
        };
        self.client.call(request).await.map(drop)
    }

    /// Resumes, pauses or stops a connector.
    pub async fn set_target(&self, name: &str, target: TargetState) -> Result<(), RestError> {
        let action = match target {
            TargetState::Started => "resume",
            TargetState::Paused => "pause",
            TargetState::Stopped => "stop",
        };
        self.client.call(requests::set_state(name, action)).await?;
        self.requested_targets.lock().insert(name.to_owned(), target);
        tokio::time::sleep(STATE_CHANGE_DELAY).await;
        Ok(())
    }

    /// Deletes a connector.
    pub async fn delete(&self, name: &str) -> Result<(), RestError> {
        self.requested_targets.lock().remove(name);
        self.client.call(requests::delete(name)).await.map(drop)
    }
}
