//! Transaction verification and markers on partition leaders. As in `broker::transactions::verify`,
//! a leader verifies a transaction with its coordinator before the first append.

use bytes::Bytes;
use groups::EndedTransaction;
use protocol::records::{Batch, TransactionMarker};
use protocol::{ErrorCode, Str};
use storage::producers::Verification;
use transactions::{Answer, Markers, TRANSACTIONS_TOPIC, TopicPartition, TransactionVersion};

use super::event::Task;
use super::hosted::{Appended, Check, Hosted, Waited, refusal};
use super::message::{GroupAnswer, GroupOffsets, Key, Message};
use super::transaction_coordinator::Outputs;
use super::transaction_message::{Ask, Mark, TransactionMessage, Within};
use super::world::World;
use super::{Mistake, OFFSETS_TOPIC};

/// Timeout for the coordinator's response and for retries.
const VERIFY_TIMEOUT_MS: u64 = 500;
/// `add.partitions.to.txn.retry.backoff.ms`.
const AGAIN_MS: u64 = 10;
/// `add.partitions.to.txn.retry.backoff.max.ms`.
const LONGEST_MS: u64 = 80;
/// Timeout of a marker request.
const MARKER_TIMEOUT_MS: u64 = 900;

/// A pending transactional append.
#[derive(Debug, Clone)]
pub(super) enum Wanted {
    Batch(Bytes),
    /// A group's consumed offsets.
    Offsets(GroupOffsets),
}

/// An append awaiting the coordinator's response.
#[derive(Debug, Clone)]
pub(super) struct Verifying {
    who: (usize, u64),
    key: Key,
    within: Within,
    wanted: Wanted,
    verification: Verification,
    /// Retry deadline while the coordinator completes the previous transaction.
    again_until: u64,
}

/// Maps a verification error to the error returned to the producer.
fn for_producer(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::PRODUCER_FENCED => ErrorCode::INVALID_PRODUCER_EPOCH,
        ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
        | ErrorCode::COORDINATOR_NOT_AVAILABLE
        | ErrorCode::NOT_COORDINATOR => ErrorCode::NOT_ENOUGH_REPLICAS,
        other => other,
    }
}

#[derive(Debug)]
pub(super) struct Marking {
    /// The coordinator's partition and leader epoch.
    key: Key,
    epoch: i32,
    markers: Markers,
    partition: TopicPartition,
}

impl World {
    /// Appends immediately if the transaction is ongoing, otherwise after verification.
    pub(super) fn begin_verification(
        &mut self,
        machine: usize,
        who: (usize, u64),
        key: Key,
        within: Within,
        wanted: Wanted,
    ) {
        let (_, wall) = self.clocks(machine);
        let again_until = self.now() + LONGEST_MS;
        let Some(process) = self.process(machine).filter(|process| process.serving) else {
            return self.refuse(machine, who, &wanted, ErrorCode::NOT_LEADER_OR_FOLLOWER);
        };
        let Some(hosted) = process.partitions.get_mut(&key) else {
            return self.refuse(machine, who, &wanted, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        };
        let sequence = match &wanted {
            Wanted::Batch(batch) => Batch::parse(batch).map_or(0, |of| of.header().base_sequence),
            Wanted::Offsets(_) => 0,
        };
        let begun = hosted.replica.serve(-1).map_err(replica::ServeError::code).and_then(|()| {
            let producers = hosted.replica.log_mut().producers_mut();
            let batch = (within.producer.epoch, sequence);
            let begun = producers.begin_verification(within.producer.id, batch, within.adds, wall);
            begun.map_err(refusal)
        });
        let unverified = self.has(Mistake::TransactionsUnverified);
        match begun {
            Ok(Some(verification)) if unverified => {
                self.append_within(machine, who, key, (&within, Some(verification)), wanted);
            }
            Ok(Some(verification)) => {
                let of = Verifying { who, key, within, wanted, verification, again_until };
                self.verify(machine, of);
            }
            Ok(None) => self.append_within(machine, who, key, (&within, None), wanted),
            Err(error) => self.refuse(machine, who, &wanted, error),
        }
    }

    fn verify(&mut self, machine: usize, of: Verifying) {
        let Some(process) = self.process(machine) else { return };
        let image = &process.applied;
        let partition = image.partition(TRANSACTIONS_TOPIC, 0);
        let coordinator = partition.and_then(|of| usize::try_from(of.leader).ok());
        let topics = (image.topic(TRANSACTIONS_TOPIC), image.topic_by_id(&of.key.0));
        let (Some(to), (Some(ids), Some(topic))) = (coordinator, topics) else {
            let error = ErrorCode::NOT_ENOUGH_REPLICAS;
            return self.refuse(machine, of.who, &of.wanted, error);
        };
        let (key, partition) = ((ids.id, 0), (topic.name.clone(), of.key.1));
        let (producer, name) = (of.within.producer, of.within.name.clone());
        let ask = match of.within.adds {
            true => {
                let (partitions, version) = (vec![partition], TransactionVersion::V2);
                Ask::Add { producer, partitions, version }
            }
            false => Ask::Verify { producer, partition },
        };
        let id = process.id();
        process.verifying.insert(id, of);
        self.answer(machine, to, TransactionMessage::Ask { id, key, name, ask });
        self.task(machine, VERIFY_TIMEOUT_MS, Task::VerifyTimeout(id));
    }

    pub(super) fn verified(&mut self, machine: usize, id: u64, answer: Answer) {
        let Answer::Added(mut result) = answer else { return };
        if result == Err(ErrorCode::PRODUCER_FENCED) && self.has(Mistake::FencedTaken) {
            result = Ok(());
        }
        let now = self.now();
        let Some(process) = self.process(machine) else { return };
        let Some(of) = process.verifying.remove(&id) else { return };
        match result {
            Ok(()) => {
                let shown = Some(of.verification);
                self.append_within(machine, of.who, of.key, (&of.within, shown), of.wanted);
            }
            // The previous transaction is still completing. Retrying here saves the producer a
            // round trip.
            Err(ErrorCode::CONCURRENT_TRANSACTIONS)
                if of.within.adds && now + AGAIN_MS < of.again_until =>
            {
                process.verifying.insert(id, of);
                self.task(machine, AGAIN_MS, Task::VerifyAgain(id));
            }
            Err(error) => self.refuse(machine, of.who, &of.wanted, for_producer(error)),
        }
    }

    pub(super) fn verify_again(&mut self, machine: usize, id: u64) {
        let verifying = self.process(machine).and_then(|process| process.verifying.remove(&id));
        if let Some(of) = verifying {
            self.verify(machine, of);
        }
    }

    pub(super) fn verify_timeout(&mut self, machine: usize, id: u64) {
        let verifying = self.process(machine).and_then(|process| process.verifying.remove(&id));
        if let Some(of) = verifying {
            self.refuse(machine, of.who, &of.wanted, ErrorCode::NOT_ENOUGH_REPLICAS);
        }
    }

    pub(super) fn refuse(
        &mut self,
        machine: usize,
        (to, id): (usize, u64),
        of: &Wanted,
        error: ErrorCode,
    ) {
        let answer = match of {
            Wanted::Batch(_) => Message::Produced { id, result: Err(error) },
            Wanted::Offsets(_) => Message::GroupAnswered { id, told: GroupAnswer::Code(error) },
        };
        self.send(machine, to, answer);
    }

    fn append_within(
        &mut self,
        machine: usize,
        who: (usize, u64),
        key: Key,
        (within, shown): (&Within, Option<Verification>),
        wanted: Wanted,
    ) {
        match wanted {
            Wanted::Batch(ref batch) => {
                let was_fenced = self.checker.transactions.is_fenced(within.producer);
                match self.append_checked(machine, key, batch, Check::Client(shown)) {
                    Ok(appended) => {
                        let is_new = matches!(appended, Appended::New { .. });
                        let was_fenced = Some(within.producer).filter(|_| was_fenced && is_new);
                        let what = Waited::Produced { was_fenced };
                        self.wait(machine, key, who, what, appended);
                    }
                    Err(error) => self.refuse(machine, who, &wanted, error),
                }
            }
            Wanted::Offsets(offsets) => {
                self.commit_within(machine, who, key, (within, shown), &offsets);
            }
        }
    }

    /// Sends markers to the partition leaders and returns any immediate outputs.
    pub(super) fn send_markers(&mut self, machine: usize, key: Key, markers: &Markers) -> Outputs {
        let now = self.transactions_now(machine);
        let Some(process) = self.process(machine) else { return Vec::new() };
        let Some(epoch) = process.partitions.get(&key).and_then(|of| of.transactions.as_ref())
        else {
            return Vec::new();
        };
        let (epoch, mut known, mut sent) = (epoch.epoch, Vec::new(), Vec::new());
        for partition in &markers.partitions {
            let leader = process.applied.partition(&partition.0, partition.1).map(|of| of.leader);
            match leader {
                None => known.push((partition.clone(), ErrorCode::NONE)),
                Some(leader) if process.applied.broker(leader).is_none() => {
                    known.push((partition.clone(), ErrorCode::LEADER_NOT_AVAILABLE));
                }
                Some(leader) => {
                    let id = process.id();
                    let (markers, partition) = (markers.clone(), partition.clone());
                    sent.push((id, leader as usize, partition.clone()));
                    process.marking.insert(id, Marking { key, epoch, markers, partition });
                }
            }
        }
        let mark = Mark {
            producer: markers.producer,
            commit: markers.commit,
            coordinator_epoch: markers.coordinator_epoch,
            version: i8::try_from(markers.version.0).unwrap_or(i8::MAX),
        };
        for (id, leader, partition) in sent {
            let message = TransactionMessage::Mark { id, partition, mark };
            self.send(machine, leader, Message::Transaction(Box::new(message)));
            self.task(machine, MARKER_TIMEOUT_MS, Task::MarkTimeout(id));
        }
        let of = self.transactions(machine, &key).and_then(|of| of.coordinator.as_mut());
        match of {
            Some(coordinator) if !known.is_empty() => coordinator.marked(markers, known, now),
            _ => Vec::new(),
        }
    }

    /// Handles the response to a marker request, or its timeout.
    pub(super) fn marked(&mut self, machine: usize, id: u64, result: Result<(), ErrorCode>) {
        let Some(process) = self.process(machine) else { return };
        let Some(Marking { key, epoch, markers, partition }) = process.marking.remove(&id) else {
            return;
        };
        let result = if self.has(Mistake::MarkersSentOnce) { Ok(()) } else { result };
        if self.transactions(machine, &key).is_some_and(|of| of.epoch == epoch) {
            let answer = (partition, result.err().unwrap_or(ErrorCode::NONE));
            let _ =
                self.with_transactions(machine, key, |of, now| of.marked(&markers, [answer], now));
        }
    }

    /// Appends a marker to a local leader and responds once it is committed.
    pub(super) fn write_marker(
        &mut self,
        machine: usize,
        (from, id): (usize, u64),
        partition: &TopicPartition,
        mark: Mark,
    ) {
        let (_, wall) = self.clocks(machine);
        let (producer_id, epoch) = (mark.producer.id, mark.producer.epoch);
        let (coordinator_epoch, is_commit) = (mark.coordinator_epoch, mark.commit);
        let marker = TransactionMarker { coordinator_epoch, is_commit };
        let appended = self.key_of(machine, partition).and_then(|key| {
            let hosted = self.process(machine).and_then(|of| of.partitions.get(&key));
            if hosted.is_some_and(|of| of.is_offsets() && !has_groups(of)) {
                return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
            }
            let batch = marker.batch(producer_id, epoch, wall);
            let batch = batch.map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
            let check = Check::Marker(marker, mark.version);
            Ok((key, self.append_checked(machine, key, &batch, check)?))
        });
        match appended {
            Ok((key, appended)) => {
                let what = Waited::Marker { producer_id, is_commit };
                self.wait(machine, key, (from, id), what, appended);
            }
            Err(error) => self.answer_marker(machine, (from, id), Err(error)),
        }
    }

    /// Handles the commit or timeout of a marker.
    pub(super) fn marker_written(
        &mut self,
        machine: usize,
        key: Key,
        who: (usize, u64),
        ended: &EndedTransaction,
        result: Result<(), ErrorCode>,
    ) {
        let now = self.group_now(machine);
        let Some(process) = self.process(machine) else { return };
        let hosted = process.partitions.get_mut(&key);
        let mut result = result;
        if let Some(hosted) = hosted.filter(|of| result.is_ok() && of.is_offsets()) {
            // The coordinator may have been unloaded meanwhile, and be reloading without this
            // marker.
            match hosted.coordinator.as_mut().filter(|of| of.loaded) {
                Some(coordinator) => coordinator.groups.end_transaction(ended, now),
                None => result = Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
            }
        }
        self.answer_marker(machine, who, result);
    }

    fn answer_marker(
        &mut self,
        machine: usize,
        (to, id): (usize, u64),
        result: Result<(), ErrorCode>,
    ) {
        let answer = TransactionMessage::Marked { id, result };
        self.send(machine, to, Message::Transaction(Box::new(answer)));
    }

    fn key_of(
        &mut self,
        machine: usize,
        (topic, index): &TopicPartition,
    ) -> Result<Key, ErrorCode> {
        let process = self.process(machine).ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        let mut partitions = process.partitions.iter();
        let found = partitions.find(|(key, of)| key.1 == *index && *of.topic == **topic);
        found.map(|(key, _)| *key).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
    }

    pub(super) fn offsets_partition() -> TopicPartition {
        (Str::from_static(OFFSETS_TOPIC), 0)
    }
}

fn has_groups(hosted: &Hosted) -> bool {
    hosted.coordinator.as_ref().is_some_and(|of| of.loaded)
}
