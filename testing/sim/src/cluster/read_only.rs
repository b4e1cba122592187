//! A coordinator whose log cannot be committed to its end: what lies before can be read, as `broker::group::load` has it.

use std::sync::Arc;

use super::message::Key;
use super::world::World;
use super::{COMMIT_MS, Mistake};

impl World {
    /// After `offsets.commit.timeout.ms` without enough replicas in sync, what is committed is shown.
    pub(super) fn show_committed(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let now = self.group_now(machine);
        let Some(process) = self.process(machine) else { return Ok(()) };
        let image = Arc::clone(&process.applied);
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        let Some(coordinator) = &hosted.coordinator else { return Ok(()) };
        let since = coordinator.since.unwrap_or(now.monotonic_ms);
        if coordinator.read_only || now.monotonic_ms < since + COMMIT_MS {
            if let Some(coordinator) = &mut hosted.coordinator {
                coordinator.since = Some(since);
            }
            return Ok(());
        }
        let log = hosted.replica.log();
        // A disk that stops is met again by whoever needs it more.
        let Ok(batches) = hosted.batches(log.start_offset(), log.end_offset()) else {
            return Ok(());
        };
        let committed_end = hosted.replica.high_watermark().offset;
        let Some(coordinator) = &mut hosted.coordinator else { return Ok(()) };
        coordinator.show(&batches, committed_end, now, &image)
    }

    /// Whether a coordinator that changes nothing can say what a group has committed: all that its predecessors may have answered.
    pub(super) fn shows_offsets(&mut self, machine: usize, key: &Key, group: usize) -> bool {
        let stale = self.has(Mistake::ShowsOldOffsets);
        let Some(process) = &mut self.machines[machine].process else { return false };
        let Some(hosted) = process.partitions.get_mut(key) else { return false };
        let Some(coordinator) = hosted.coordinator.as_mut().filter(|of| of.read_only) else {
            return false;
        };
        let shows = stale || coordinator.is_certain(group);
        if shows {
            coordinator.answers_for = Some(group);
            let epoch = coordinator.epoch;
            let knows = self.checker.coordinator_loaded(*key, epoch, coordinator);
            coordinator.answers_for = None;
            self.checker.note(knows);
        }
        shows
    }
}
