//! Executes an [`Action`]. Actions are idempotent because each pass replans from the observed
//! state.

use std::time::Duration;

use client::{ConfigOp, NewTopic};
use connect::HerderError;
use protocol::ErrorCode;

use super::action::Action;
use super::archive::requests::RequestError;
use super::platform::Platform;
use super::reconcile::connector::target;

const ACTION_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub(crate) struct ApplyError {
    pub(crate) message: String,
    /// Whether a retry may succeed.
    pub(crate) is_transient: bool,
    /// The config key that caused the error, if any.
    pub(crate) key: Option<String>,
}

impl ApplyError {
    fn permanent(message: impl ToString) -> Self {
        Self { message: message.to_string(), is_transient: false, key: None }
    }

    fn transient(message: impl ToString) -> Self {
        Self { message: message.to_string(), is_transient: true, key: None }
    }
}

impl From<client::ClientError> for ApplyError {
    fn from(error: client::ClientError) -> Self {
        Self { is_transient: error.is_retriable(), message: error.to_string(), key: None }
    }
}

impl From<client::ApiError> for ApplyError {
    fn from(error: client::ApiError) -> Self {
        Self { is_transient: error.code.is_retriable(), message: error.to_string(), key: None }
    }
}

impl From<RequestError> for ApplyError {
    fn from(error: RequestError) -> Self {
        Self { is_transient: error.is_retriable(), message: error.to_string(), key: None }
    }
}

impl From<HerderError> for ApplyError {
    fn from(error: HerderError) -> Self {
        let is_transient = match &error {
            // A conflict means a rebalance, because `up` never uses create-only requests.
            HerderError::Starting(_)
            | HerderError::Store(_)
            | HerderError::Conflict(_)
            | HerderError::Timeout(_) => true,
            HerderError::Client(error) => error.is_retriable(),
            _ => false,
        };
        match error {
            HerderError::InvalidConfig(problems) => {
                let messages: Vec<String> = problems.iter().map(|p| p.message.clone()).collect();
                let key = problems.into_iter().next().map(|problem| problem.key);
                Self { message: messages.join("\n"), is_transient, key }
            }
            other => Self { message: other.to_string(), is_transient, key: None },
        }
    }
}

/// Executes `action`. The engine handles `Restart`, which replaces the platform.
pub(crate) async fn apply(platform: &mut Platform, action: &Action) -> Result<(), ApplyError> {
    match tokio::time::timeout(ACTION_TIMEOUT, execute(platform, action)).await {
        Ok(result) => result,
        Err(_) => Err(ApplyError::transient(format!(
            "{action}: timed out after {} s",
            ACTION_TIMEOUT.as_secs()
        ))),
    }
}

async fn execute(platform: &mut Platform, action: &Action) -> Result<(), ApplyError> {
    let admin = platform.client.admin();
    match action {
        Action::Restart { .. } => Ok(()),
        Action::CreateTopic { topic, partitions, config } => {
            let new = NewTopic {
                name: topic.clone(),
                partitions: *partitions,
                replication_factor: -1,
                configs: config.clone(),
            };
            let results = admin.create_topics(vec![new]).await?;
            let already_exists =
                |error: &client::ApiError| error.code == ErrorCode::TOPIC_ALREADY_EXISTS;
            if results.iter().any(|(_, result)| result.as_ref().is_err_and(already_exists)) {
                // Another client may just have created it with other settings. The next plan
                // compares them.
                return Err(ApplyError::transient("the topic exists already"));
            }
            check_results(results, ErrorCode::NONE)
        }
        Action::AddPartitions { topic, total } => check_results(
            admin.create_partitions(&[(topic.clone(), *total)]).await?,
            ErrorCode::NONE,
        ),
        Action::ConfigureTopic { topic, set, reset } => {
            let sets = set.iter().map(|(key, value)| (key.clone(), ConfigOp::Set(value.clone())));
            let resets = reset.iter().map(|key| (key.clone(), ConfigOp::Delete));
            Ok(admin.alter_topic_configs(topic, sets.chain(resets).collect()).await?)
        }
        Action::DeleteTopic { topic } => check_results(
            admin.delete_topics(std::slice::from_ref(topic)).await?,
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        ),
        Action::StartRegistry { name, config } => {
            platform.start_registry(name, config).await.map_err(ApplyError::permanent)
        }
        Action::StopRegistry => {
            platform.stop_registry().await;
            Ok(())
        }
        Action::PutConnector { name, config, state } => {
            platform.connect.put(name, config, target(*state)).await?;
            platform.submitted.insert(name.clone(), config.clone());
            Ok(platform.connect.set_target(name, target(*state)).await?)
        }
        Action::SetConnectorState { name, state } => {
            Ok(platform.connect.set_target(name, target(*state)).await?)
        }
        Action::DeleteConnector { name } => Ok(platform.connect.delete(name).await?),
        Action::StartApp { app } => {
            platform.start_app(app, None).await.map_err(ApplyError::permanent)
        }
        Action::StopApp { name } => {
            platform.stop_app(name).await;
            Ok(())
        }
        Action::Archive(change) => Ok(change.apply(&admin).await?),
    }
}

/// Checks per-topic results. `tolerated` is the error that means the change was already made.
fn check_results(
    results: Vec<(String, Result<(), client::ApiError>)>,
    tolerated: ErrorCode,
) -> Result<(), ApplyError> {
    for (_, result) in results {
        match result {
            Err(error) if error.code != tolerated => return Err(error.into()),
            _ => {}
        }
    }
    Ok(())
}
