//! Compares a standalone Connect worker with Kafka Connect. Both stay running, and each round
//! creates a connector with one task that copies one partition.

mod cdc;
mod database;
mod file;
mod fixture;
mod jdbc;
mod orders;
mod replicator;
mod s3;
mod worker;

use client::Compression;

use self::fixture::Fixture;
use crate::harness::{Bench, Workload};

const JSON_CONVERTER: &str = "org.apache.kafka.connect.json.JsonConverter";
/// The label of the substitutes in `drivers/connect`.
const MINIMAL_CONNECTOR: &str = "Kafka Connect, minimal connector";

pub(crate) fn run(bench: &mut Bench) {
    let mut suite = bench.suite("connect", Fixture::start);
    let workload = |name: &str, title: &str| Workload::new(format!("connect-{name}"), title);
    suite.run(workload("replicator", "Replicator").charted(), |fixture| {
        replicator::contenders(fixture, Compression::None, "none")
    });
    suite.run(workload("replicator-lz4", "Replicator, lz4"), |fixture| {
        replicator::contenders(fixture, Compression::Lz4, "lz4")
    });
    suite.run(workload("jdbc-source", "JDBC source").charted(), jdbc::source);
    suite.run(workload("s3-sink", "S3 sink").charted(), s3::sink);
    suite.run(workload("jdbc-sink", "JDBC sink").charted(), jdbc::sink);
    suite.run(workload("file-source", "File source"), file::source);
    suite.run(workload("file-sink", "File sink"), file::sink);
    suite.run(workload("cdc-snapshot", "PostgreSQL CDC, snapshot"), cdc::snapshot);
    suite.run(workload("cdc-log", "PostgreSQL CDC, log"), cdc::log);
}
