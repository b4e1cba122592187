//! `MirrorSourceConnector` and `ReplicatorSourceConnector`: replicate topics from another cluster
//! to the worker's cluster.
//!
//! ```text
//! connector: monitor ─▶ discovery: selector ▶ target_topics ▶ config_sync ▶ acls ──assignment──▶ task configurations
//! task:      running ─▶ connection ▶ position ▶ consumer ─▶ copying ▶ partition ─▶ poll
//! ```

pub(crate) mod acls;
mod assignment;
pub(crate) mod config_sync;
pub(crate) mod configs;
pub(crate) mod connection;
mod copying;
pub(crate) mod discovery;
mod group;
mod monitor;
mod partition;
mod position;
mod reading;
mod retention;
mod running;
mod selector;
mod settings;
pub(crate) mod target_topics;
mod task;
#[cfg(test)]
mod tests;

use client::Isolation;
use connect_api::config::{Config, ConfigDef, ConfigProblem};
use connect_api::{
    ConnectError, Connector, ConnectorContext, ExactlyOnceSupport, OffsetMap, SourceConnector,
    SourceTask,
};

use crate::keys::{self, clients::FILE_KEYS};
use monitor::Monitor;
use settings::Settings;

/// The product whose configuration keys a connector accepts.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Dialect {
    MirrorMaker,
    Replicator,
}

/// Creates the target topics, and distributes the source partitions among its tasks.
#[derive(Debug)]
pub(crate) struct ReplicationConnector {
    dialect: Dialect,
    monitor: Option<Monitor>,
}

impl ReplicationConnector {
    pub(crate) fn new(dialect: Dialect) -> ReplicationConnector {
        ReplicationConnector { dialect, monitor: None }
    }
}

impl Connector for ReplicationConnector {
    fn config_def(&self) -> ConfigDef {
        match self.dialect {
            Dialect::MirrorMaker => keys::mirror::source(),
            Dialect::Replicator => keys::replicator::def(),
        }
    }

    fn validate(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(Settings::new(self.dialect, config))
    }

    fn validate_live(&self, config: &Config) -> Vec<(String, String)> {
        let check = |settings: Settings| {
            settings.source.check_connection().and_then(|()| settings.target.check_connection())
        };
        ConfigProblem::list(Settings::new(self.dialect, config).and_then(check))
    }

    fn file_keys(&self) -> &'static [&'static str] {
        FILE_KEYS
    }

    fn start(&mut self, context: ConnectorContext, config: &Config) -> Result<(), ConnectError> {
        let settings = Settings::new(self.dialect, config)?;
        self.monitor =
            settings.is_enabled.then(|| Monitor::start(settings, context)).transpose()?;
        Ok(())
    }

    fn is_unbounded(&self, _config: &Config) -> bool {
        true
    }

    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        let plan = self.monitor.as_ref().map(Monitor::plan);
        Ok(plan.map_or_default(|plan| plan.task_configs(config, max_tasks)))
    }

    fn task_class(&self) -> &'static str {
        match self.dialect {
            Dialect::MirrorMaker => "org.apache.kafka.connect.mirror.MirrorSourceTask",
            Dialect::Replicator => "io.confluent.connect.replicator.ReplicatorSourceTask",
        }
    }

    fn stop(&mut self) {
        self.monitor = None;
    }
}

impl SourceConnector for ReplicationConnector {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(task::ReplicationTask::new(self.dialect))
    }

    fn exactly_once_support(&self, config: &Config) -> ExactlyOnceSupport {
        let unsupported = |reason: &str| ExactlyOnceSupport::Unsupported(reason.to_owned());
        match Settings::new(self.dialect, config) {
            Ok(settings) if settings.group.overrides_start_offsets => unsupported(
                "with offset.start=consumer the offsets are not part of the transaction",
            ),
            Ok(Settings { consumer, .. })
                if consumer.client_config.isolation == Isolation::ReadUncommitted =>
            {
                unsupported(
                    "with isolation.level=read_uncommitted the records of aborted transactions are copied",
                )
            }
            Ok(Settings { consumer, .. }) if consumer.starts_at_end => unsupported(
                "with auto.offset.reset=latest a task that restarts before its first commit skips records",
            ),
            Ok(_) => ExactlyOnceSupport::Supported,
            Err(_) => ExactlyOnceSupport::Unknown,
        }
    }

    fn alter_offsets(
        &self,
        config: &Config,
        offsets: &[(OffsetMap, Option<OffsetMap>)],
    ) -> Result<(), ConnectError> {
        let naming = Settings::new(self.dialect, config)?.naming;
        let mut provided =
            offsets.iter().filter_map(|(partition, offset)| Some((partition, offset.as_ref()?)));
        provided.try_for_each(|(partition, offset)| {
            position::validate_offset(&naming, partition, offset)
        })
    }
}
