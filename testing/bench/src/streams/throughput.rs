//! Cost of processing prefilled topics, from the first record to the last commit.

use std::cell::OnceCell;
use std::rc::Rc;

use anyhow::Result;

use super::fixture::Fixture;
use super::job::{self, Guarantee, Job};
use super::rows::{Row, Shape};
use super::sql::View;
use super::worker::System;
use crate::digest::{Compare, Digest};
use crate::harness::{Contender, Round};

/// Without transactions, commits do not delay readers, so caches can merge updates for longer.
const CACHING_COMMIT_INTERVAL_MS: u64 = 1_000;
/// Just enough input to reach every task and store, some of which open on first use.
const FIXED_COST_RECORDS: u64 = 200;
/// Rounds between measurements of the fixed cost, which falls as a JVM warms up.
const FIXED_COST_ROUNDS: u32 = 3;

/// Every round of every system must produce the same output.
pub(super) fn contenders<'a>(
    fixture: &'a Fixture,
    row: &'a Row,
    guarantee: Guarantee,
) -> Result<Vec<Contender<'a>>> {
    let records = row.records * u64::from(fixture.environment.options.multiply);
    let input = fixture.input(row.input, fixture.environment.scaled(records))?;
    let minimal_input = fixture.input(row.input, FIXED_COST_RECORDS)?;
    let mut systems = vec![
        System::Rust,
        System::Cached,
        System::Declared,
        System::Summarized,
        System::Sql,
        System::Kafka,
        System::Flink,
    ];
    systems.retain(|system| match system {
        System::Cached => row.shape == Shape::Aggregate,
        System::Declared | System::Summarized => job::template(row.app, *system).is_some(),
        System::Sql | System::Flink => guarantee == row.default_guarantee(),
        System::Rust | System::Kafka => true,
    });
    let run = move |system, input: &str| {
        let mut job = fixture.job(row.app, guarantee, input)?;
        if guarantee == Guarantee::AtLeastOnce && row.shape != Shape::Stateless {
            job.commit_interval_ms = CACHING_COMMIT_INTERVAL_MS;
        }
        measure(fixture, system, &job, row.reads, row.compare())
    };
    let first_output = Rc::new(OnceCell::new());
    let mut fixed_cost = Round::default();
    let mut rounds = 0;
    Ok(System::contenders(&systems, move |system| {
        let (round, output) = run(system, &input)?;
        output.verify(*first_output.get_or_init(|| output))?;
        if rounds % FIXED_COST_ROUNDS == 0 {
            fixed_cost = run(system, &minimal_input)?.0;
        }
        rounds += 1;
        // An almost empty run mostly waits, which a full run overlaps with its work.
        Ok(Round { seconds: round.seconds, ..round.without(&fixed_cost) })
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
        match system {
            System::Flink => worker.wait_until_finished(job)?,
            _ => worker.wait_for_commit(topics, job, &inputs)?,
        }
        meter.finish(records)
    })?;
    let output = match system {
        System::Sql | System::Flink => View::of(job.app)?.digest(topics, &job.output, compare)?,
        _ => topics.digest(&job.output, compare)?,
    };
    topics.delete(&job.id)?;
    Ok((round, output))
}
