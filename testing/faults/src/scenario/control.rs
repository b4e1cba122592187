//! Negative controls: deliberately broken runs that the checker must detect.

use std::fs;
use std::path::Path;

use anyhow::Result;

use super::Scenario;
use crate::check::Rule;
use crate::cluster::TOPIC;
use crate::disk::DiskKind;
use crate::load::Guarantees;
use crate::run::Run;

/// Bytes truncated from each log.
const CUT_BYTES: u64 = 4096;

pub(super) const ALL: &[Scenario] = &[
    Scenario::new(
        "control-truncated",
        truncated,
        "All brokers are killed, and the end of every log is cut off and its recovery point erased: acknowledged records are lost.",
    )
    .expect_violation(Rule::Lost, Guarantees::Full),
    Scenario::new(
        "control-no-journal",
        no_journal,
        "All brokers lose power, and their journals and recovery points are erased: acknowledged records are lost.",
    )
    .with_disk(DiskKind::Device)
    .expect_violation(Rule::Lost, Guarantees::Full),
    Scenario::new(
        "control-not-idempotent",
        not_idempotent,
        "Producers without idempotence send again what a paused leader has received already: records are duplicated.",
    )
    .expect_violation(Rule::Duplicated, Guarantees::NotIdempotent),
    Scenario::new(
        "control-read-uncommitted",
        |run| run.load_for(3),
        "A reader of what is written in transactions does not ask for committed ones alone: it reads aborted ones.",
    )
    .expect_violation(Rule::AbortedRead, Guarantees::ReadUncommitted),
    Scenario::new(
        "control-one-ack",
        one_ack,
        "Producers with acks=1 write to a leader that the other brokers have replaced: acknowledged records are lost.",
    )
    .with_min_brokers(3)
    .expect_violation(Rule::Lost, Guarantees::OneAck),
];

fn truncated(run: &mut Run) -> Result<()> {
    for broker in &mut run.cluster.brokers {
        broker.kill()?;
    }
    for broker in &run.cluster.brokers {
        broker.disk.forget_flushes()?;
        cut_logs(&broker.disk.data())?;
    }
    run.start_missing()?;
    run.load_for(5)
}

fn no_journal(run: &mut Run) -> Result<()> {
    super::disk::cut_power(run)?;
    run.cluster.brokers.iter().try_for_each(|broker| broker.disk.forget_flushes())?;
    run.start_missing()?;
    run.load_for(5)
}

fn cut_logs(data: &Path) -> Result<()> {
    for dir in fs::read_dir(data)? {
        let dir = dir?;
        if !dir.file_name().to_string_lossy().starts_with(&format!("{TOPIC}-")) {
            continue;
        }
        for file in fs::read_dir(dir.path())? {
            let path = file?.path();
            if path.extension().is_some_and(|extension| extension == "log") {
                let file = fs::File::options().write(true).open(&path)?;
                file.set_len(file.metadata()?.len().saturating_sub(CUT_BYTES))?;
            }
        }
    }
    Ok(())
}

fn not_idempotent(run: &mut Run) -> Result<()> {
    for _ in 0..2 {
        let leader = run.random_leader()?;
        run.cluster.brokers[leader].pause()?;
        run.load_for(8)?;
        run.cluster.brokers[leader].resume()?;
        run.load_for(5)?;
    }
    Ok(())
}

fn one_ack(run: &mut Run) -> Result<()> {
    let leader = run.random_leader()?;
    let others = run.others(&[leader]);
    run.cluster.network.cut(leader, &others, &others)?;
    run.load_for(20)?;
    run.cluster.network.heal()?;
    run.load_for(6)
}
