//! Full, slow, failing, lost and stale disks, and power failures.

use anyhow::{Result, ensure};

use super::Scenario;
use crate::broker::Broker;
use crate::disk::DiskKind;
use crate::run::Run;

/// Operations per second of a slow disk. An acknowledgement needs two or three.
const SLOW_OPERATIONS: u32 = 20;

pub(super) const ALL: &[Scenario] = &[
    Scenario::new(
        "full-disk",
        full,
        "A leader's disk is full for 8 s. Leadership moves immediately and producers retry. The \
         broker rejoins when space is available.",
    )
    .with_disk(DiskKind::Small)
    .in_short_set(),
    Scenario::new(
        "full-disk-ext4",
        full_while_buffering,
        "The same on ext4, where the broker buffers acknowledged records for preallocated space.",
    )
    .with_disk(DiskKind::Device),
    Scenario::new(
        "slow-disk",
        slow,
        "A leader's disk is limited to 20 operations per second for 15 s. Only writes to that \
         disk slow down.",
    )
    .with_disk(DiskKind::Device),
    Scenario::new(
        "failing-disk",
        failing,
        "A leader's disk fails writes and syncs for 8 s. The broker exits without acknowledging \
         them, and is restarted when the disk recovers.",
    )
    .with_disk(DiskKind::Device),
    Scenario::new(
        "power-failure",
        power_failure,
        "All brokers are killed twice, and lose all data that has not reached their disks. They \
         restore the acknowledged records from their journals.",
    )
    .with_disk(DiskKind::Device)
    .in_short_set(),
    Scenario::new(
        "lost-disk",
        lost,
        "A leader is killed and restarts with an empty disk. It replicates all data from the \
         other brokers.",
    )
    .with_min_brokers(3),
    Scenario::new(
        "stale-disk",
        stale,
        "A leader is killed and restarts with a 5 s old copy of its disk. It catches up before \
         it can lead.",
    )
    .with_min_brokers(3),
];

fn full(run: &mut Run) -> Result<()> {
    let leader = run.random_leader()?;
    run.cluster.brokers[leader].disk.fill()?;
    run.load_for(8)?;
    run.cluster.brokers[leader].disk.free()?;
    for exit in run.cluster.start_missing()? {
        run.problem(exit);
    }
    run.load_for(5)
}

fn full_while_buffering(run: &mut Run) -> Result<()> {
    // Small segments are not preallocated.
    run.load_for(8)?;
    for broker in &run.cluster.brokers {
        ensure!(broker.disk.has_preallocated_segment()?, "broker {} does not buffer", broker.id);
    }
    full(run)
}

fn slow(run: &mut Run) -> Result<()> {
    let leader = run.random_leader()?;
    let broker = &mut run.cluster.brokers[leader];
    let process = broker.process()?;
    broker.disk.slow_down(process, SLOW_OPERATIONS)?;
    run.load_for(15)?;
    run.cluster.brokers[leader].disk.speed_up()?;
    run.load_for(4)
}

fn failing(run: &mut Run) -> Result<()> {
    let leader = run.random_leader()?;
    run.cluster.brokers[leader].disk.fail()?;
    run.load_for(8)?;
    run.record_exits()?;
    run.cluster.brokers[leader].kill()?;
    run.cluster.brokers[leader].disk.repair()?;
    run.cluster.start(leader)?;
    run.load_for(5)
}

fn power_failure(run: &mut Run) -> Result<()> {
    for _ in 0..2 {
        cut_power(run)?;
        run.start_missing()?;
        run.load_for(5)?;
    }
    Ok(())
}

pub(super) fn cut_power(run: &mut Run) -> Result<()> {
    run.cluster.brokers.iter_mut().try_for_each(Broker::kill)?;
    run.cluster.brokers.iter().try_for_each(|broker| broker.disk.lose_power())
}

fn lost(run: &mut Run) -> Result<()> {
    let leader = run.random_leader()?;
    run.cluster.brokers[leader].kill()?;
    run.cluster.brokers[leader].disk.erase()?;
    run.load_for(2)?;
    run.cluster.start(leader)?;
    run.load_for(8)
}

fn stale(run: &mut Run) -> Result<()> {
    let leader = run.random_leader()?;
    // Pause the broker for a consistent snapshot.
    run.cluster.brokers[leader].pause()?;
    let copied = run.cluster.brokers[leader].disk.copy();
    run.cluster.brokers[leader].resume()?;
    copied?;
    run.load_for(5)?;
    run.cluster.brokers[leader].kill()?;
    run.cluster.brokers[leader].disk.restore()?;
    run.cluster.start(leader)?;
    run.load_for(8)
}
