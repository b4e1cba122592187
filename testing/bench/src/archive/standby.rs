//! The promotion of a standby, and its age under load. Both regions use the same store.

use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use jiff::Timestamp;
use serde_json::Value;

use super::fixture::{Fixture, PARTITIONS};
use crate::harness::{Cluster, Contender, Environment, Meter, Plan, Round, Wire};

const TOPIC: &str = "retained";
const RECORDS_PER_GIGABYTE: u64 = 1_000_000;
const INTERVAL_MS: u32 = 5_000;
/// 10 MiB/s.
const RECORDS_PER_SECOND: u32 = 10_240;
/// Makes a round twelve intervals long.
const PACED_RECORDS: u64 = 60 * RECORDS_PER_SECOND as u64;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(250);

/// Two clusters of one broker, of which the first starts as the primary.
pub(super) struct Pair {
    clusters: [Cluster; 2],
    fixture: Fixture,
    records: u64,
}

impl Pair {
    pub(super) fn start(environment: &Environment, gigabytes: u64) -> Result<Self> {
        let fixture = Fixture::start(environment)?;
        let start = |own, peer, id| {
            let plan = Plan::new(1).cluster_id(id).set("archive.interval.ms", INTERVAL_MS);
            fixture.cluster(fixture.with_store(plan, "archive.peer", peer), Some(own))
        };
        let primary = start("east", "west", "MkU3OEVBNTcwNTJENDM2Qg")?;
        let standby = start("west", "east", "N0QxQzlGMkE2QjhFNDA1Mw")?;
        fixture.run(&primary, "standby promote")?;
        Wire::connect(&primary.bootstrap)?.create_topic(TOPIC, PARTITIONS)?;
        let records = environment.scaled(gigabytes * RECORDS_PER_GIGABYTE);
        if records > 0 {
            let mut session = fixture.session(&primary, TOPIC, records, 0)?;
            session.call("produce")?;
            session.call("close")?;
        }
        Ok(Self { clusters: [primary, standby], fixture, records })
    }

    /// Each round switches over, so the clusters take turns.
    pub(super) fn promote(&self) -> Result<Vec<Contender<'_>>> {
        let [mut primary, mut standby] = self.clusters.each_ref();
        Ok(vec![Contender::subject("Vltava", move || {
            let round = self.promotion_round(primary, standby)?;
            (primary, standby) = (standby, primary);
            Ok(round)
        })])
    }

    pub(super) fn age(&self) -> Result<Vec<Contender<'_>>> {
        Ok(vec![Contender::subject("Vltava", || self.age_round())])
    }

    /// Measures from the request until every partition has acknowledged a record.
    fn promotion_round(&self, primary: &Cluster, standby: &Cluster) -> Result<Round> {
        self.catch_up(primary, standby)?;
        self.fixture.run(primary, "standby demote")?;
        let meter = Meter::start(standby.pids())?;
        self.fixture.run(standby, "standby promote")?;
        let partitions = Vec::from_iter(0..PARTITIONS);
        let mut wire = Wire::connect(&standby.bootstrap)?;
        standby.processes[0].until("the first writes", || {
            ensure!(
                wire.produce(TOPIC, &partitions)?.len() == partitions.len(),
                "some have failed"
            );
            Ok(())
        })?;
        let round = meter.finish(self.records)?;
        let mut records = 0;
        for partition in partitions {
            records += u64::try_from(wire.fetch(TOPIC, partition, 0)?.end)?;
        }
        ensure!(records > self.records, "{TOPIC} has only {records} records");
        Ok(round)
    }

    /// Reports the largest age as the round's duration. CPU time and memory are the standby's.
    fn age_round(&self) -> Result<Round> {
        let [primary, standby] = &self.clusters;
        let topic = format!("paced-{}", fastrand::u32(..));
        let records = self.fixture.environment.scaled(PACED_RECORDS);
        Wire::connect(&primary.bootstrap)?.create_topic(&topic, PARTITIONS)?;
        let mut session = self.fixture.session(primary, &topic, records, RECORDS_PER_SECOND)?;
        self.catch_up(primary, standby)?;
        let meter = Meter::start(standby.pids())?;
        let seconds = thread::scope(|scope| -> Result<f64> {
            let producer = scope.spawn(|| session.call("produce"));
            let mut largest = self.age_seconds(standby)?;
            while !producer.is_finished() {
                thread::sleep(SAMPLE_INTERVAL);
                largest = largest.max(self.age_seconds(standby)?);
            }
            producer.join().ok().context("the producer panicked")??;
            Ok(largest)
        })?;
        let round = Round { seconds, ..meter.finish(records)? };
        session.call("close")?;
        Wire::connect(&primary.bootstrap)?.delete_topic(&topic)?;
        Ok(round)
    }

    /// Returns the age of the point that a failover would use.
    fn age_seconds(&self, standby: &Cluster) -> Result<f64> {
        let status = self.json(standby, "standby status")?;
        let time = status["copied"]["complete_point"]["time"].as_str();
        let time: Timestamp = time.context("the standby has no complete point")?.parse()?;
        Ok(Timestamp::now().duration_since(time).as_secs_f64())
    }

    /// Waits until the standby's replicas have every record.
    fn catch_up(&self, primary: &Cluster, standby: &Cluster) -> Result<()> {
        let backup = self.json(primary, "backup create copied")?;
        self.fixture.run(primary, "backup delete copied")?;
        let sequence = backup["point"]["sequence"].as_u64().context("the backup has no point")?;
        e2e::wait::until("the standby to catch up", Duration::from_mins(30), || {
            let status = self.json(standby, "standby status")?;
            ensure!(status["applied_point"]["sequence"].as_u64() >= Some(sequence), "{status}");
            Ok(())
        })
    }

    fn json(&self, cluster: &Cluster, line: &str) -> Result<Value> {
        Ok(serde_json::from_str(&self.fixture.run(cluster, &format!("{line} -o json"))?)?)
    }
}
