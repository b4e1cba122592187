//! Compares our OpenSearch and S3 sinks with an equivalent plain loop (`bin/plain-loop`).

use std::process::Command;

use anyhow::{Context, Result, ensure};
use e2e::s3::{self, S3 as S3Server};
use e2e::search::{Product, Search};
use e2e::vltava::Server;
use serde_json::{Value, json};

use super::{Row, Stage, add_cpu, add_memory, finish, orders, same_count};
use crate::connect::{JSON_CONVERTER, TIMEOUT};
use crate::figures::Figures;
use crate::server::{cpu_seconds_of, memory_of};

pub(super) const SEARCH: Row = Row {
    name: "OpenSearch sink",
    records: 400_000,
    beside: Some(("plain loop", "loop")),
    text: "A standalone worker writes {records} JSON records of about 130 bytes from one \
        partition to an index without mappings, with keys as ids and offsets as versions. Maven \
        Central has no such connector, so the baseline is a Rust loop \
        (`testing/bench/src/bin/plain-loop`) that sends 2,000 documents at a time and commits \
        nothing. The loop either parses each value, as the worker does, or copies its bytes.",
    measure: search,
};

pub(super) const S3: Row = Row {
    name: "S3 sink",
    records: 2_000_000,
    beside: Some(("plain loop", "loop")),
    text: "A standalone worker writes {records} JSON records of about 130 bytes from one \
        partition to 20 files in SeaweedFS. The baseline is the same loop, with the worker's S3 \
        client and one signed request per file.",
    measure: objects,
};

const TOPIC: &str = "orders";
const FILES: u64 = 20;
/// The loop's modes and their report labels.
const MODES: [(&str, &str); 2] =
    [("parse", "the loop parses JSON"), ("copy", "the loop copies bytes")];

/// A sink and its server. Each writer has a separate destination index or directory.
struct Case<'a> {
    /// Connector config, with the destination `worker`.
    config: Value,
    /// Additional arguments for the loop.
    arguments: Vec<String>,
    /// Fails unless the destination has all records.
    is_complete: &'a dyn Fn(&str) -> Result<()>,
}

fn search(stage: &Stage<'_>, records: u64, figures: &mut Figures) -> Result<()> {
    let search = Search::start(Product::OpenSearch, &stage.folder.join("search"), &[])?;
    for index in MODES.map(|(mode, _)| mode).into_iter().chain(["worker"]) {
        search.request("PUT", &format!("/{index}"), r#"{"mappings":{"dynamic":false}}"#)?;
    }
    let config = json!({
        "connector.class": "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector",
        "connection.url": search.url(),
        "external.resource.usage": "index",
        "topic.to.external.resource.mapping": format!("{TOPIC}:worker"),
    });
    let arguments = vec!["search".to_owned(), search.url()];
    let is_complete = &|index: &str| same_count(index, search.count(index)?, records);
    compare(stage, Case { config, arguments, is_complete }, records, figures)
}

fn objects(stage: &Stage<'_>, records: u64, figures: &mut Figures) -> Result<()> {
    let (server, file_records) = (S3Server::start()?, records / FILES);
    let config = json!({
        "connector.class": "io.confluent.connect.s3.S3SinkConnector",
        "store.url": server.url(),
        "s3.bucket.name": s3::BUCKET,
        "s3.region": s3::REGION,
        "aws.access.key.id": s3::ACCESS_KEY,
        "aws.secret.access.key": s3::SECRET_KEY,
        "storage.class": "io.confluent.connect.s3.storage.S3Storage",
        "format.class": "io.confluent.connect.s3.format.json.JsonFormat",
        "topics.dir": "worker",
        "flush.size": file_records.to_string(),
    });
    let arguments = vec!["s3".to_owned(), server.url(), file_records.to_string()];
    // A file appears only when complete, and is named after its first offset.
    let is_complete = &|folder: &str| {
        let last = format!(
            "{folder}/{TOPIC}/partition%3D0/{TOPIC}%2B0%2B{:010}.json",
            (FILES - 1) * file_records
        );
        same_count(&last, server.request("GET", &last, "")?.lines().count() as u64, file_records)
    };
    compare(stage, Case { config, arguments, is_complete }, FILES * file_records, figures)
}

/// Runs the loop first, which warms up the server.
fn compare(
    stage: &Stage<'_>,
    mut case: Case<'_>,
    records: u64,
    figures: &mut Figures,
) -> Result<()> {
    orders::fill(stage.bootstrap, TOPIC, records)?;
    let mut peak = 0;
    for (mode, name) in MODES {
        let (cpu_seconds, memory) = run_loop(stage, &case, mode, records)?;
        (case.is_complete)(mode)?;
        add_cpu(figures, name, 1, cpu_seconds, records);
        peak = peak.max(memory);
    }
    add_memory(figures, 1, peak);

    case.config["topics"] = TOPIC.into();
    case.config["value.converter"] = JSON_CONVERTER.into();
    case.config["value.converter.schemas.enable"] = "false".into();
    let worker = stage.worker(0)?;
    let cpu_seconds = worker.run(("sink", &case.config), || (case.is_complete)("worker"))?;
    MODES.iter().for_each(|(_, name)| add_cpu(figures, name, 0, cpu_seconds, records));
    finish(worker, figures, 0)
}

/// Returns the loop's CPU seconds and peak memory. The destination is named after `mode`.
fn run_loop(stage: &Stage<'_>, case: &Case<'_>, mode: &str, records: u64) -> Result<(f64, u64)> {
    let mut command = Command::new(std::env::current_exe()?.with_file_name("plain-loop"));
    command.args([stage.bootstrap, TOPIC, &records.to_string(), mode]).args(&case.arguments);
    let process = Server::start(command, &stage.folder.join(format!("{mode}.out")))?;
    let said = e2e::wait::until("the loop", TIMEOUT, || {
        Some(process.log()).filter(|said| said.ends_with('\n')).context("it has said nothing")
    })?;
    ensure!(said == "done\n", "the loop has failed: {said}");
    Ok((cpu_seconds_of(process.pid())?, memory_of(process.pid(), "VmHWM")?))
}
