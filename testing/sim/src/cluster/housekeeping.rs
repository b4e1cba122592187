//! Retention and checkpoints. As in `broker::partition::housekeeping`, a round takes the partitions that there are when it begins, and
//! comes to one after another: topics may be deleted and made anew meanwhile.

use storage::DiskError;

use super::Mistake;
use super::event::Task;
use super::hosted::Hosted;
use super::message::Key;
use super::process::Process;
use super::world::World;

/// How long a partition takes at most when there is much to remove.
const LONG_MS: u64 = 400;

impl Process {
    /// A partition has left. Who still holds it goes on with it.
    pub(super) fn keep_former(&mut self, key: Key, hosted: Hosted) {
        if self.to_clean.contains(&key) || !hosted.flushing.is_empty() {
            self.former.insert(key, hosted);
        }
    }
}

impl World {
    pub(super) fn housekeeping(&mut self, machine: usize) -> Result<(), String> {
        let Some(process) = self.process(machine) else { return Ok(()) };
        process.to_clean = process.partitions.keys().copied().collect();
        self.clean_next(machine)
    }

    /// Applies retention to the next partition, and gives memory of old producers and logs back.
    pub(super) fn clean_next(&mut self, machine: usize) -> Result<(), String> {
        let (_, wall) = self.clocks(machine);
        let Some(process) = self.process(machine) else { return Ok(()) };
        let Some(key) = process.to_clean.pop() else { return self.end_housekeeping(machine) };
        let held = process.partitions.get_mut(&key).or_else(|| process.former.get_mut(&key));
        let cleaned = held.map_or(Ok(()), |hosted| {
            let mark = hosted.replica.high_watermark().offset;
            let log = hosted.replica.log_mut();
            let removed = log.apply_retention(mark, wall);
            log.cool();
            log.expire_producers(wall, 24 * 3_600_000);
            removed.map(|_| ())
        });
        self.go_down_if_failed(machine, cleaned)?;
        let process = self.process(machine);
        let hosted = process.and_then(|of| of.partitions.get(&key));
        if hosted.is_some_and(|hosted| hosted.is_compacted) {
            self.task(machine, 1, Task::Compact(key));
        }
        let busy = !self.healed && self.random.u8(..6) == 0;
        let delay = self.random.u64(0..=if busy { LONG_MS } else { 2 });
        self.task(machine, delay, Task::CleanNext);
        Ok(())
    }

    fn end_housekeeping(&mut self, machine: usize) -> Result<(), String> {
        let stale = self.has(Mistake::StaleCheckpoints);
        let Some(process) = self.process(machine) else { return Ok(()) };
        process.former.retain(|_, hosted| !hosted.flushing.is_empty());
        if stale {
            let points = process.points();
            let delay = self.random.u64(20..1_000);
            self.task(machine, delay, Task::WritePoints(points));
        } else {
            let written = process.checkpoint();
            self.go_down_if_failed(machine, written)?;
        }
        let delay = self.random.u64(300..2_000);
        self.task(machine, delay, Task::Housekeeping);
        Ok(())
    }

    /// A disk that fails ends the process; one that is only full does not.
    fn go_down_if_failed(
        &mut self,
        machine: usize,
        done: Result<(), DiskError>,
    ) -> Result<(), String> {
        match done {
            Err(error) if !error.is_transient() => self.disk_failed(machine, &error),
            _ => Ok(()),
        }
    }
}
