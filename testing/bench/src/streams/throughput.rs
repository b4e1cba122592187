//! Cost of processing prefilled topics, from the first record to the last commit.

use std::cell::OnceCell;
use std::rc::Rc;

use anyhow::Result;

use super::fixture::Fixture;
use super::job::{self, Guarantee, Job};
use super::rows::{Row, Shape};
use super::worker::System;
use crate::digest::{Compare, Digest};
use crate::harness::{Contender, Round};

/// Without transactions, commits do not delay readers, so caches can merge updates for longer.
const CACHING_COMMIT_INTERVAL_MS: u64 = 1_000;

/// Every round of every system must produce the same output.
pub(super) fn contenders<'a>(
    fixture: &'a Fixture,
    row: &'a Row,
    guarantee: Guarantee,
) -> Result<Vec<Contender<'a>>> {
    let input = fixture.input(row.input, fixture.environment.scaled(row.records))?;
    let mut systems = vec![System::Rust, System::Declared, System::Kafka];
    systems.retain(|system| *system != System::Declared || job::template(row.app).is_some());
    let first = Rc::new(OnceCell::new());
    Ok(System::contenders(&systems, move |system| {
        let mut job = fixture.job(row.app, guarantee, &input)?;
        if guarantee == Guarantee::AtLeastOnce && row.shape != Shape::Stateless {
            job.commit_interval_ms = CACHING_COMMIT_INTERVAL_MS;
        }
        let (round, output) = measure(fixture, system, &job, row.reads, row.compare())?;
        output.verify(*first.get_or_init(|| output))?;
        Ok(round)
    }))
}

/// Runs the job to the end of its input, digests the output and deletes it.
pub(super) fn measure(
    fixture: &Fixture,
    system: System,
    job: &Job,
    reads: &[&str],
    compare: Compare,
) -> Result<(Round, Digest)> {
    let topics = &fixture.topics;
    let inputs: Vec<_> = reads.iter().map(|topic| format!("{}-{topic}", job.input)).collect();
    let records = topics.count(&inputs)?;
    let round = fixture.run(system, job, |worker| {
        let meter = worker.meter_after_startup()?;
        worker.wait_for_commit(topics, job, &inputs)?;
        meter.finish(records)
    })?;
    let output = topics.digest(&job.output, compare)?;
    topics.delete(&job.id)?;
    Ok((round, output))
}
