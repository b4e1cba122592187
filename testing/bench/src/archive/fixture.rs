//! The store, the producer and the commands that the archive's workloads share.

use anyhow::{Result, ensure};
use e2e::s3::{self, S3};

use crate::broker::client::{Client, Session};
use crate::harness::{Broker, Cluster, Environment, Plan};

pub(super) const PARTITIONS: i32 = 6;
const RECORD_BYTES: u32 = 1024;
/// The producer settings of the broker workloads.
const PRODUCER: [&str; 5] =
    ["acks=all", "batch.size=65536", "linger.ms=5", "retry.backoff.ms=10", "bench.producers=1"];

pub(super) struct Fixture {
    pub(super) environment: Environment,
    pub(super) store: S3,
    client: Client,
}

impl Fixture {
    pub(super) fn start(environment: &Environment) -> Result<Self> {
        Ok(Self {
            store: S3::start_in(&environment.directory("store")?)?,
            client: Client::start(environment)?,
            environment: environment.clone(),
        })
    }

    /// Starts a cluster, with an archive if there is a `prefix` for it.
    pub(super) fn cluster(&self, mut plan: Plan, prefix: Option<&str>) -> Result<Cluster> {
        if let Some(prefix) = prefix {
            plan = self.with_store(plan, "archive", prefix);
        }
        Cluster::start(&self.environment, Broker::Vltava, &plan)
    }

    /// Sets the configs that begin with `key` to the location `prefix` in the store.
    pub(super) fn with_store(&self, plan: Plan, key: &str, prefix: &str) -> Plan {
        plan.set(&format!("{key}.url"), format!("s3://{}/{prefix}", s3::BUCKET))
            .set(&format!("{key}.endpoint"), self.store.url())
            .set(&format!("{key}.access.key.id"), s3::ACCESS_KEY)
            .set(&format!("{key}.secret.key"), s3::SECRET_KEY)
    }

    /// Connects the Java client. A `rate` of 0 records per second is unlimited.
    pub(super) fn session(
        &self,
        cluster: &Cluster,
        topic: &str,
        records: u64,
        rate: u32,
    ) -> Result<Session> {
        let mut properties = vec![
            format!("bootstrap.servers={}", cluster.bootstrap),
            format!("bench.topic={topic}"),
            format!("bench.records={records}"),
            format!("bench.record.bytes={RECORD_BYTES}"),
            format!("bench.rate={rate}"),
        ];
        properties.extend(PRODUCER.map(str::to_owned));
        self.client.open(&properties)
    }

    /// Runs `vltava` with the words of `line` and returns its output.
    pub(super) fn run(&self, cluster: &Cluster, line: &str) -> Result<String> {
        let flag = if line.starts_with("kafka-") { "--bootstrap-server" } else { "--bootstrap" };
        let mut command = self.environment.vltava()?;
        let output = command.args(line.split(' ')).args([flag, &cluster.bootstrap]).output()?;
        ensure!(output.status.success(), "`vltava {line}` failed: {output:?}");
        Ok(String::from_utf8(output.stdout)?)
    }

    /// Waits until the archive has every record.
    pub(super) fn upload(&self, cluster: &Cluster) -> Result<()> {
        self.run(cluster, "backup create uploaded")?;
        self.run(cluster, "backup delete uploaded").map(drop)
    }
}
