//! What a follower takes of a leader's answer.

use replica::{FetchPosition, FromLeader, TakeError, Truncation};
use storage::Writes;
use storage::log::AppendError;

use super::event::Task;
use super::fetcher::BACKOFF_MS;
use super::message::{Key, Part};
use super::world::World;

impl World {
    pub(super) fn fetched(
        &mut self,
        machine: usize,
        leader: i32,
        id: u64,
        parts: Vec<(Key, Part)>,
    ) -> Result<(), String> {
        let Some(process) = self.process(machine) else { return Ok(()) };
        let Some(fetcher) = process.fetchers.get_mut(&leader) else { return Ok(()) };
        let Some((_, asked)) = fetcher.asked.take_if(|(asked, _)| *asked == id) else {
            return Ok(());
        };
        let position = |key: &Key| asked.iter().find(|(of, _)| of == key).map(|of| of.1);
        let asked_for =
            parts.into_iter().filter_map(|(key, part)| Some((key, position(&key)?, part)));
        fetcher.rest = asked_for.collect();
        self.take_rest(machine, leader)
    }

    /// Takes an answer up to the next log that has to be cut; then asks for more.
    pub(super) fn take_rest(&mut self, machine: usize, leader: i32) -> Result<(), String> {
        loop {
            let Some(process) = self.process(machine) else { return Ok(()) };
            let fetcher = process.fetchers.entry(leader).or_default();
            let Some((key, position, part)) = fetcher.rest.pop_front() else { break };
            if let Some(truncation) = self.take_part(machine, key, position, part)?
                && self.begin_cut(machine, leader, key, truncation)
            {
                return Ok(());
            }
        }
        self.task(machine, 1, Task::Fetch(leader));
        Ok(())
    }

    /// Takes one partition's part, and gives the cut that it asks for.
    fn take_part(
        &mut self,
        machine: usize,
        key: Key,
        position: FetchPosition,
        part: Part,
    ) -> Result<Option<Truncation>, String> {
        let (now, (_, wall)) = (self.now(), self.clocks(machine));
        let mono = self.machines[machine].mono(now);
        let known = self.machines[machine].process.as_ref();
        let Some(hosted) = known.and_then(|process| process.partitions.get(&key)) else {
            return Ok(None);
        };
        let limits = self.limits_of_taking(hosted, machine);
        let Some(process) = self.process(machine) else { return Ok(None) };
        if process.gate.lock().writes() != Writes::Open {
            return Ok(None);
        }
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(None) };
        let replica = &mut hosted.replica;
        let truncation = match part {
            Part::Error(error) => {
                self.say(|| format!("{machine} cannot fetch {}: {}", key.1, error.name()));
                let Some(process) = self.process(machine) else { return Ok(None) };
                let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(None) };
                hosted.failing = (0, now + BACKOFF_MS);
                return Ok(None);
            }
            Part::Diverging(divergence) => replica.diverged(&position, divergence),
            Part::OutOfRange { start } => replica.out_of_range(&position, start),
            Part::Records { high_watermark, start, records } => {
                if limits.any() {
                    process.taking.lock().took(limits, records.len(), mono);
                }
                let answer =
                    FromLeader { position, high_watermark, log_start_offset: start, records };
                match replica.take(&answer, wall) {
                    Ok(changed) => {
                        hosted.failing.0 = 0;
                        if replica.rules().flush_before_ack && replica.needs_flush() {
                            self.request_flush(machine, key);
                        }
                        self.react_to(machine, key, changed);
                        return Ok(None);
                    }
                    Err(TakeError::BeforeStart { start }) => replica.out_of_range(&position, start),
                    Err(TakeError::Append(error)) => {
                        if let AppendError::Disk(error) = &error {
                            process.gate.lock().refused(error);
                        }
                        hosted.failing.0 += 1;
                        hosted.failing.1 = now + (BACKOFF_MS << hosted.failing.0.min(5));
                        self.look_at_gate(machine);
                        return Ok(None);
                    }
                    // Nothing that a network or a disk does can lead to this: a CRC is over everything.
                    Err(error) => return Err(format!("machine {machine}, {}: {error}", key.1)),
                }
            }
        };
        Ok(truncation)
    }
}
