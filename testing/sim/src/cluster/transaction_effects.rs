//! What a coordinator of transactions wants to be done, as `broker::transactions` does it around [`transactions::Coordinator`].

use std::collections::VecDeque;

use protocol::{ErrorCode, Str};
use transactions::coordinator::{Output, Write};
use transactions::{Answer, Transaction, record};

use super::Mistake;
use super::calls::Purpose;
use super::event::Task;
use super::hosted::{Appended, Check};
use super::message::{Call, Key, Message, Reply};
use super::reads::record_batch;
use super::transaction_coordinator::Outputs;
use super::transaction_message::TransactionMessage;
use super::waits::Waited;
use super::world::World;

/// How long a coordinator waits for a producer id.
const PRODUCER_ID_MS: u64 = 1_500;

impl World {
    /// Carries out what a coordinator wants, and what follows from that.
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
        // What is committed at once is the next thing that the coordinator hears of.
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

    /// What a coordinator of long ago has left: producers that have gone through almost all of their epochs.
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

    /// More of a partition is committed.
    pub(super) fn transactions_committed(&mut self, machine: usize, key: Key) {
        let Some(process) = self.process(machine) else { return };
        let Some(hosted) = process.partitions.get(&key) else { return };
        let mark = hosted.replica.high_watermark().offset;
        let is_loaded = hosted.transactions.as_ref().is_some_and(|of| of.coordinator.is_some());
        if is_loaded && hosted.replica.is_leader() {
            let _ = self.with_transactions(machine, key, |of, now| of.committed(mark, now));
        }
    }

    /// Records of transactional ids are committed, or will not be in time.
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

    /// The controller has given a coordinator a producer id, or has not answered.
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
