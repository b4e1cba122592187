//! Following, as `broker::replication::fetcher` does it: one request after another to each leader.

use std::collections::VecDeque;

use replica::throttle::Allowance;
use replica::{FetchPosition, NextFetch, Truncation};
use storage::Writes;

use super::Mistake;
use super::event::Task;
use super::message::{Key, Message, Part};
use super::world::World;

/// Longest wait for an answer.
const TIMEOUT_MS: u64 = 400;
/// Pause before a partition is asked for again that could not be fetched.
pub(super) const BACKOFF_MS: u64 = 40;
/// Longest wait for this machine's own disk before a fetch goes out without those partitions that are not flushed.
const FLUSH_WAIT_MS: u64 = 500;

/// Fetches from one leader.
#[derive(Debug, Default)]
pub(super) struct Fetcher {
    /// The request that is under way, and what it asked for.
    pub(super) asked: Option<(u64, Vec<(Key, FetchPosition)>)>,
    /// Since when it waits for this machine's own disk.
    flushes_since: Option<u64>,
    /// What is left of an answer, behind a log that is being cut.
    pub(super) rest: VecDeque<(Key, FetchPosition, Part)>,
    pub(super) cut: Option<(Key, Truncation)>,
}

impl Fetcher {
    /// Nothing is asked before the last answer is dealt with.
    fn is_busy(&self) -> bool {
        self.asked.is_some() || self.cut.is_some()
    }
}

impl World {
    /// Sends the next request to a leader, unless one is under way.
    pub(super) fn fetch_round(&mut self, machine: usize, leader: i32) -> Result<(), String> {
        let now = self.now();
        let Some(process) = self.process(machine) else { return Ok(()) };
        if process.broker_epoch < 0 || leader < 0 {
            return Ok(());
        }
        if process.gate.lock().writes() != Writes::Open {
            // Asked again when there is room.
            return Ok(());
        }
        if process.fetchers.get(&leader).is_some_and(Fetcher::is_busy) {
            return Ok(());
        }
        let mono = self.machines[machine].mono(now);
        let (mut parts, mut flushes, mut backs_off) = (Vec::new(), Vec::new(), false);
        let (mut limited, mut pause) = (false, None::<u64>);
        let Some(process) = &self.machines[machine].process else { return Ok(()) };
        for (key, hosted) in &process.partitions {
            if hosted.replica.assignment().leader != leader {
                continue;
            }
            if hosted.failing.1 > now {
                backs_off = true;
                continue;
            }
            match hosted.replica.next_fetch() {
                NextFetch::From(position) => {
                    let limits = self.limits_of_taking(hosted, machine);
                    // Another partition of the same request may have been given what may go.
                    let wait_ms = match process.taking.lock().allowance(limits, mono) {
                        Allowance::After(ms) => Some(ms),
                        Allowance::Bytes(bytes) => {
                            let second = bytes < u64::MAX && std::mem::replace(&mut limited, true);
                            second.then_some(1)
                        }
                    };
                    match wait_ms {
                        Some(ms) => pause = Some(pause.map_or(ms, |least| least.min(ms))),
                        None => parts.push((*key, position)),
                    }
                }
                NextFetch::AfterFlush => flushes.push(*key),
                NextFetch::None => {}
            }
        }
        if let Some(ms) = pause {
            self.report.held_back += 1;
            if !self.has(Mistake::PauseNeverEnds) {
                self.task(machine, ms, Task::Fetch(leader));
            }
        }
        let Some(process) = self.process(machine) else { return Ok(()) };
        let fetcher = process.fetchers.entry(leader).or_default();
        let waits = if flushes.is_empty() {
            fetcher.flushes_since = None;
            false
        } else {
            now < *fetcher.flushes_since.get_or_insert(now) + FLUSH_WAIT_MS
        };
        for key in flushes {
            // The flush's end wakes this fetcher again.
            self.request_flush(machine, key);
        }
        if waits {
            self.task(machine, FLUSH_WAIT_MS, Task::Fetch(leader));
            return Ok(());
        }
        if backs_off {
            self.task(machine, BACKOFF_MS, Task::Fetch(leader));
        }
        if parts.is_empty() {
            return Ok(());
        }
        let Some(process) = self.process(machine) else { return Ok(()) };
        let id = process.id();
        let broker_epoch = process.broker_epoch;
        let fetcher = process.fetchers.entry(leader).or_default();
        fetcher.asked = Some((id, parts.clone()));
        self.task(machine, TIMEOUT_MS, Task::FetchTimeout(leader, id));
        self.send(machine, leader as usize, Message::Fetch { id, broker_epoch, parts });
        Ok(())
    }

    pub(super) fn fetch_timeout(
        &mut self,
        machine: usize,
        leader: i32,
        id: u64,
    ) -> Result<(), String> {
        let Some(process) = self.process(machine) else { return Ok(()) };
        let Some(fetcher) = process.fetchers.get_mut(&leader) else { return Ok(()) };
        if fetcher.asked.as_ref().is_some_and(|(asked, _)| *asked == id) {
            fetcher.asked = None;
            return self.fetch_round(machine, leader);
        }
        Ok(())
    }
}
