//! Cost of restoring a table from its changelog. Both systems read the same topic.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use bytes::Bytes;
use client::ProducerRecord;
use fastrand::Rng;

use super::digest::{Compare, Digester};
use super::job::{Guarantee, Job, System};
use super::report::{Cost, Report};
use super::stage::Stage;
use super::topics::Topics;
use super::worker::{Sample, Status, Worker};

/// Key and value together.
pub(super) const ROW_BYTES: u64 = 1_000;
const KEY_BYTES: usize = 16;
/// Size of the random text that values are sliced from, large enough to avoid repeats within a
/// store block.
const TEXT_BYTES: usize = 8 << 20;
/// Number of rows verified after restoration.
pub(super) const LOOKUPS: u64 = 1_000;
const TIMEOUT: Duration = Duration::from_secs(600);
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(50);
/// Avoids log cleaning, which would use a core and remove nothing.
const CHANGELOG: [(&str, &str); 2] =
    [("cleanup.policy", "compact"), ("min.compaction.lag.ms", "86400000")];

/// Returns a row's key and value. Keys are unique and unordered.
fn row(text: &Bytes, number: u64) -> (Bytes, Bytes) {
    let mixed = number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let length = ROW_BYTES as usize - KEY_BYTES;
    let start = (mixed >> 32) as usize % (text.len() - length);
    (format!("{mixed:0KEY_BYTES$x}").into(), text.slice(start..start + length))
}

pub(super) fn measure(stage: &mut Stage<'_>, report: &mut Report) -> Result<()> {
    let rows = (stage.options.restore_bytes() / ROW_BYTES).max(LOOKUPS);
    let mut rng = Rng::with_seed(rows);
    let text: Bytes = (0..TEXT_BYTES).map(|_| rng.alphanumeric() as u8).collect();
    let mut job = stage.job("lookup", Guarantee::AtLeastOnce, "")?;
    job.input.clone_from(&job.id);
    let [changelog, table, keys] =
        ["rows-changelog", "rows", "keys"].map(|t| format!("{}-{t}", job.id));
    stage.topics.create(&changelog, &CHANGELOG)?;
    stage.topics.create(&table, &[])?;
    stage.topics.create(&keys, &[])?;
    let all = (0..rows).map(|number| row(&text, number));
    stage.topics.fill(all.map(|(k, v)| ProducerRecord::new(&changelog, v).with_key(k)))?;

    // Kafka Streams is first, because it writes nothing to the changelog.
    for system in stage.options.among(&[System::Kafka, System::Rust]) {
        job.output = format!("{}-{system:?}", job.id);
        stage.topics.create(&job.output, &[])?;
        let some: Vec<_> = (1..=LOOKUPS).map(|n| row(&text, n * rows / LOOKUPS - 1)).collect();
        let cost = stage.run(system, &job, |topics, worker, before| {
            let cost = restored(worker, before, (rows * ROW_BYTES) as f64)?;
            look_up(topics, &job, &keys, &some)?;
            Ok(cost)
        })?;
        eprintln!("  restoration, {}: {cost}", system.name());
        report.restoration.entry(system).or_default().push(cost);
    }
    stage.topics.delete_all_of(&job.id)
}

fn restored(worker: &Worker, before: Sample, bytes: f64) -> Result<Cost> {
    worker.until(before, (TIMEOUT, POLL), Status::is_running)?;
    Ok(Cost::between(before, worker.sample()?, bytes, worker.memory("VmHWM")?))
}

/// Fails unless the worker has these rows.
fn look_up(topics: &Topics, job: &Job, keys: &str, rows: &[(Bytes, Bytes)]) -> Result<()> {
    topics.fill(
        rows.iter().map(|(key, _)| ProducerRecord::new(keys.to_owned(), "?").with_key(key.clone())),
    )?;
    let mut expected = Digester::new(Compare::LastOfKey);
    rows.iter().for_each(|(key, value)| expected.add(Some(key), Some(value)));
    let (expected, began) = (expected.finish(), Instant::now());
    loop {
        let found = topics.digest(&job.output, Compare::LastOfKey)?;
        if found == expected {
            return Ok(());
        }
        let is_early = found.results < expected.results && began.elapsed() < LOOKUP_TIMEOUT;
        ensure!(
            is_early,
            "the {} rows that it finds are not the {LOOKUPS} expected",
            found.results
        );
        std::thread::sleep(POLL);
    }
}
