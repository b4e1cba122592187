//! Cost of processing prefilled topics, from the first record to the last commit.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use super::job::{self, Guarantee, Job, System};
use super::report::{Cost, Report};
use super::rows::Row;
use super::stage::Stage;
use super::topics::{Offsets, POLL, Topics};
use super::worker::{Sample, Worker};

const TIMEOUT: Duration = Duration::from_secs(120);
/// Warm-up times of Kafka Streams, per row and for a new JVM.
pub(super) const WARM_UP: Duration = Duration::from_secs(2);
pub(super) const FIRST_WARM_UP: Duration = Duration::from_secs(15);
/// Infrequent, because status requests cost the worker CPU time.
const STATUS_EVERY: Duration = Duration::from_secs(1);

/// Reports each system's measurements, unless it fails or its output differs from the first
/// system's.
pub(super) fn measure(
    stage: &mut Stage<'_>,
    row: &Row,
    guarantee: Guarantee,
    report: &mut Report,
) -> Result<()> {
    let mut systems = stage.options.among(&[System::Kafka, System::Rust, System::Declared]);
    systems.retain(|system| *system != System::Declared || job::template(row.app).is_some());
    let input = stage.filled(row.input, stage.options.records(row.records))?;
    if systems.contains(&System::Kafka) {
        warm_up(stage, row, guarantee, &input)?;
    }
    let mut first = None;
    for system in systems {
        let job = stage.job(row.app, guarantee, &input)?;
        let cost = stage.run(system, &job, |topics, worker, started| {
            cost(topics, worker, (row, &job), started)
        })?;
        let digest = stage.topics.digest(&job.output, row.compare)?;
        stage.topics.delete_all_of(&job.id)?;
        let (name, results) = (system.name(), digest.results);
        eprintln!("  {}, {}, {name}: {cost}, {results} results", row.name, guarantee.name());
        ensure!(results > 0, "{name} has no results");
        let (other, expected) = *first.get_or_insert((name, digest));
        let count = expected.results;
        ensure!(
            digest == expected,
            "the {results} results of {name} differ from the {count} of {other}"
        );
        report.throughput.entry((row.name, guarantee, system)).or_default().push(cost);
    }
    Ok(())
}

/// Runs the app repeatedly until the warm-up time has elapsed.
fn warm_up(stage: &mut Stage<'_>, row: &Row, guarantee: Guarantee, input: &str) -> Result<()> {
    let whole = if stage.jvm.is_some() { WARM_UP } else { FIRST_WARM_UP };
    let mut left = whole.div_f64(stage.options.shrink as f64);
    while !left.is_zero() {
        let job = stage.job(row.app, guarantee, input)?;
        let used = stage.run(System::Kafka, &job, |topics, worker, started| {
            let begun = worker.begun(started)?;
            finished(topics, worker, (row, &job), begun.at + left)?;
            Ok(begun.at.elapsed())
        })?;
        stage.topics.delete_all_of(&job.id)?;
        left = left.saturating_sub(used);
    }
    Ok(())
}

fn cost(
    topics: &Topics,
    worker: &Worker,
    (row, job): (&Row, &Job),
    started: Sample,
) -> Result<Cost> {
    let begun = worker.begun(started)?;
    let end = finished(topics, worker, (row, job), begun.at + TIMEOUT)?;
    let end = end.with_context(|| format!("its input is not committed after {TIMEOUT:?}"))?;
    worker.status()?;
    let records: i64 = topics.ends(&inputs(row, job))?.values().sum();
    Ok(Cost::between(begun, end, records as f64, worker.memory("VmHWM")?))
}

fn inputs(row: &Row, job: &Job) -> Vec<String> {
    row.reads.iter().map(|topic| format!("{}-{topic}", job.input)).collect()
}

/// Returns a sample taken once all input and repartition offsets are committed, or `None` at
/// `deadline`.
fn finished(
    topics: &Topics,
    worker: &Worker,
    (row, job): (&Row, &Job),
    deadline: Instant,
) -> Result<Option<Sample>> {
    let mut read = topics.of(&job.id)?;
    read.retain(|topic| topic.ends_with("-repartition"));
    read.extend(inputs(row, job));
    let mut asked = Instant::now();
    // End offsets must match across two polls, since transaction markers are not written
    // atomically.
    let mut first_look: Option<(Offsets, Sample)> = None;
    while Instant::now() < deadline {
        let (committed, ends) = (topics.committed(&job.id)?, topics.ends(&read)?);
        match first_look.take() {
            Some((same, sample)) if same == ends => return Ok(Some(sample)),
            _ if is_all_read(&committed, &ends, job.guarantee) => {
                first_look = Some((ends, worker.sample()?));
            }
            _ => {}
        }
        if asked.elapsed() > STATUS_EVERY {
            worker.status()?;
            asked = Instant::now();
        }
        std::thread::sleep(POLL);
    }
    Ok(None)
}

/// Allows for a trailing transaction marker, whose offset need not be committed.
fn is_all_read(committed: &Offsets, ends: &Offsets, guarantee: Guarantee) -> bool {
    ends.iter().all(|(id, end)| {
        let has_marker = guarantee == Guarantee::ExactlyOnce && id.topic.ends_with("-repartition");
        committed.get(id).copied().unwrap_or(0) + i64::from(has_marker) >= *end
    })
}
