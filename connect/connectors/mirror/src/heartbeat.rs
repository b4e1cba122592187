//! `MirrorHeartbeatConnector`: periodically writes to `heartbeats` in the worker's cluster.

use std::time::Duration;

use connect_api::config::{Config, ConfigDef, ConfigProblem};
use connect_api::{
    ConnectError, Connector, ConnectorContext, SourceConnector, SourceRecord, SourceTask,
    SourceTaskContext,
};
use futures_util::future::BoxFuture;
use tokio::time::{Instant, sleep_until};

use crate::cluster::Cluster;
use crate::flow::{Flow, HEARTBEATS};
use crate::internal_topics::create_internal_blocking;
use crate::keys::clients::{FILE_KEYS, TARGET};
use crate::keys::{self, mirror};
use crate::{POLL_WAIT, formats};

struct Settings {
    flow: Flow,
    target: Cluster,
    /// The delay between heartbeats, or `None` if they are disabled.
    interval: Option<Duration>,
    replication_factor: i16,
}

impl Settings {
    fn new(config: &Config) -> Result<Settings, ConfigProblem> {
        let parsed = keys::parse(&mirror::heartbeat(), config)?;
        let requirement =
            "name the worker's own cluster, where the connector creates the topic of heartbeats";
        Ok(Settings {
            flow: Flow::new(&parsed),
            target: Cluster::new(config, TARGET, requirement)?,
            interval: if parsed.is_true(mirror::ENABLED) {
                keys::interval(&parsed, "emit.heartbeats")
            } else {
                None
            },
            replication_factor: keys::replication_factor(
                &parsed,
                "heartbeats.topic.replication.factor",
            ),
        })
    }
}

pub(crate) struct HeartbeatConnector;

impl Connector for HeartbeatConnector {
    fn config_def(&self) -> ConfigDef {
        mirror::heartbeat()
    }

    fn validate(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(Settings::new(config))
    }

    fn validate_live(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(
            Settings::new(config).and_then(|settings| settings.target.check_connection()),
        )
    }

    fn file_keys(&self) -> &'static [&'static str] {
        FILE_KEYS
    }

    fn start(&mut self, context: ConnectorContext, config: &Config) -> Result<(), ConnectError> {
        let Settings { target, interval: Some(_), replication_factor, .. } = Settings::new(config)?
        else {
            return Ok(());
        };
        Ok(create_internal_blocking(&target.client(&context)?, HEARTBEATS, replication_factor)?)
    }

    fn is_unbounded(&self, _config: &Config) -> bool {
        true
    }

    fn task_configs(&self, config: &Config, _: u32) -> Result<Vec<Config>, ConnectError> {
        Ok(Vec::from_iter(Settings::new(config)?.interval.map(|_| config.clone())))
    }

    fn task_class(&self) -> &'static str {
        "org.apache.kafka.connect.mirror.MirrorHeartbeatTask"
    }
}

impl SourceConnector for HeartbeatConnector {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(HeartbeatTask { schedule: None, next_heartbeat: Instant::now() })
    }
}

struct HeartbeatTask {
    schedule: Option<(Flow, Duration)>,
    next_heartbeat: Instant,
}

impl SourceTask for HeartbeatTask {
    fn start<'a>(
        &'a mut self,
        _: SourceTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async {
            let Settings { flow, interval, .. } = Settings::new(config)?;
            self.schedule = interval.map(|interval| (flow, interval));
            Ok(())
        })
    }

    fn poll(&mut self) -> BoxFuture<'_, Result<Vec<SourceRecord>, ConnectError>> {
        Box::pin(async {
            let deadline = Instant::now() + POLL_WAIT;
            let (flow, interval) = match &self.schedule {
                Some(schedule) if self.next_heartbeat <= deadline => schedule,
                _ => {
                    sleep_until(deadline).await;
                    return Ok(Vec::new());
                }
            };
            sleep_until(self.next_heartbeat).await;
            self.next_heartbeat = Instant::now() + *interval;
            Ok(vec![formats::heartbeat(&flow.source_alias, &flow.target_alias)])
        })
    }
}
