//! The cluster under test: brokers, network and metadata lookups.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use serde_json::Value;

use crate::ask::Question;
use crate::broker::Broker;
use crate::command::{self, Subject};
use crate::copies::{COPIES, COPIES_PARTITIONS, LATEST};
use crate::disk::Kind;
use crate::network::{KAFKA_PORT, Network, broker_address};
use crate::tool;

/// Long, because the machine may be busy with other things.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);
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
        disk: Kind,
        folder: &Path,
    ) -> Result<Self> {
        let network = Network::new(brokers)?;
        let brokers = (0..brokers)
            .map(|id| Broker::new(id, subject.clone(), disk, folder))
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
        let mut said = Vec::new();
        for id in 0..self.size() {
            said.extend(self.brokers[id].ended()?);
            if !self.brokers[id].runs()? {
                self.start(id)?;
            }
        }
        Ok(said)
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
            let create = Question::Create { name: name.into(), partitions, replicas, configs };
            self.wait("the topics to be made", |cluster| cluster.ask(&create).map(drop))?;
        }
        self.wait_until_whole()
    }

    /// Waits until all brokers are live and all replicas are in sync.
    pub(crate) fn wait_until_whole(&mut self) -> Result<()> {
        let replicas = usize::try_from(command::replication_factor(self.size()))?;
        self.wait("all replicas to be in sync", |cluster| {
            let topic = cluster.ask(&Question::Topic { name: TOPIC.into() })?;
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

    fn wait(&mut self, what: &str, ask: impl Fn(&Self) -> Result<()>) -> Result<()> {
        let end = Instant::now() + ANSWER_TIMEOUT;
        loop {
            for broker in &mut self.brokers {
                if let Some(said) = broker.ended()? {
                    bail!("waiting for {what}: {said}");
                }
            }
            match ask(self) {
                Ok(()) => return Ok(()),
                Err(error) if Instant::now() > end => {
                    return Err(error.context(format!("waited {ANSWER_TIMEOUT:?} for {what}")));
                }
                Err(_) => std::thread::sleep(POLL_INTERVAL),
            }
        }
    }

    /// Returns the first successful response from any broker.
    fn ask(&self, question: &Question) -> Result<Value> {
        let mut last = None;
        for id in 0..self.size() {
            let mut command = self.network.in_clients();
            command.arg(std::env::current_exe()?).arg("ask");
            command.arg(format!("{}:{KAFKA_PORT}", broker_address(id)));
            command.args(question.arguments());
            match tool::run_command(&mut command, "") {
                Ok(text) => return Ok(serde_json::from_str(&text)?),
                Err(error) => last = Some(error),
            }
        }
        Err(last.context("a cluster of no brokers")?)
    }

    /// Retries until the response identifies a broker.
    fn who(
        &mut self,
        what: &str,
        question: &Question,
        field: &dyn Fn(&Value) -> Option<u64>,
    ) -> Result<usize> {
        let end = Instant::now() + ANSWER_TIMEOUT;
        loop {
            let answer = self.ask(question);
            let id = answer.as_ref().ok().and_then(field).and_then(|id| usize::try_from(id).ok());
            if let Some(id) = id.filter(|&id| id < self.size()) {
                return Ok(id);
            }
            if Instant::now() > end {
                bail!("no broker is {what} after {ANSWER_TIMEOUT:?}: {answer:?}");
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Returns the leader of a workload partition.
    pub(crate) fn leader(&mut self, partition: usize) -> Result<usize> {
        self.leader_of(TOPIC, partition)
    }

    pub(crate) fn leader_of(&mut self, topic: &str, partition: usize) -> Result<usize> {
        let question = Question::Topic { name: topic.into() };
        self.who("the leader", &question, &move |topic| topic["leaders"][partition].as_u64())
    }

    pub(crate) fn coordinator(&mut self, group: &str) -> Result<usize> {
        let question = Question::Coordinator { group: group.into() };
        self.who("the group's coordinator", &question, &Value::as_u64)
    }

    pub(crate) fn transaction_coordinator(&mut self, transactional_id: &str) -> Result<usize> {
        let question = Question::TransactionCoordinator { id: transactional_id.into() };
        self.who("the transaction coordinator", &question, &Value::as_u64)
    }

    /// Returns the leader of the metadata quorum.
    pub(crate) fn controller(&mut self) -> Result<usize> {
        if self.size() == 1 {
            return Ok(0);
        }
        self.who("the active controller", &Question::Controller, &Value::as_u64)
    }

    /// Finalizes features (`NAME=LEVEL`).
    pub(crate) fn finalize(&mut self, features: &[&str]) -> Result<()> {
        let features = features.iter().map(|feature| (*feature).to_owned()).collect();
        let finalize = Question::Finalize { features };
        self.wait("features to be finalized", |cluster| cluster.ask(&finalize).map(drop))
    }

    /// Returns the value of `bootstrap.servers`.
    pub(crate) fn bootstrap(&self) -> String {
        let addresses: Vec<String> =
            (0..self.size()).map(|id| format!("{}:{KAFKA_PORT}", broker_address(id))).collect();
        addresses.join(",")
    }
}
