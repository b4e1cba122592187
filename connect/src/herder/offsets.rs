//! Reading and altering connector offsets (KIP-875).
//!
//! Source offsets are stored in the offset topic:
//! `{"partition":{"filename":"a"},"offset":{"position":3}}`. Sink offsets are consumer group
//! offsets: `{"partition":{"kafka_topic":"t","kafka_partition":0},"offset":{"kafka_offset":5}}`.
//!
//! Offsets can be changed only after the connector has stopped.

use std::sync::Arc;
use std::time::Duration;

use axum::http::Method;
use client::{Admin, Client, OffsetSpec};
use protocol::Str;
use serde::Serialize;
use serde_json::{Value as Json, json};

use super::cluster::{Leader, Request, connector_path, rebalancing};
use super::error::HerderError;
use super::machine::Machine;
use super::names::TargetState;
use super::service::{Herder, Started};
use crate::api::config::Config;
use crate::api::{ConnectError, OffsetMap, TopicPartition};
use crate::definitions::connector::CONNECTOR_CLASS;
use crate::plugins::{AnyConnector, PluginKind};
use crate::providers::Resolved;
use crate::tasks::overrides::policy;
use crate::tasks::overrides::security::Role;
use crate::tasks::sink_task::group_id;
use crate::tasks::source_offsets::{self, AlterError};

const TOPIC: &str = "kafka_topic";
const PARTITION: &str = "kafka_partition";
const OFFSET: &str = "kafka_offset";
/// How long a request waits for the tasks of a connector that is being stopped.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);

/// `ConnectorOffset`.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ConnectorOffset {
    pub partition: OffsetMap,
    pub offset: Option<OffsetMap>,
}

impl From<AlterError> for HerderError {
    fn from(error: AlterError) -> HerderError {
        match error {
            AlterError::Store(error) => HerderError::Store(error),
            AlterError::Transaction(_) => HerderError::Timeout(error.to_string()),
        }
    }
}

async fn delete_group(admin: Admin, name: &str) -> Result<(), HerderError> {
    match admin.delete_group(&group_id(name)).await {
        Err(error) if error.code() != Some(protocol::ErrorCode::GROUP_ID_NOT_FOUND) => {
            Err(error.into())
        }
        _ => Ok(()),
    }
}

/// Commits offsets for a sink's group. A reset commits the partition's start offset, whereas Kafka
/// deletes the offset.
async fn alter_group(
    admin: Admin,
    name: &str,
    offsets: Vec<(TopicPartition, Option<i64>)>,
) -> Result<(), HerderError> {
    let mut commits = Vec::new();
    let mut resets = Vec::new();
    for (partition, offset) in offsets {
        match offset {
            Some(offset) => commits.push((partition, offset)),
            None => resets.push((partition, OffsetSpec::Earliest)),
        }
    }
    for (partition, start) in admin.list_offsets(&resets).await {
        commits.push((partition, start?.offset));
    }
    Ok(admin.alter_offsets(&group_id(name), &commits).await?)
}

fn sink_offset(item: &ConnectorOffset) -> Result<(TopicPartition, Option<i64>), HerderError> {
    let invalid = |what: &str| HerderError::BadRequest(what.to_owned());
    let topic = item.partition.get(TOPIC).and_then(Json::as_str).ok_or_else(|| {
        invalid("The partition for a sink connector offset must contain the key 'kafka_topic'")
    })?;
    // Kafka also accepts numeric strings.
    let number = |json: &Json| match json {
        Json::String(text) => text.parse().ok(),
        other => other.as_i64(),
    };
    let partition = item
        .partition
        .get(PARTITION)
        .and_then(number)
        .and_then(|partition| i32::try_from(partition).ok())
        .filter(|partition| *partition >= 0)
        .ok_or_else(|| {
            invalid("The partition for a sink connector offset must contain the key 'kafka_partition' with a number")
        })?;
    let offset = match &item.offset {
        None => None,
        Some(offset) => {
            let offset = offset.get(OFFSET).and_then(number).filter(|offset| *offset >= 0);
            Some(offset.ok_or_else(|| {
                invalid("The offset for a sink connector must be null or contain the key 'kafka_offset' with a number")
            })?)
        }
    };
    Ok((TopicPartition::new(Str::copy(topic), partition), offset))
}

fn object(json: Json) -> OffsetMap {
    match json {
        Json::Object(map) => map,
        _ => OffsetMap::new(),
    }
}

impl Herder {
    /// Returns a client for the cluster that has a sink's topics and group.
    pub(super) async fn sink_client(&self, stored: &Arc<Config>) -> Result<Client, HerderError> {
        let worker_client = self.started()?.shared.client.clone();
        let worker = &self.settings.properties;
        if matches!(Role::Consumer.brokers(stored), Ok(None)) {
            return Ok(worker_client);
        }
        let resolved = self.settings.providers().resolve_async(stored).await;
        let Resolved { config, redactor } =
            resolved.map_err(|e| HerderError::BadRequest(e.to_string()))?;
        policy::problems(worker, &config)
            .pop()
            .map_or_else(|| Role::Consumer.client(&worker_client, worker, &config), Err)
            .map_err(|problem| HerderError::BadRequest(redactor.redact_message(problem.message)))
    }

    /// Returns a connector's committed offsets.
    ///
    /// # Errors
    /// If the connector does not exist or the Kafka request fails.
    pub async fn offsets(&self, name: &str) -> Result<Vec<ConnectorOffset>, HerderError> {
        let started = self.started()?;
        let entry = self.entry(name)?;
        if self.connector_type(&entry.config) != PluginKind::Sink.name() {
            let store = source_offsets::store(&started.shared, name, &entry.config).await?;
            store.refresh().await?;
            let offsets = store.all(name).into_iter();
            return Ok(offsets
                .map(|(partition, offset)| ConnectorOffset { partition, offset: Some(offset) })
                .collect());
        }
        let admin = self.sink_client(&entry.config).await?.admin();
        let committed = admin.committed_offsets(&group_id(name)).await?;
        let offsets = committed.into_iter().map(|(partition, offset)| ConnectorOffset {
            partition: object(
                json!({ TOPIC: partition.topic.to_string(), PARTITION: partition.partition }),
            ),
            offset: Some(object(json!({ OFFSET: offset }))),
        });
        Ok(offsets.collect())
    }

    /// Sets offsets, deleting those that are `None`. The connector must be STOPPED.
    ///
    /// # Errors
    /// If the connector is not stopped, an offset is invalid for it, or the write fails.
    pub async fn alter_offsets(
        &self,
        name: &str,
        offsets: Vec<ConnectorOffset>,
    ) -> Result<(), HerderError> {
        let request = Request::new(Method::PATCH, connector_path(name, "/offsets"));
        if self.try_forward(request.with_body(&json!({ "offsets": offsets }))).await? {
            return Ok(());
        }
        Box::pin(self.change_offsets(name, Some(offsets))).await
    }

    /// Resets all offsets, which also ends the data problems. The connector must be STOPPED.
    ///
    /// # Errors
    /// As [`Herder::alter_offsets`].
    pub async fn reset_offsets(&self, name: &str) -> Result<(), HerderError> {
        if self.try_forward(Request::new(Method::DELETE, connector_path(name, "/offsets"))).await? {
            return Ok(());
        }
        Box::pin(self.change_offsets(name, None)).await?;
        self.dismiss_data_problems(name).await
    }

    /// Writes `offsets` as the leader. `None` resets all offsets.
    async fn change_offsets(
        &self,
        name: &str,
        offsets: Option<Vec<ConnectorOffset>>,
    ) -> Result<(), HerderError> {
        let started = self.started()?;
        let _write_guard = started.lock_writing().await?;
        let stored = self.stopped_config(name, &started).await?;
        let is_sink = self.connector_type(&stored) == PluginKind::Sink.name();
        if !is_sink && self.settings.tasks.exactly_once {
            started.fence_previous_tasks(name, self.forward).await?;
        }
        let offsets = match offsets {
            Some(offsets) => offsets,
            None if is_sink => {
                let admin = self.sink_client(&stored).await?.admin();
                self.check_still_stopped(name, &started).await?;
                return delete_group(admin, name).await;
            }
            // Read the offsets only now, since tasks commit once more while stopping.
            None => {
                let all = self.offsets(name).await?.into_iter();
                all.map(|item| ConnectorOffset { offset: None, ..item }).collect()
            }
        };
        let resolved = self.settings.providers().resolve_async(&stored).await;
        let Resolved { config, redactor } =
            resolved.map_err(|e| HerderError::BadRequest(e.to_string()))?;
        let class = config.get(CONNECTOR_CLASS).map_or_default(String::as_str);
        let rejected =
            |error: ConnectError| HerderError::BadRequest(redactor.redact_message(error));
        match self.plugins.connector(class) {
            Some((_, AnyConnector::Source(source))) => {
                let offsets: Vec<_> =
                    offsets.into_iter().map(|item| (item.partition, item.offset)).collect();
                source.alter_offsets(&config, &offsets).map_err(rejected)?;
                let store = source_offsets::store(&started.shared, name, &stored).await?;
                self.check_still_stopped(name, &started).await?;
                let altering = source_offsets::alter(&started.shared, &store, name, offsets);
                started.write_for_request(async { Ok(altering.await?) }).await
            }
            Some((_, AnyConnector::Sink(sink))) => {
                let offsets = offsets.iter().map(sink_offset).collect::<Result<Vec<_>, _>>()?;
                sink.alter_offsets(&config, &offsets).map_err(rejected)?;
                let admin = self.sink_client(&stored).await?.admin();
                self.check_still_stopped(name, &started).await?;
                alter_group(admin, name, offsets).await
            }
            None => Err(HerderError::BadRequest(format!("unknown connector class {class:?}"))),
        }
    }

    /// Waits until a connector with target STOPPED has fully stopped, and returns its
    /// configuration.
    pub(super) async fn stopped_config(
        &self,
        name: &str,
        started: &Started,
    ) -> Result<Arc<Config>, HerderError> {
        let entry = self.entry(name)?;
        if entry.target != TargetState::Stopped {
            return Err(not_stopped(name));
        }
        started.read_statuses().await?;
        let stopped = tokio::time::timeout(STOP_TIMEOUT, self.wait_until_stopped(name, started));
        stopped.await.map_err(|_| not_stopped(name))??;
        Ok(entry.config)
    }

    /// Also checks the group assignment, since statuses do not show tasks starting on another
    /// worker.
    async fn wait_until_stopped(&self, name: &str, started: &Started) -> Result<(), HerderError> {
        let mut changes = self.changes();
        let mut roles = started.role.subscribe();
        let is_stopped = || {
            let machine = started.machine.lock();
            let awaits_commit = self.settings.tasks.exactly_once && awaits_commit(&machine, name);
            machine.is_stopped(name) && !awaits_commit
        };
        loop {
            let role = roles.borrow_and_update().clone();
            if matches!(role.leader, Leader::At(_)) {
                return Err(rebalancing());
            }
            if role.has_no_remote_tasks(name) && is_stopped() {
                return Ok(());
            }
            let changed = tokio::select! {
                changed = changes.changed() => changed,
                changed = roles.changed() => changed,
            };
            changed.map_err(|_| HerderError::Closed)?;
        }
    }

    /// The final check before writing offsets. Another leader may have resumed the connector
    /// meanwhile.
    pub(super) async fn check_still_stopped(
        &self,
        name: &str,
        started: &Started,
    ) -> Result<(), HerderError> {
        started.catch_up_as_leader().await?;
        if self.target(name)? == TargetState::Stopped { Ok(()) } else { Err(not_stopped(name)) }
    }
}

/// Returns whether the zero-task commit is pending. The last tasks are fenced only after it.
fn awaits_commit(machine: &Machine, name: &str) -> bool {
    let applied = machine.config().get(name).and_then(|entry| entry.applied.as_ref());
    machine.is_replayed() && applied.is_some_and(|applied| !applied.tasks.is_empty())
}

fn not_stopped(name: &str) -> HerderError {
    HerderError::BadRequest(format!(
        "Connectors must be in the STOPPED state before their offsets can be modified. This can be done for \
         the specified connector by issuing a 'PUT' request to the '/connectors/{name}/stop' endpoint"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(partition: &str, offset: Option<&str>) -> Option<(TopicPartition, Option<i64>)> {
        let map = |text: &str| serde_json::from_str::<OffsetMap>(text).unwrap();
        sink_offset(&ConnectorOffset { partition: map(partition), offset: offset.map(map) }).ok()
    }

    #[test]
    fn sink_offset_parsing_matches_kafka() {
        let partition = r#"{"kafka_topic":"t","kafka_partition":1}"#;
        let expected = TopicPartition::new("t", 1);
        assert_eq!(
            parse(partition, Some(r#"{"kafka_offset":5}"#)),
            Some((expected.clone(), Some(5)))
        );
        assert_eq!(
            parse(partition, Some(r#"{"kafka_offset":"5"}"#)),
            Some((expected.clone(), Some(5)))
        );
        assert_eq!(parse(partition, None), Some((expected, None)));
        assert_eq!(parse(partition, Some(r#"{"offset":5}"#)), None);
        assert_eq!(parse(partition, Some(r#"{"kafka_offset":-1}"#)), None);
        assert_eq!(parse(r#"{"kafka_topic":"t"}"#, None), None);
        assert_eq!(parse(r#"{"kafka_partition":1}"#, None), None);
    }
}
