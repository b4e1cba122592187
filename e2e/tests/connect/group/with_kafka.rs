//! Connectors migrate between Kafka and Vltava workers in one group, keeping their offsets and
//! states.

use anyhow::{Result, ensure};
use e2e::vltava::free_address;

use super::{Group, Worker};

#[test]
fn connectors_migrate_between_kafka_and_vltava_workers() -> Result<()> {
    let mut group = Group::start(1)?;
    let kafkas = group.kafka_worker()?;
    group.append(10)?;
    group.create_pipeline(&kafkas, 0)?;
    group.until_copied()?;

    // Kafka's worker leads.
    let ours = group.worker(free_address()?)?;
    add_pipelines(&mut group, &ours, &kafkas)?;
    ours.put("/connectors/source-0/pause", None)?;
    // Kafka's worker ends with the status of its signal.
    kafkas.server.signal("TERM")?;
    let tasks = group.until_shared(&[&ours])?;
    ensure!(tasks["source-0"][0]["state"] == "PAUSED", "{tasks:?}");
    ours.put("/connectors/source-0/resume", None)?;
    copy_more(&mut group)?;

    // The Vltava worker leads.
    let kafkas = group.kafka_worker()?;
    add_pipelines(&mut group, &kafkas, &ours)?;
    ours.server.terminate()?;
    group.until_shared(&[&kafkas])?;
    copy_more(&mut group)
}

/// The follower forwards the new connectors, and signs the task configurations of those that it is
/// assigned.
fn add_pipelines(group: &mut Group, follower: &Worker, leader: &Worker) -> Result<()> {
    group.until_shared(&[follower, leader])?;
    let new = group.pipelines;
    std::fs::copy(group.file("in", 0), group.file("in", new))?;
    group.create_pipeline(follower, new)?;
    group.pipelines += 1;
    group.until_shared(&[follower, leader])?;
    copy_more(group)
}

/// No worker is killed, so nothing is copied twice.
fn copy_more(group: &mut Group) -> Result<()> {
    group.append(10)?;
    for numbers in group.until_copied()? {
        ensure!(numbers == (0..group.lines).collect::<Vec<_>>(), "{numbers:?}");
    }
    Ok(())
}
