//! The transaction coordinator for one partition of `__transaction_state`, mirroring
//! `broker::transactions`. Loads and unloads [`transactions::Coordinator`] as leadership changes,
//! passes it requests and executes its outputs.

use std::collections::VecDeque;

use protocol::{ErrorCode, Str};
use transactions::coordinator::{End, Output, Write};
use transactions::transaction::Initialize;
use transactions::{
    Answer, Now, Replay, Settings, TRANSACTIONS_TOPIC, Transaction, TransactionVersion, record,
};

use super::Mistake;
use super::client::Kind;
use super::controller::Purpose;
use super::event::Task;
use super::hosted::{Appended, Check, Waited, record_batch};
use super::message::{Call, Key, Message, Reply};
use super::transaction_message::{Ask, Stable, TransactionMessage};
use super::transaction_partitions::Wanted;
use super::world::World;

const SETTINGS: Settings = Settings {
    max_timeout_ms: 60_000,
    id_expiration_ms: 7 * 24 * 3_600_000,
    abort_interval_ms: 150,
    expiration_interval_ms: 1_000,
};
/// How long a coordinator waits for a producer id.
const PRODUCER_ID_MS: u64 = 1_500;

/// A partition's coordinator. Waiters are identified by network address and request id.
pub(super) type Coordinator = transactions::Coordinator<(usize, u64)>;
pub(super) type Outputs = Vec<Output<(usize, u64)>>;

/// Coordinator state for one leader epoch.
#[derive(Debug)]
pub(super) struct Transactions {
    pub(super) epoch: i32,
    /// `None` until the previous leaders' records are committed and loaded.
    pub(super) coordinator: Option<Coordinator>,
    /// Next wakeup, in the machine's local time.
    pub(super) wake_at: u64,
}

fn who(output: &Output<(usize, u64)>) -> Option<(usize, u64)> {
    match output {
        Output::Answer(who, _) => Some(*who),
        _ => None,
    }
}

impl World {
    pub(super) fn transactions(&mut self, machine: usize, key: &Key) -> Option<&mut Transactions> {
        self.process(machine)?.partitions.get_mut(key)?.transactions.as_deref_mut()
    }

    pub(super) fn transactions_now(&self, machine: usize) -> Now {
        let (monotonic, wall_ms) = self.clocks(machine);
        Now { monotonic_ms: u64::try_from(monotonic).unwrap_or(0), wall_ms }
    }

    /// Returns the `transaction.version` known to a machine. Each sees changes with a different
    /// delay.
    fn transaction_version(&self, machine: usize) -> TransactionVersion {
        self.plan.transactions.version(self.now(), 170 * machine as u64)
    }

    fn transaction_settings(&self) -> Settings {
        match self.plan.transactions.expire {
            true => Settings { id_expiration_ms: 1_500, ..SETTINGS },
            false => SETTINGS,
        }
    }

    /// Handles a new leader epoch for the partition, or loss of leadership (`None`).
    pub(super) fn take_transactions(&mut self, machine: usize, key: Key, epoch: Option<i32>) {
        let Some(process) = self.process(machine) else { return };
        let Some(hosted) = process.partitions.get_mut(&key) else { return };
        let new = |epoch| Box::new(Transactions { epoch, coordinator: None, wake_at: u64::MAX });
        let before = std::mem::replace(&mut hosted.transactions, epoch.map(new));
        let mut waiting = before.and_then(|of| of.coordinator).map_or(vec![], Coordinator::resign);
        // Sort for determinism.
        waiting.sort_by_key(who);
        for output in waiting {
            if let Output::Answer(who, answer) = output {
                self.answer_transaction(machine, who, answer);
            }
        }
        if epoch.is_some() {
            let delay = self.random.u64(1..30);
            self.task(machine, delay, Task::LoadTransactions(key));
        }
    }

    /// Loads the previous leader's records once they are committed, since uncommitted ones may be
    /// lost.
    pub(super) fn load_transactions(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let now = self.transactions_now(machine);
        let (cluster, settings) = (self.transaction_version(machine), self.transaction_settings());
        let (unloaded, forgets) =
            (self.has(Mistake::TransactionsUnloaded), self.has(Mistake::MarkersForgotten));
        let Some(process) = &mut self.machines[machine].process else { return Ok(()) };
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        let epoch = hosted.replica.assignment().leader_epoch;
        let is_new = |of: &Transactions| of.epoch == epoch && of.coordinator.is_none();
        if !hosted.replica.is_leader() || !hosted.transactions.as_deref().is_some_and(is_new) {
            return Ok(());
        }
        let (start, end) = (hosted.replica.log().start_offset(), hosted.replica.log().end_offset());
        if hosted.replica.high_watermark().offset < end || hosted.replica.serve(-1).is_err() {
            self.task(machine, 5, Task::LoadTransactions(key));
            return Ok(());
        }
        if end == 0 && self.plan.transactions.are_old {
            self.task(machine, 5, Task::LoadTransactions(key));
            self.write_old_ids(machine, key);
            return Ok(());
        }
        let batches = match hosted.batches(start, end) {
            Ok(batches) => batches,
            Err(_) if self.machines[machine].disk.stops() => {
                self.die_in_call(machine);
                return Ok(());
            }
            Err(_) if self.machines[machine].disk.is_faulty() => {
                self.task(machine, 50, Task::LoadTransactions(key));
                return Ok(());
            }
            Err(what) => return Err(what),
        };
        let mut replay = Replay::default();
        for batch in batches.iter().filter(|_| !unloaded) {
            if let Some(error) = replay.batch(batch).first() {
                return Err(format!("a record of a transactional id: {error}"));
            }
        }
        let (coordinator, mut outputs) = Coordinator::new(replay, epoch, cluster, settings, now);
        outputs.retain(|output| !(forgets && matches!(output, Output::Mark(_))));
        if let Some(of) = &mut hosted.transactions {
            of.coordinator = Some(coordinator);
        }
        self.say(|| format!("{machine} coordinates transactions in epoch {epoch}"));
        self.carry_out_transactions(machine, key, outputs);
        Ok(())
    }

    /// Runs a closure on a coordinator and executes its outputs.
    ///
    /// # Errors
    /// If the coordinator is unavailable.
    pub(super) fn with_transactions(
        &mut self,
        machine: usize,
        key: Key,
        act: impl FnOnce(&mut Coordinator, Now) -> Outputs,
    ) -> Result<(), ErrorCode> {
        let (now, cluster) = (self.transactions_now(machine), self.transaction_version(machine));
        let of = self.transactions(machine, &key).ok_or(ErrorCode::NOT_COORDINATOR)?;
        let coordinator = of.coordinator.as_mut().ok_or(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)?;
        coordinator.finalize(cluster);
        let outputs = act(coordinator, now);
        self.carry_out_transactions(machine, key, outputs);
        Ok(())
    }

    /// Wakes a coordinator if its deadline has passed.
    pub(super) fn wake_transactions(
        &mut self,
        machine: usize,
        key: Key,
        epoch: i32,
    ) -> Result<(), String> {
        let now = self.transactions_now(machine);
        let of = self.transactions(machine, &key);
        if let Some(of) = of.filter(|of| of.epoch == epoch && of.wake_at != u64::MAX) {
            if of.wake_at > now.monotonic_ms {
                // The machine's clock is slow, or another wakeup is scheduled.
                let delay = of.wake_at - now.monotonic_ms;
                self.task(machine, delay, Task::Transactions(key, epoch));
            } else {
                of.wake_at = u64::MAX;
                let _ = self.with_transactions(machine, key, Coordinator::wake);
            }
        }
        Ok(())
    }

    pub(super) fn serve_transaction(
        &mut self,
        machine: usize,
        from: usize,
        message: TransactionMessage,
    ) {
        use TransactionMessage as M;
        if self.comes_too_late(from, &message) {
            return;
        }
        match message {
            M::Ask { id, key, name, ask } => self.coordinate(machine, (from, id), key, &name, ask),
            M::Answered { id, answer } => self.verified(machine, id, answer),
            M::Produce { id, key, within, batch } => {
                self.begin_verification(machine, (from, id), key, within, Wanted::Batch(batch));
            }
            M::Commit { id, key, within, offsets } => {
                let wanted = Wanted::Offsets(offsets);
                self.begin_verification(machine, (from, id), key, within, wanted);
            }
            M::Offset { id, key, group, partition } => {
                let result = self.stable_offset(machine, key, &group, &partition);
                self.answer(machine, from, M::OffsetIs { id, result });
            }
            M::Mark { id, partition, mark } => {
                self.write_marker(machine, (from, id), &partition, mark);
            }
            M::Marked { id, result } => self.marked(machine, id, result),
            M::Read { id, key, leader_epoch, offset, elsewhere } => {
                let result = self.read_stable(machine, &key, (leader_epoch, elsewhere), offset);
                self.answer(machine, from, M::IsRead { id, result });
            }
            M::OffsetIs { .. } | M::IsRead { .. } => {}
        }
    }

    /// Before version 2, a request does not identify its transaction. An abandoned connection
    /// almost never delivers a request this late, so the simulation drops it.
    fn comes_too_late(&self, from: usize, message: &TransactionMessage) -> bool {
        use TransactionMessage as M;
        if let M::Mark { id, mark, .. } = message {
            let sender = self.machines.get(from).and_then(|of| of.process.as_ref());
            return mark.version < 2 && !sender.is_some_and(|of| of.marking.contains_key(id));
        }
        let (M::Ask { id, .. } | M::Produce { id, .. } | M::Commit { id, .. }) = message else {
            return false;
        };
        let client = from.checked_sub(self.machines.len()).and_then(|of| self.clients.get(of));
        let Some(Kind::Transactor(of)) = client.map(|client| &client.kind) else { return false };
        !of.version.raises_epoch() && !of.awaits(*id)
    }

    pub(super) fn answer(&mut self, machine: usize, to: usize, answer: TransactionMessage) {
        self.send(machine, to, Message::Transaction(Box::new(answer)));
    }

    /// Rejects partitions missing from the coordinator's metadata, as the broker's API does. The
    /// coordinator would treat them as deleted and send no marker.
    fn knows_partitions(&mut self, machine: usize, ask: &Ask) -> Result<(), ErrorCode> {
        let partitions = match ask {
            Ask::Add { partitions, .. } => partitions.as_slice(),
            Ask::Verify { partition, .. } => std::slice::from_ref(partition),
            Ask::Initialize { .. } | Ask::End { .. } => &[],
        };
        let Some(process) = self.process(machine) else { return Ok(()) };
        let known = partitions.iter().all(|of| process.applied.partition(&of.0, of.1).is_some());
        known.then_some(()).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
    }

    /// Handles a request to the transaction coordinator.
    fn coordinate(&mut self, machine: usize, who: (usize, u64), key: Key, name: &Str, ask: Ask) {
        let refused = match &ask {
            Ask::Initialize { .. } => |error| Answer::Initialized(Err(error)),
            Ask::Add { .. } | Ask::Verify { .. } => |error| Answer::Added(Err(error)),
            Ask::End { .. } => |error| Answer::Ended(Err(error)),
        };
        let leads = self.leads_transactions(machine, &key);
        let served = leads.and_then(|()| self.knows_partitions(machine, &ask)).and_then(|()| {
            self.with_transactions(machine, key, |of, now| match ask {
                Ask::Initialize { expected, timeout_ms } => {
                    let ask = Initialize { expected, timeout_ms: Some(timeout_ms) };
                    of.init_producer_id(name, ask, who, now)
                }
                Ask::Add { producer, partitions, version } => {
                    of.add_partitions(name, producer, &partitions, version, who, now)
                }
                Ask::Verify { producer, partition } => {
                    let codes = of.verify_partitions(name, producer, &[partition]);
                    let code = codes.first().copied().unwrap_or(ErrorCode::UNKNOWN_SERVER_ERROR);
                    let result = if code == ErrorCode::NONE { Ok(()) } else { Err(code) };
                    vec![Output::Answer(who, Answer::Added(result))]
                }
                Ask::End { producer, commit, version } => {
                    of.end(name, End { producer, commit, version }, who, now)
                }
            })
        });
        if let Err(error) = served {
            self.answer_transaction(machine, who, refused(error));
        }
    }

    /// Checks that this machine considers itself the partition leader.
    fn leads_transactions(&mut self, machine: usize, key: &Key) -> Result<(), ErrorCode> {
        let process = self.process(machine).filter(|process| process.serving);
        let hosted = process.and_then(|process| process.partitions.get(key));
        let hosted = hosted.filter(|of| &*of.topic == TRANSACTIONS_TOPIC);
        let led = hosted.filter(|of| of.replica.serve(-1).is_ok());
        led.map(drop).ok_or(ErrorCode::NOT_COORDINATOR)
    }

    /// Reads records of completed transactions, with the list of aborted transactions.
    fn read_stable(
        &mut self,
        machine: usize,
        key: &Key,
        (leader_epoch, elsewhere): (i32, bool),
        offset: i64,
    ) -> Result<Stable, ErrorCode> {
        let max_bytes = self.plan.fetch_bytes;
        let (hasty, tells_all) =
            (self.has(Mistake::ReadsUndecided), self.has(Mistake::AbortedNotTold));
        let process = self.process(machine).filter(|process| process.serving);
        let process = process.ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        let hosted = process.partitions.get(key).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
        let replica = &hosted.replica;
        let may = match elsewhere {
            true => replica.serve_any(leader_epoch),
            false => replica.serve(leader_epoch),
        };
        may.map_err(replica::ServeError::code)?;
        let end = if hasty { replica.high_watermark() } else { replica.last_stable() }.offset;
        if !(hosted.replica.log().start_offset()..=hosted.replica.log().end_offset())
            .contains(&offset)
        {
            return Err(ErrorCode::OFFSET_OUT_OF_RANGE);
        }
        let bytes = match hasty {
            true => hosted.serve_read(offset, max_bytes, true)?,
            false => hosted.serve_read_stable(offset, max_bytes)?,
        };
        if tells_all {
            return Ok(Stable { end, bytes, aborted: Vec::new() });
        }
        let aborted = hosted.replica.log().aborted_between(offset, end).run(false);
        let aborted = aborted.map_err(|_| ErrorCode::KAFKA_STORAGE_ERROR)?.unwrap_or_default();
        Ok(Stable { end, bytes, aborted })
    }

    /// Executes a coordinator's outputs and any follow-up outputs.
    pub(super) fn carry_out_transactions(&mut self, machine: usize, key: Key, outputs: Outputs) {
        let (mut outputs, mut waits) = (VecDeque::from(outputs), Vec::new());
        let hasty = self.has(Mistake::TransactionsDecidedEarly);
        let sleeps = self.has(Mistake::TransactionsNeverLate);
        while let Some(output) = outputs.pop_front() {
            let now = self.transactions_now(machine);
            let Some(of) = self.transactions(machine, &key) else { return };
            let epoch = of.epoch;
            match output {
                Output::Append(write) => {
                    let appended = self.append_transactions(machine, key, &write);
                    let base_offset = appended.as_ref().map(Appended::base).map_err(|code| *code);
                    let of = self.transactions(machine, &key);
                    if let Some(coordinator) = of.and_then(|of| of.coordinator.as_mut()) {
                        outputs.extend(coordinator.appended(&write, base_offset, now));
                        if let (Ok(base), true) = (base_offset, hasty) {
                            let end = base + write.records.len() as i64;
                            outputs.extend(coordinator.committed(end, now));
                        }
                    }
                    let what = Waited::Transaction { epoch, write: write.id };
                    waits.extend(appended.map(|appended| (what, appended)));
                }
                Output::Answer(who, answer) => self.answer_transaction(machine, who, answer),
                Output::Mark(markers) => outputs.extend(self.send_markers(machine, key, &markers)),
                Output::NewProducerId(number) => {
                    let purpose = Purpose::ProducerId { key, epoch, number };
                    self.call(machine, Call::ProducerIds, purpose, PRODUCER_ID_MS);
                }
                Output::WakeAt(_) if sleeps => {}
                Output::WakeAt(at_ms) => {
                    of.wake_at = at_ms;
                    let delay = at_ms.saturating_sub(now.monotonic_ms);
                    self.task(machine, delay.max(1), Task::Transactions(key, epoch));
                }
            }
        }
        // Immediate commits reach the coordinator before any other event.
        for (what, appended) in waits {
            self.wait(machine, key, (machine, 0), what, appended);
        }
    }

    fn append_transactions(
        &mut self,
        machine: usize,
        key: Key,
        write: &Write,
    ) -> Result<Appended, ErrorCode> {
        let (_, wall) = self.clocks(machine);
        let batch = record_batch(wall, &write.records).ok_or(ErrorCode::UNKNOWN_SERVER_ERROR)?;
        self.append_checked(machine, key, &batch, Check::Coordinator(None))
    }

    /// Seeds the log with producers whose epochs are nearly exhausted.
    pub(super) fn write_old_ids(&mut self, machine: usize, key: Key) {
        let (_, wall) = self.clocks(machine);
        let records = (0..self.plan.transactions.ids).filter_map(|number| {
            let (id, epoch) = (i64::MAX / 2 + number as i64, i16::MAX - 12);
            let mut old = Transaction::new(id, 1_000, wall);
            old.producer.epoch = epoch;
            record::encode(&Str::from(format!("x{number}")), Some(&old)).ok()
        });
        let batch = record_batch(wall, &records.collect::<Vec<_>>());
        let appended = batch.map(|batch| self.append(machine, key, &batch));
        if let Some(Ok(appended)) = appended {
            let what = Waited::Transaction { epoch: -1, write: 0 };
            self.wait(machine, key, (machine, 0), what, appended);
        }
    }

    pub(super) fn answer_transaction(
        &mut self,
        machine: usize,
        (to, id): (usize, u64),
        answer: Answer,
    ) {
        let answer = TransactionMessage::Answered { id, answer };
        self.send(machine, to, Message::Transaction(Box::new(answer)));
    }

    /// Handles an advance of the partition's high watermark.
    pub(super) fn transactions_committed(&mut self, machine: usize, key: Key) {
        let Some(process) = self.process(machine) else { return };
        let Some(hosted) = process.partitions.get(&key) else { return };
        let mark = hosted.replica.high_watermark().offset;
        let is_loaded = hosted.transactions.as_ref().is_some_and(|of| of.coordinator.is_some());
        if is_loaded && hosted.replica.is_leader() {
            let _ = self.with_transactions(machine, key, |of, now| of.committed(mark, now));
        }
    }

    /// Handles the commit or timeout of transaction state records.
    pub(super) fn transaction_written(
        &mut self,
        machine: usize,
        key: Key,
        (epoch, write): (i32, u64),
        result: Result<(), ErrorCode>,
    ) {
        let is_led = self.transactions(machine, &key).is_some_and(|of| of.epoch == epoch);
        if let (Err(error), true) = (result, is_led) {
            let _ = self.with_transactions(machine, key, |of, _| of.timed_out(write, error));
        }
    }

    /// Handles the response to a producer id request, or its timeout.
    pub(super) fn given_producer_id(
        &mut self,
        machine: usize,
        (key, epoch, number): (Key, i32, u64),
        reply: Option<Reply>,
    ) -> Result<(), String> {
        let producer_id = match reply {
            Some(Reply::ProducerIds(first)) => Ok(first),
            _ => Err(ErrorCode::COORDINATOR_NOT_AVAILABLE),
        };
        if let Ok(first) = producer_id {
            self.checker.producer_id_given(first)?;
        }
        if self.transactions(machine, &key).is_some_and(|of| of.epoch == epoch) {
            let _ = self.with_transactions(machine, key, |of, now| {
                of.producer_id(number, producer_id, now)
            });
        }
        Ok(())
    }
}
