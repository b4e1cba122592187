//! Faults during compaction. Copiers write continuously to a compacted topic, and the checker
//! tracks each key's latest value.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};

use super::Scenario;
use crate::broker::Broker;
use crate::copies::LATEST;
use crate::disk::DiskKind;
use crate::run::Run;

/// Compaction's working directory inside the partition directory.
pub(super) const WORK: &str = "compacting";
/// Maximum wait for a compaction to start.
const TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_micros(200);
/// Time a process may keep running after SIGSTOP.
pub(super) const STOP_TIME: Duration = Duration::from_millis(2);
/// Maximum delay between detecting a compaction and interrupting it.
const LATEST_MS: u64 = 10;

pub(super) const ALL: &[Scenario] = &[
    Scenario::new(
        "kill-compacting",
        kill,
        "A leader is killed three times during compaction and restarted after 3 s. Its log has \
         either the old segments or the new one, and is compacted again.",
    ),
    Scenario::new(
        "full-disk-compacting",
        full,
        "A leader's disk fills up for 8 s during compaction. Compaction is aborted and retried \
         when space is available.",
    )
    .with_disk(DiskKind::Small),
];

fn kill(run: &mut Run) -> Result<()> {
    for _ in 0..3 {
        let leader = run.cluster.leader_of(LATEST, 0)?;
        stop_while_compacting(&run.cluster.brokers[leader], &mut run.random)?;
        run.cluster.brokers[leader].kill()?;
        run.load_for(3)?;
        run.cluster.start(leader)?;
        run.cluster.wait_until_in_sync()?;
    }
    Ok(())
}

fn full(run: &mut Run) -> Result<()> {
    let leader = run.cluster.leader_of(LATEST, 0)?;
    stop_while_compacting(&run.cluster.brokers[leader], &mut run.random)?;
    run.cluster.brokers[leader].disk.fill()?;
    run.cluster.brokers[leader].resume()?;
    run.load_for(8)?;
    run.cluster.brokers[leader].disk.free()?;
    run.start_missing()?;
    run.load_for(5)?;
    if let Err(error) = stop_while_compacting(&run.cluster.brokers[leader], &mut run.random) {
        run.problem(format!("after the disk was full: {error:#}"));
        return Ok(());
    }
    run.cluster.brokers[leader].resume()
}

/// Pauses the broker in the middle of a compaction of [`LATEST`].
fn stop_while_compacting(broker: &Broker, random: &mut fastrand::Rng) -> Result<()> {
    let work = broker.disk.data().join(format!("{LATEST}-0")).join(WORK);
    let end = Instant::now() + TIMEOUT;
    while Instant::now() < end {
        if !wait_for(&work, end) {
            break;
        }
        std::thread::sleep(Duration::from_millis(random.u64(..LATEST_MS)));
        broker.pause()?;
        std::thread::sleep(STOP_TIME);
        if work.exists() {
            return Ok(());
        }
        // Compaction had already finished.
        broker.resume()?;
    }
    bail!("broker {} did not compact {LATEST} within {TIMEOUT:?}", broker.id)
}

fn wait_for(path: &Path, end: Instant) -> bool {
    while !path.exists() {
        if Instant::now() > end {
            return false;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    true
}
