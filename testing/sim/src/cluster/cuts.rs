//! Logs that a follower cuts or begins anew because its leader has others. As in `broker::partition::following`, the lock is let go
//! between the steps, and who has hundreds of them is busy for long: anything may happen meanwhile.

use replica::Truncation;

use super::Mistake;
use super::event::Task;
use super::message::Key;
use super::world::World;

/// How long a step takes at most when the disk has much else to do.
const LONG_STEP_MS: u64 = 700;

impl World {
    /// Lowers what is known of the log to what will be left. Returns whether it is going to be cut.
    pub(super) fn begin_cut(
        &mut self,
        machine: usize,
        leader: i32,
        key: Key,
        truncation: Truncation,
    ) -> bool {
        if self.has(Mistake::NeverTruncates) {
            return false;
        }
        self.say(|| format!("{machine}'s log of {} is to be {truncation}", key.1));
        self.report.truncations += 1;
        let Some(process) = self.process(machine) else { return false };
        let Some(hosted) = process.partitions.get_mut(&key) else { return false };
        if !hosted.replica.prepare(&truncation) {
            return false;
        }
        process.fetchers.entry(leader).or_default().cut = Some((key, truncation));
        let delay = self.time_of_step(machine);
        self.task(machine, delay, Task::WriteLowered(leader));
        true
    }

    fn time_of_step(&mut self, machine: usize) -> u64 {
        let busy = !self.healed && self.random.u8(..3) == 0;
        let longest = if busy { LONG_STEP_MS } else { self.machines[machine].sync_ms };
        self.random.u64(0..=longest)
    }

    /// What was lowered is written, before the log is shorter.
    pub(super) fn write_lowered(&mut self, machine: usize, leader: i32) -> Result<(), String> {
        let Some(process) = self.process(machine) else { return Ok(()) };
        match process.log_dir.checkpoint() {
            Ok(()) => {
                let delay = self.time_of_step(machine);
                self.task(machine, delay, Task::Cut(leader));
                Ok(())
            }
            Err(error) if error.is_transient() => {
                // It is asked for again.
                process.fetchers.entry(leader).or_default().cut = None;
                self.take_rest(machine, leader)
            }
            Err(error) => self.disk_failed(machine, &error),
        }
    }

    /// The log is cut, if it is still to be, and what came with the same answer is taken.
    pub(super) fn cut(&mut self, machine: usize, leader: i32) -> Result<(), String> {
        let (_, wall) = self.clocks(machine);
        let Some(process) = self.process(machine) else { return Ok(()) };
        let cut = process.fetchers.entry(leader).or_default().cut.take();
        let Some((key, truncation)) = cut else { return Ok(()) };
        if let Some(hosted) = process.partitions.get_mut(&key) {
            let done = hosted.replica.truncate(&truncation, wall);
            let needs_flush = hosted.replica.needs_flush();
            self.say(|| format!("{machine}'s log of {} is {truncation}: {done:?}", key.1));
            if let Err(error) = done {
                let of = &self.machines[machine];
                if !of.disk.stops() && !of.disk.is_faulty() {
                    return Err(format!("machine {machine} cannot truncate: {error}"));
                }
                self.die_in_call(machine);
                return Ok(());
            }
            if needs_flush {
                // A flush that was under way says nothing any more.
                self.request_flush(machine, key);
            }
        }
        self.take_rest(machine, leader)
    }
}
