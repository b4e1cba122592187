//! Before a partition takes the first records of a transaction, its leader asks the transaction's coordinator, as
//! `broker::transactions::verify` does.

use bytes::Bytes;
use protocol::ErrorCode;
use protocol::records::Batch;
use storage::producers::Verification;
use transactions::{Answer, TRANSACTIONS_TOPIC, TransactionVersion};

use super::Mistake;
use super::event::Task;
use super::hosted::{Appended, Check, refusal};
use super::message::{GroupAnswer, GroupOffsets, Key, Message};
use super::transaction_message::{Ask, TransactionMessage, Within};
use super::waits::Waited;
use super::world::World;

/// How long a leader waits for the coordinator's answer, and how long it asks again.
const ANSWER_MS: u64 = 500;
/// `add.partitions.to.txn.retry.backoff.ms`.
const AGAIN_MS: u64 = 10;
/// `add.partitions.to.txn.retry.backoff.max.ms`.
const LONGEST_MS: u64 = 80;

/// What is to be appended in a transaction.
#[derive(Debug, Clone)]
pub(super) enum Wanted {
    /// A producer's batch.
    Batch(Bytes),
    /// What a group has read.
    Offsets(GroupOffsets),
}

/// What waits for a coordinator's answer.
#[derive(Debug, Clone)]
pub(super) struct Verifying {
    who: (usize, u64),
    key: Key,
    within: Within,
    wanted: Wanted,
    verification: Verification,
    /// Until when the coordinator is asked again that is busy with the transaction before.
    again_until: u64,
}

impl World {
    /// Appends at once where the transaction runs already, else once the coordinator has agreed.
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

    /// Asks the coordinator of the transactional id.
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
        self.task(machine, ANSWER_MS, Task::VerifyTimeout(id));
    }

    /// The coordinator has answered.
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
            // The transaction before is ending: its producer begins the next without a round trip.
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
}

/// What a producer is told where the coordinator does not agree.
fn for_producer(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::PRODUCER_FENCED => ErrorCode::INVALID_PRODUCER_EPOCH,
        ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
        | ErrorCode::COORDINATOR_NOT_AVAILABLE
        | ErrorCode::NOT_COORDINATOR => ErrorCode::NOT_ENOUGH_REPLICAS,
        other => other,
    }
}
