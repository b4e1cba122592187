//! Follower fetches, truncation, ISR changes and throttling, mirroring `broker::replication` and
//! `broker::throttle`.
//!
//! A follower has one request in flight per leader. As in `broker::partition::following`,
//! truncation releases the lock between steps, so other events may interleave.

use std::collections::VecDeque;
use std::sync::Arc;

use protocol::ErrorCode;
use quorum::controller::IsrChange;
use quorum::image::PartitionImage;
use replica::throttle::{Allowance, ByteRate, Limits, Marks, ThrottledReplicas, UNLIMITED};
use replica::{
    FetchPosition, FromLeader, IsrOutcome, IsrProposal, NextFetch, TakeError, Truncation,
};
use storage::Writes;
use storage::log::AppendError;

use super::Mistake;
use super::controller::Purpose;
use super::event::Task;
use super::hosted::Hosted;
use super::message::{Call, Key, Message, Part, Reply};
use super::world::World;

const FETCH_TIMEOUT_MS: u64 = 400;
/// Retry delay after a partition fetch error.
pub(super) const BACKOFF_MS: u64 = 40;
/// Maximum wait for local flushes before fetching without the unflushed partitions.
const FLUSH_WAIT_MS: u64 = 500;
/// Maximum duration of a step on a busy disk.
const LONG_STEP_MS: u64 = 700;
/// Request timeout, allowing for controller failover.
const ISR_TIMEOUT_MS: u64 = 2_000;
/// Backoff after proposals that had no effect.
const ISR_BACKOFF_MS: u64 = 50;

/// Fetches from one leader.
#[derive(Debug, Default)]
pub(super) struct Fetcher {
    /// The in-flight request and its positions.
    pub(super) asked: Option<(u64, Vec<(Key, FetchPosition)>)>,
    /// Start of the wait for local flushes.
    flushes_since: Option<u64>,
    /// The rest of a response, deferred by a truncation.
    pub(super) rest: VecDeque<(Key, FetchPosition, Part)>,
    pub(super) cut: Option<(Key, Truncation)>,
}

impl Fetcher {
    /// No fetch is sent until the previous response is processed.
    fn is_busy(&self) -> bool {
        self.asked.is_some() || self.cut.is_some()
    }
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Throttle {
    bytes_per_second: u64,
    /// Whether all replicas are throttled (Kafka's `*`), not only those added by a reassignment.
    listed: bool,
}

impl Throttle {
    pub(super) fn of(random: &mut fastrand::Rng) -> Self {
        Self { bytes_per_second: [15_000, 40_000][random.usize(..2)], listed: random.bool() }
    }

    pub(super) fn ms_for(self, bytes: u64) -> u64 {
        bytes * 1_000 / self.bytes_per_second
    }

    /// Returns the throttle settings for a partition on a node.
    pub(super) fn marks(
        throttle: Option<Self>,
        node: i32,
        index: i32,
        of: &PartitionImage,
    ) -> Marks {
        let Some(throttle) = throttle else { return Marks::default() };
        let text = if throttle.listed { "*" } else { "" };
        let list = ThrottledReplicas::parse(text);
        Marks::of((node, index), (&list, &list), &Arc::clone(&of.adding_replicas))
    }
}

/// A broker's rate limits in one direction.
#[derive(Debug)]
pub(super) struct Rates {
    listed: ByteRate,
    adding: ByteRate,
}

impl Rates {
    pub(super) fn new(throttle: Option<Throttle>, now_ms: u64) -> Self {
        let rate = |listed: bool| {
            let of = throttle.filter(|throttle| throttle.listed == listed);
            ByteRate::new(of.map_or(UNLIMITED, |throttle| throttle.bytes_per_second), now_ms)
        };
        Self { listed: rate(true), adding: rate(false) }
    }

    pub(super) fn allowance(&mut self, limits: Limits, now_ms: u64) -> Allowance {
        let mut least = Allowance::Bytes(u64::MAX);
        if limits.listed {
            least = least.and(self.listed.allowance(now_ms));
        }
        if limits.adding {
            least = least.and(self.adding.allowance(now_ms));
        }
        least
    }

    pub(super) fn took(&mut self, limits: Limits, bytes: usize, now_ms: u64) {
        if limits.listed {
            self.listed.took(bytes as u64, now_ms);
        }
        if limits.adding {
            self.adding.took(bytes as u64, now_ms);
        }
    }
}

impl World {
    /// Sends the next request to a leader, unless one is in flight.
    pub(super) fn fetch_round(&mut self, machine: usize, leader: i32) -> Result<(), String> {
        let now = self.now();
        let Some(process) = self.process(machine) else { return Ok(()) };
        if process.broker_epoch < 0 || leader < 0 {
            return Ok(());
        }
        if process.gate.lock().writes() != Writes::Open {
            // Retried when space is available.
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
                    // Another partition in the request may have used up the throttle allowance.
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
            // The fetcher is woken when the flush completes.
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
        self.task(machine, FETCH_TIMEOUT_MS, Task::FetchTimeout(leader, id));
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

    /// Applies a response up to the next log that needs truncation, then fetches again.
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

    /// Applies one partition's response and returns the required truncation, if any.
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
                    // No network or disk fault can cause this, since a CRC covers all data.
                    Err(error) => return Err(format!("machine {machine}, {}: {error}", key.1)),
                }
            }
        };
        Ok(truncation)
    }

    /// Lowers the tracked offsets to the truncation point. Returns whether truncation will follow.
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

    /// Persists the lowered checkpoints before truncating.
    pub(super) fn write_lowered(&mut self, machine: usize, leader: i32) -> Result<(), String> {
        let Some(process) = self.process(machine) else { return Ok(()) };
        match process.log_dir.checkpoint() {
            Ok(()) => {
                let delay = self.time_of_step(machine);
                self.task(machine, delay, Task::Cut(leader));
                Ok(())
            }
            Err(error) if error.is_transient() => {
                // The fetch will be retried.
                process.fetchers.entry(leader).or_default().cut = None;
                self.take_rest(machine, leader)
            }
            Err(error) => self.disk_failed(machine, &error),
        }
    }

    /// Truncates the log if still needed, then processes the rest of the response.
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
                // Truncation invalidates any flush in progress.
                self.request_flush(machine, key);
            }
        }
        self.take_rest(machine, leader)
    }

    /// Signals that a follower can join the ISR.
    pub(super) fn want_isr(&mut self, machine: usize) {
        let Some(process) = self.process(machine) else { return };
        if !std::mem::replace(&mut process.isr_due, true) {
            self.task(machine, 1, Task::Isr);
        }
    }

    /// Proposes ISR changes, one batch at a time, for all partitions or only those with caught-up
    /// followers.
    pub(super) fn propose_isr(&mut self, machine: usize, all: bool) -> Result<(), String> {
        self.withdraw(machine);
        let (now, _) = self.clocks(machine);
        let Some(process) = self.process(machine) else { return Ok(()) };
        if process.altering {
            return Ok(());
        }
        process.isr_due = false;
        let image = Arc::clone(&process.applied);
        let eligible = |id: i32, epoch: i64| {
            image.broker(id).is_some_and(|b| b.is_active() && (epoch < 0 || epoch == b.epoch))
        };
        let (mut proposals, mut reactions) = (Vec::new(), Vec::new());
        for (key, hosted) in &mut process.partitions {
            if !(all || hosted.isr_wanted) || hosted.replica.assignment().replicas.len() < 2 {
                continue;
            }
            hosted.isr_wanted = false;
            reactions.push((*key, hosted.replica.tick(now)));
            if let Some(proposal) = hosted.replica.propose(now, eligible) {
                proposals.push((*key, proposal));
            }
        }
        process.altering = !proposals.is_empty();
        let own = (machine as i32, process.broker_epoch);
        for (key, changed) in reactions {
            self.react_to(machine, key, changed);
        }
        if proposals.is_empty() {
            return Ok(());
        }
        let change = |(key, proposal): &(Key, IsrProposal)| IsrChange {
            topic_id: key.0,
            partition: key.1,
            leader_epoch: proposal.leader_epoch,
            partition_epoch: proposal.partition_epoch,
            // The leader fills in its broker epoch, as in `broker::replication::alter_partition`.
            isr: proposal.isr.iter().map(|of| if of.0 == own.0 { own } else { *of }).collect(),
        };
        let changes: Vec<IsrChange> = proposals.iter().map(change).collect();
        changes.iter().for_each(|change| self.checker.elections.proposed(change, &image));
        self.say(|| format!("{machine} proposes {changes:?}"));
        let call = Call::Alter { broker: own.0, epoch: own.1, changes };
        self.call(machine, call, Purpose::Isr(proposals), ISR_TIMEOUT_MS);
        Ok(())
    }

    pub(super) fn isr_answered(
        &mut self,
        machine: usize,
        proposals: Vec<(Key, IsrProposal)>,
        reply: Option<Reply>,
    ) -> Result<(), String> {
        let (now, _) = self.clocks(machine);
        let mut answers = match reply {
            Some(Reply::Altered(Some(answers))) => answers,
            _ => Vec::new(),
        }
        .into_iter();
        let mut undecided = false;
        for (key, proposal) in proposals {
            let outcome = match answers.next() {
                Some(Ok(state)) => IsrOutcome::Decided {
                    leader: state.leader,
                    leader_epoch: state.leader_epoch,
                    partition_epoch: state.partition_epoch,
                    isr: state.isr.to_vec(),
                },
                Some(Err(ErrorCode::INELIGIBLE_REPLICA | ErrorCode::INVALID_REQUEST)) => {
                    IsrOutcome::Refused
                }
                _ => IsrOutcome::Unknown,
            };
            undecided |= !matches!(outcome, IsrOutcome::Decided { .. });
            let Some(process) = self.process(machine) else { return Ok(()) };
            let Some(hosted) = process.partitions.get_mut(&key) else { continue };
            let changed = hosted.replica.isr_answered(&proposal, outcome, now);
            self.react_to(machine, key, changed);
        }
        let Some(process) = self.process(machine) else { return Ok(()) };
        process.altering = false;
        let delay = if undecided { ISR_BACKOFF_MS } else { 1 };
        if undecided {
            self.task(machine, delay, Task::LookAtIsrOnce);
        } else {
            self.task(machine, delay, Task::Isr);
        }
        Ok(())
    }

    /// Returns the leader-side limits for a follower.
    pub(super) fn limits_of_sending(&self, hosted: &Hosted, follower: usize) -> Limits {
        hosted.marks.sending(follower as i32, self.isr_of(hosted))
    }

    /// Returns the follower-side limits for a machine.
    pub(super) fn limits_of_taking(&self, hosted: &Hosted, machine: usize) -> Limits {
        hosted.marks.taking(machine as i32, self.isr_of(hosted))
    }

    fn isr_of<'a>(&self, hosted: &'a Hosted) -> &'a [i32] {
        let careless = self.has(Mistake::InSyncThrottled);
        if careless { &[] } else { &hosted.replica.assignment().isr }
    }

    /// Checks that a throttled follower is not in the ISR, where it would delay commits and fall
    /// out of sync.
    pub(super) fn holds_back(&mut self, hosted_isr: &[i32], (leader, follower): (usize, usize)) {
        self.report.held_back += 1;
        if hosted_isr.contains(&(follower as i32)) {
            let what = format!("{leader} holds {follower} back, which is in sync");
            self.checker.note(Err(what));
        }
    }

    /// Returns a partition's byte budget for a follower. Any non-zero budget allows at least one
    /// batch.
    pub(super) fn may_send(&self, machine: usize, hosted: &Hosted, to: usize) -> usize {
        let limits = self.limits_of_sending(hosted, to);
        let Some(process) = self.machines[machine].process.as_ref().filter(|_| limits.any()) else {
            return usize::MAX;
        };
        let now_ms = self.machines[machine].mono(self.now());
        match process.sending.lock().allowance(limits, now_ms) {
            Allowance::Bytes(bytes) => usize::try_from(bytes).unwrap_or(usize::MAX),
            Allowance::After(_) => 0,
        }
    }

    /// Records the bytes sent to a follower, or that it was throttled.
    pub(super) fn sent(
        &mut self,
        machine: usize,
        key: &Key,
        (to, bytes, held_back): (usize, usize, bool),
    ) {
        let now_ms = self.machines[machine].mono(self.now());
        let Some(process) = &self.machines[machine].process else { return };
        let Some(hosted) = process.partitions.get(key) else { return };
        let limits = self.limits_of_sending(hosted, to);
        if !limits.any() {
            return;
        }
        process.sending.lock().took(limits, bytes, now_ms);
        let isr = Arc::clone(&hosted.replica.assignment().isr);
        if held_back {
            self.holds_back(&isr, (machine, to));
        }
    }
}
