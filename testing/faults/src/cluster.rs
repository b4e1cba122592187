//! The cluster under test: brokers, network and metadata lookups.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use serde_json::Value;

use crate::broker::Broker;
use crate::command::{self, Subject};
use crate::copies::{COPIES, COPIES_PARTITIONS, LATEST};
use crate::disk::DiskKind;
use crate::network::{KAFKA_PORT, Network, broker_address};
use crate::query::Query;
use crate::tool;

/// Long, because the machine may be busy with other things.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The topic of the load.
pub(crate) const TOPIC: &str = "load";
pub(crate) const PARTITIONS: i32 = 6;
/// Rolls a segment every second and compacts it immediately.
const ALWAYS_COMPACTED: &[&str] =
    &["cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0.01"];
/// The consumers' group.
pub(crate) const GROUP: &str = "readers";

#[derive(Debug)]
pub(crate) struct Cluster {
    // Dropped first so that brokers exit before their network is removed.
    pub(crate) brokers: Vec<Broker>,
    pub(crate) network: Network,
}

impl Cluster {
    /// Creates the network and disks without starting brokers.
    pub(crate) fn new(
        subject: &Subject,
        brokers: usize,
        disk: DiskKind,
        dir: &Path,
    ) -> Result<Self> {
        let network = Network::new(brokers)?;
        let brokers = (0..brokers)
            .map(|id| Broker::new(id, subject.clone(), disk, dir))
            .collect::<Result<_>>()?;
        Ok(Self { brokers, network })
    }

    pub(crate) fn size(&self) -> usize {
        self.brokers.len()
    }

    pub(crate) fn start(&mut self, id: usize) -> Result<()> {
        let count = self.size();
        self.brokers[id].start(count, &self.network)
    }

    /// Terminates the broker and fails unless it shuts down cleanly.
    pub(crate) fn terminate(&mut self, id: usize) -> Result<Duration> {
        self.brokers[id].terminate()
    }

    /// Starts stopped brokers. Returns the last output of those that exited unexpectedly.
    pub(crate) fn start_missing(&mut self) -> Result<Vec<String>> {
        let mut output = Vec::new();
        for id in 0..self.size() {
            output.extend(self.brokers[id].unexpected_exit()?);
            if !self.brokers[id].is_running()? {
                self.start(id)?;
            }
        }
        Ok(output)
    }

    /// Waits for all brokers to join, and creates the workload topic.
    pub(crate) fn wait_until_ready(&mut self) -> Result<()> {
        let replicas = command::replication_factor(self.size());
        let topics = [
            (TOPIC, PARTITIONS, &[][..]),
            (COPIES, COPIES_PARTITIONS, &[][..]),
            (LATEST, 1, ALWAYS_COMPACTED),
        ];
        for (name, partitions, configs) in topics {
            let configs = configs.iter().map(|config| (*config).to_owned()).collect();
            let create = Query::Create { name: name.into(), partitions, replicas, configs };
            self.wait("the topics to be made", |cluster| cluster.query(&create).map(drop))?;
        }
        self.wait_until_in_sync()
    }

    /// Waits until all brokers are live and all replicas are in sync.
    pub(crate) fn wait_until_in_sync(&mut self) -> Result<()> {
        let replicas = usize::try_from(command::replication_factor(self.size()))?;
        self.wait("all replicas to be in sync", |cluster| {
            let topic = cluster.query(&Query::Topic { name: TOPIC.into() })?;
            let whole = topic["isr"].as_array().is_some_and(|partitions| {
                partitions.iter().all(|isr| isr.as_array().is_some_and(|isr| isr.len() == replicas))
            });
            let there = topic["brokers"].as_array().map_or(0, Vec::len);
            if !whole || there != cluster.size() {
                bail!("it is {topic}");
            }
            Ok(())
        })
    }

    /// Retries `attempt` until it succeeds. Fails on a timeout, or if a broker exits.
    pub(crate) fn wait(
        &mut self,
        description: &str,
        attempt: impl Fn(&Self) -> Result<()>,
    ) -> Result<()> {
        let end = Instant::now() + RESPONSE_TIMEOUT;
        loop {
            for broker in &mut self.brokers {
                if let Some(output) = broker.unexpected_exit()? {
                    bail!("waiting for {description}: {output}");
                }
            }
            match attempt(self) {
                Ok(()) => return Ok(()),
                Err(error) if Instant::now() > end => {
                    return Err(
                        error.context(format!("waited {RESPONSE_TIMEOUT:?} for {description}"))
                    );
                }
                Err(_) => std::thread::sleep(POLL_INTERVAL),
            }
        }
    }

    /// Returns the first successful response from any broker.
    fn query(&self, query: &Query) -> Result<Value> {
        let mut last = None;
        for id in 0..self.size() {
            let mut command = self.network.in_clients();
            command.arg(std::env::current_exe()?).arg("query");
            command.arg(format!("{}:{KAFKA_PORT}", broker_address(id)));
            command.args(query.arguments());
            match tool::run_command(&mut command, "") {
                Ok(text) => return Ok(serde_json::from_str(&text)?),
                Err(error) => last = Some(error),
            }
        }
        Err(last.context("a cluster of no brokers")?)
    }

    /// Retries until the response identifies a broker.
    fn find_broker(
        &mut self,
        description: &str,
        query: &Query,
        field: &dyn Fn(&Value) -> Option<u64>,
    ) -> Result<usize> {
        let end = Instant::now() + RESPONSE_TIMEOUT;
        loop {
            let response = self.query(query);
            let id = response.as_ref().ok().and_then(field).and_then(|id| usize::try_from(id).ok());
            if let Some(id) = id.filter(|&id| id < self.size()) {
                return Ok(id);
            }
            if Instant::now() > end {
                bail!("no broker is {description} after {RESPONSE_TIMEOUT:?}: {response:?}");
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Returns the leader of a workload partition.
    pub(crate) fn leader(&mut self, partition: usize) -> Result<usize> {
        self.leader_of(TOPIC, partition)
    }

    pub(crate) fn leader_of(&mut self, topic: &str, partition: usize) -> Result<usize> {
        let query = Query::Topic { name: topic.into() };
        self.find_broker("the leader", &query, &move |topic| topic["leaders"][partition].as_u64())
    }

    pub(crate) fn coordinator(&mut self, group: &str) -> Result<usize> {
        let query = Query::Coordinator { group: group.into() };
        self.find_broker("the group's coordinator", &query, &Value::as_u64)
    }

    pub(crate) fn transaction_coordinator(&mut self, transactional_id: &str) -> Result<usize> {
        let query = Query::TransactionCoordinator { id: transactional_id.into() };
        self.find_broker("the transaction coordinator", &query, &Value::as_u64)
    }

    /// Returns the leader of the metadata quorum.
    pub(crate) fn controller(&mut self) -> Result<usize> {
        if self.size() == 1 {
            return Ok(0);
        }
        self.find_broker("the active controller", &Query::Controller, &Value::as_u64)
    }

    /// Finalizes features (`NAME=LEVEL`).
    pub(crate) fn finalize(&mut self, features: &[&str]) -> Result<()> {
        let features = features.iter().map(|feature| (*feature).to_owned()).collect();
        let finalize = Query::Finalize { features };
        self.wait("features to be finalized", |cluster| cluster.query(&finalize).map(drop))
    }

    /// Returns the value of `bootstrap.servers`.
    pub(crate) fn bootstrap(&self) -> String {
        let addresses: Vec<String> =
            (0..self.size()).map(|id| format!("{}:{KAFKA_PORT}", broker_address(id))).collect();
        addresses.join(",")
    }
}
