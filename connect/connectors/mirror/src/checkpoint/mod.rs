//! `MirrorCheckpointConnector`: translates the offsets of the source's consumer groups to offsets
//! in the worker's cluster.
//!
//! `round` reads the offsets, `translation` translates them, and `task` passes the checkpoints to
//! the worker. A single task handles all groups.

mod foreign_records;
mod group;
pub(crate) mod requests;
mod round;
mod task;
#[cfg(test)]
mod tests;
mod translation;

use std::time::Duration;

use connect_api::config::{Config, ConfigDef, ConfigProblem};
use connect_api::{ConnectError, Connector, ConnectorContext, SourceConnector, SourceTask};

use crate::cluster::Cluster;
use crate::filter::Filter;
use crate::flow::Flow;
use crate::internal_topics::create_internal_blocking;
use crate::keys::clients::{FILE_KEYS, SOURCE, TARGET};
use crate::keys::{self, mirror};

struct Settings {
    flow: Flow,
    source: Cluster,
    target: Cluster,
    topics: Filter,
    groups: Filter,
    replication_factor: i16,
    emits_checkpoints: bool,
    commits_offsets: bool,
    /// The delay between two rounds, or `None` if the connector has nothing to do.
    interval: Option<Duration>,
    groups_interval: Option<Duration>,
}

impl Settings {
    fn new(config: &Config) -> Result<Settings, ConfigProblem> {
        let parsed = &keys::parse(&mirror::checkpoint(), config)?;
        let emit = keys::interval(parsed, "emit.checkpoints");
        let commit = keys::interval(parsed, "sync.group.offsets");
        let requirement = "name the worker's own cluster, where the connector looks for the copies of topics and commits offsets";
        Ok(Settings {
            flow: Flow::new(parsed),
            source: Cluster::new(config, SOURCE, "name the cluster that has the groups")?,
            target: Cluster::new(config, TARGET, requirement)?,
            topics: Filter::new(parsed, "topics")?,
            groups: Filter::new(parsed, "groups")?,
            replication_factor: keys::replication_factor(
                parsed,
                "checkpoints.topic.replication.factor",
            ),
            emits_checkpoints: emit.is_some(),
            commits_offsets: commit.is_some(),
            interval: if parsed.is_true(mirror::ENABLED) {
                emit.into_iter().chain(commit).min()
            } else {
                None
            },
            groups_interval: keys::interval(parsed, "refresh.groups"),
        })
    }
}

pub(crate) struct CheckpointConnector;

impl Connector for CheckpointConnector {
    fn config_def(&self) -> ConfigDef {
        mirror::checkpoint()
    }

    fn validate(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(Settings::new(config))
    }

    fn validate_live(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(Settings::new(config).and_then(|settings| {
            settings.source.check_connection().and_then(|()| settings.target.check_connection())
        }))
    }

    fn file_keys(&self) -> &'static [&'static str] {
        FILE_KEYS
    }

    fn start(&mut self, context: ConnectorContext, config: &Config) -> Result<(), ConnectError> {
        let Settings {
            flow,
            target,
            replication_factor,
            emits_checkpoints: true,
            interval: Some(_),
            ..
        } = Settings::new(config)?
        else {
            return Ok(());
        };
        Ok(create_internal_blocking(
            &target.client(&context)?,
            &flow.checkpoints_topic(),
            replication_factor,
        )?)
    }

    fn is_unbounded(&self, _config: &Config) -> bool {
        true
    }

    fn task_configs(&self, config: &Config, _: u32) -> Result<Vec<Config>, ConnectError> {
        Ok(Vec::from_iter(Settings::new(config)?.interval.map(|_| config.clone())))
    }

    fn task_class(&self) -> &'static str {
        "org.apache.kafka.connect.mirror.MirrorCheckpointTask"
    }
}

impl SourceConnector for CheckpointConnector {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(task::CheckpointTask::default())
    }
}
