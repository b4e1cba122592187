//! Rounds in which a new share group accepts the backlog of one partition.

use std::cell::Cell;
use std::process::Command;

use anyhow::Result;

use super::client::Client;
use super::contender;
use crate::harness::{Broker, Cluster, Contender, Environment, Meter, Plan, Round, Wire};

const RECORD_BYTES: u32 = 1024;

/// A topic that is written once and consumed in every round.
#[derive(Debug, Clone, Copy)]
struct Backlog {
    topic: &'static str,
    records: u64,
    /// Properties of the Java producer and consumers.
    properties: &'static [&'static str],
}

const JOBS: Backlog =
    Backlog { topic: "jobs", records: 500_000, properties: &["batch.size=65536"] };
/// Needs a request per record, which makes the JVM optimise Kafka's request path.
const PRIMER: Backlog = Backlog {
    topic: "primer",
    records: 15_000,
    properties: &["batch.size=1200", "max.poll.records=1", "fetch.max.bytes=1200"],
};
/// With several such consumers of one partition, requests to Kafka can time out.
const PRIMER_CONSUMERS: u32 = 1;

/// The client, and a Kafka broker that stays warm from one workload to the next.
pub(super) struct Fixture {
    environment: Environment,
    client: Client,
    kafka: Cluster,
    is_primed: Cell<bool>,
    rounds: Cell<u32>,
}

impl Fixture {
    pub(super) fn start(environment: &Environment) -> Result<Self> {
        Ok(Self {
            client: Client::start(environment)?,
            kafka: Cluster::start(environment, Broker::Kafka, &plan())?,
            environment: environment.clone(),
            is_primed: Cell::default(),
            rounds: Cell::default(),
        })
    }

    /// Returns contenders that serve the same backlog.
    pub(super) fn compare(&self, consumers: u32) -> Result<Vec<Contender<'_>>> {
        let options = &self.environment.options;
        if !options.without_peers && !self.is_primed.replace(true) {
            eprintln!("  sending small requests to Kafka to trigger its JIT compiler");
            self.fill(&self.kafka, PRIMER)?;
            self.round(&self.kafka, PRIMER, PRIMER_CONSUMERS)?;
            self.fill(&self.kafka, JOBS)?;
        }
        let start = |broker| anyhow::Ok(contender(broker, self.rounds(broker, JOBS, consumers)?));
        let mut contenders = vec![start(Broker::Vltava)?];
        if !options.without_flush_off {
            contenders.push(start(Broker::VltavaFlushOff)?);
        }
        contenders.push(contender(Broker::Kafka, move || self.round(&self.kafka, JOBS, consumers)));
        Ok(contenders)
    }

    /// Returns contenders that run Vltava with backlogs of different numbers of records.
    pub(super) fn scale(&self, small: u64, large: u64) -> Result<Vec<Contender<'_>>> {
        let rounds = |records| self.rounds(Broker::Vltava, Backlog { records, ..JOBS }, 1);
        Ok(vec![
            Contender::subject("Large", rounds(large)?),
            Contender::baseline("Small", rounds(small)?),
        ])
    }

    /// Starts a broker that lives as long as the returned function.
    fn rounds(
        &self,
        broker: Broker,
        backlog: Backlog,
        consumers: u32,
    ) -> Result<impl FnMut() -> Result<Round>> {
        let cluster = Cluster::start(&self.environment, broker, &plan())?;
        self.fill(&cluster, backlog)?;
        Ok(move || self.round(&cluster, backlog, consumers))
    }

    fn fill(&self, cluster: &Cluster, backlog: Backlog) -> Result<()> {
        Wire::connect(&cluster.bootstrap)?.create_topic(backlog.topic, 1)?;
        let mut properties = self.properties(cluster, backlog);
        properties.push("bench.producers=1".to_owned());
        let mut session = self.client.open(&properties)?;
        session.call("produce")?;
        session.call("close")?;
        // Otherwise the backlog's writeback would compete with a later round.
        let mut sync = Command::new("sync");
        e2e::process::run(sync.arg("--file-system").arg(&cluster.nodes[0].directory), "").map(drop)
    }

    fn round(&self, cluster: &Cluster, backlog: Backlog, consumers: u32) -> Result<Round> {
        let mut properties = self.properties(cluster, backlog);
        properties.extend([
            format!("group.id=round-{}", self.rounds.replace(self.rounds.get() + 1)),
            format!("bench.share.consumers={consumers}"),
        ]);
        let mut session = self.client.open(&properties)?;
        let meter = Meter::start(cluster.pids())?;
        session.call("consume")?;
        let round = meter.finish(self.environment.scaled(backlog.records))?;
        session.call("close")?;
        Ok(round)
    }

    fn properties(&self, cluster: &Cluster, backlog: Backlog) -> Vec<String> {
        let mut properties = vec![
            format!("bootstrap.servers={}", cluster.bootstrap),
            format!("bench.topic={}", backlog.topic),
            format!("bench.records={}", self.environment.scaled(backlog.records)),
            format!("bench.record.bytes={RECORD_BYTES}"),
        ];
        properties.extend(backlog.properties.iter().map(|&property| property.to_owned()));
        properties
    }
}

fn plan() -> Plan {
    Plan::new(1)
        .set("share.coordinator.state.topic.replication.factor", 1)
        .set("share.coordinator.state.topic.min.isr", 1)
        // Members get their partition with the first heartbeat, which saves time between rounds.
        .set("group.share.assignment.interval.ms", 0)
}
