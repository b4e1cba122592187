//! Compaction of the coordinators' partitions and of changelogs, as `broker::partition::compaction` does it: planned and worked off beside everything else, and
//! taken over in one step.

use storage::log::{Compacted, CompactionRules, KeyOffsets, ReadError};

use super::Mistake;
use super::event::Task;
use super::message::Key;
use super::plan::is_changelog;
use super::world::World;

/// Tombstones stay: a replica that is away for longer than they do would bring back what they have deleted.
const RULES: CompactionRules = CompactionRules {
    min_dirty_ratio: 0.1,
    min_lag_ms: 0,
    max_lag_ms: i64::MAX,
    delete_retention_ms: i64::MAX / 4,
};
/// Room for few keys, so that a run does not always come to the end.
const KEY_BYTES: usize = 800;

impl World {
    /// Begins a run, if there is enough to do: one group of segments.
    pub(super) fn compact(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let hasty = self.has(Mistake::CompactsUncommitted);
        let undecided = self.has(Mistake::CompactsUndecided);
        let (_, wall) = self.clocks(machine);
        let commit_end = self.commit_ends.as_ref().map(|ends| ends.get(&key).copied());
        let Some(process) = self.process(machine) else { return Ok(()) };
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        let log = hosted.replica.log();
        if is_changelog(&hosted.topic)
            && commit_end.is_some_and(|end| end != Some(log.end_offset()))
        {
            return Ok(());
        }
        let stable = match (hasty, undecided) {
            (true, _) => Some(log.end()),
            (_, true) => Some(hosted.replica.high_watermark()),
            _ => hosted.replica.compactable(),
        };
        let run = stable.and_then(|stable| log.plan_compaction(RULES, stable, wall));
        let Some(mut run) = run else { return Ok(()) };
        let mut keys = KeyOffsets::new(KEY_BYTES);
        let worked = run.index(&mut keys, &|| false);
        match worked.and_then(|()| run.next_group(&keys, &|| false)) {
            Ok(compacted) => {
                hosted.compacted = compacted;
                let delay = self.random.u64(0..60);
                self.task(machine, delay, Task::TakeCompacted(key));
                Ok(())
            }
            Err(ReadError::Disk(error)) if error.is_transient() => Ok(()),
            Err(ReadError::Disk(error)) => self.disk_failed(machine, &error),
            Err(error) => Err(format!("{machine} cannot compact {}: {error}", key.1)),
        }
    }

    pub(super) fn take_compacted(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let of = &mut self.machines[machine];
        let Some(process) = &mut of.process else { return Ok(()) };
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        let Some(compacted): Option<Compacted> = hosted.compacted.take() else { return Ok(()) };
        match hosted.replica.log_mut().take_compacted(&compacted) {
            Ok(taken) => {
                if taken {
                    self.report.compacted += 1;
                    of.disk.look(|| self.checker.compacted(machine, key, hosted));
                }
                Ok(())
            }
            Err(storage::log::OpenError::Disk(error)) => self.disk_failed(machine, &error),
            Err(error) => Err(format!("{machine} cannot take over a segment: {error}")),
        }
    }
}
