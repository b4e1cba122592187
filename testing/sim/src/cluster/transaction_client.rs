//! A transactional producer that runs each transaction's steps sequentially. Two producers share
//! each transactional id, so either may fence the other and end its transaction.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;

use bytes::Bytes;
use protocol::records::{BatchBuilder, Compression};
use protocol::{ErrorCode, Str};
use transactions::{Answer, Producer, TopicPartition, TransactionVersion};

use super::DATA_TOPIC;
use super::client::{ANSWER_MS, Kind};
use super::message::{GroupOffsets, Key, Message};
use super::plan::Plan;
use super::transaction_message::{Ask, TransactionMessage, Within};
use super::world::World;

/// Transactions to commit after healing.
const LAST_TRANSACTIONS: u32 = 2;

pub(super) struct Transactor {
    /// Index of the transactional id.
    pub(super) number: usize,
    /// Whether this producer, of the two sharing its id, continues after healing.
    pub(super) stays: bool,
    /// Whether it uses the protocol from before version 2, regardless of cluster support.
    pub(super) is_old: bool,
    /// Protocol version of the current transaction.
    pub(super) version: TransactionVersion,
    timeout_ms: i32,
    pub(super) producer: Producer,
    /// Whether it has begun a transaction under its present epoch.
    pub(super) has_used_epoch: bool,
    /// Number of the current transaction.
    pub(super) transaction: i64,
    /// Pending steps. The first is in progress.
    pub(super) todo: VecDeque<Todo>,
    pub(super) sent: Option<Sent>,
    /// The producer is paused until this time.
    pub(super) rests_until: u64,
    /// The next sequence number of each partition.
    pub(super) sequences: BTreeMap<i32, i32>,
    /// The next transaction when InitProducerId was sent.
    pub(super) asked_at: i64,
    pub(super) after_healing: u32,
}

#[derive(Debug, Clone)]
pub(super) enum Todo {
    Initialize(Option<Producer>),
    ReadOffset,
    Add(Vec<TopicPartition>),
    /// Concurrent batches to several partitions.
    Write(Vec<Out>),
    CommitOffset,
    End(bool),
    /// Pauses for this duration.
    Rest(u64),
}

/// A batch that is not acknowledged yet.
#[derive(Clone)]
pub(super) struct Out {
    pub(super) lane: i32,
    pub(super) batch: Bytes,
    /// Request ids of all attempts.
    pub(super) ids: Vec<u64>,
    /// Retry deadline.
    pub(super) until: u64,
}

impl fmt::Debug for Out {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.lane)
    }
}

/// The in-flight request.
#[derive(Debug)]
pub(super) struct Sent {
    /// Request ids of all attempts.
    pub(super) ids: Vec<u64>,
    pub(super) until: u64,
}

fn batch(number: i64, producer: Producer, sequence: i32, records: &[(i32, u32)]) -> Option<Bytes> {
    let mut builder = BatchBuilder::new(Compression::None);
    for (lane, record) in records {
        let value = format!("{number}/{lane}/{record}");
        builder.append(1_780_000_000_000, None, Some(value.as_bytes()), &[]).ok()?;
    }
    builder.set_producer(producer.id, producer.epoch, sequence);
    builder.set_transactional(true);
    builder.build().ok()
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Heard {
    Coordinator(Answer),
    /// The result of a produce or offset commit.
    Written(Result<(), ErrorCode>),
    Offset(Result<i64, ErrorCode>),
}

impl World {
    pub(super) fn begin_transaction(&mut self, client: usize) {
        let (healed, count) = (self.healed, self.plan.data_partitions);
        let finalized = self.plan.transactions.version(self.now(), 90 * client as u64);
        let churn = (count..self.plan.lanes())
            .find(|lane| self.clients[client].topic_of(&self.plan, *lane).is_some());
        let Kind::Transactor(of) = &mut self.clients[client].kind else { return };
        let is_new = finalized.raises_epoch() && !of.is_old;
        if is_new && of.has_used_epoch {
            // Bump the epoch when upgrading to version 2, as Kafka's producer and ours do. A
            // partition still awaiting the last transaction's marker would otherwise add new
            // records to that transaction.
            of.todo = VecDeque::from([Todo::Initialize(Some(of.producer))]);
            return;
        }
        let number = self.checker.transactions.begins(of.number);
        (of.transaction, of.has_used_epoch) = (number, true);
        of.version = if is_new { TransactionVersion::V2 } else { TransactionVersion::V0 };
        let mut lanes: Vec<i32> = (0..count).filter(|_| self.random.bool()).collect();
        lanes.extend(churn.filter(|_| self.random.bool()));
        if lanes.is_empty() {
            lanes.push(self.random.i32(0..count));
        }
        let mut todo = VecDeque::new();
        for round in 0..self.random.usize(1..=3) {
            let mut outs = Vec::new();
            let mut chosen = lanes.clone();
            chosen.retain(|_| round == 0 || self.random.bool());
            for lane in chosen {
                // Records in the churn topic are not checked.
                let checker = &mut self.checker.transactions;
                let mut writes = || if lane < count { checker.writes(number, lane) } else { 0 };
                let records: Vec<(i32, u32)> =
                    (0..self.random.usize(1..4)).map(|_| (lane, writes())).collect();
                let sequence = of.sequences.entry(lane).or_default();
                let batch = batch(number, of.producer, *sequence, &records);
                outs.extend(batch.map(|batch| Out { lane, batch, ids: Vec::new(), until: 0 }));
                *sequence += records.len() as i32;
            }
            if !outs.is_empty() {
                todo.push_back(Todo::Write(outs));
            }
        }
        let commits_offset = self.random.bool();
        if commits_offset {
            self.checker.transactions.commits_offset(number);
            todo.insert(self.random.usize(..=todo.len()), Todo::CommitOffset);
        }
        if !of.version.raises_epoch() {
            let partition = |lane: &i32| {
                let (topic, index) = self.plan.lane(*lane);
                (Str::from_static(topic), index)
            };
            let data = lanes.iter().map(partition);
            let offsets = commits_offset.then(Self::offsets_partition);
            todo.push_front(Todo::Add(data.chain(offsets).collect()));
        }
        if !healed && self.random.u8(..12) == 0 {
            let long = self.random.u64(..4_000);
            todo.insert(self.random.usize(..=todo.len()), Todo::Rest(long));
        }
        todo.push_back(Todo::End(healed || self.random.u8(..4) > 0));
        of.todo = todo;
    }

    pub(super) fn transactor_acts(&mut self, client: usize) {
        let (now, healed) = (self.now(), self.healed);
        let dies = !healed && self.random.u8(..150) == 0;
        let Kind::Transactor(of) = &mut self.clients[client].kind else { return };
        if dies {
            of.start_over();
            self.say(|| format!("client {client} has forgotten its transaction"));
            return;
        }
        if now < of.rests_until || of.sent.as_ref().is_some_and(|sent| now < sent.until) {
            return;
        }
        let begins = |todo: &Todo| !matches!(todo, Todo::Initialize(_) | Todo::ReadOffset);
        if healed && !of.stays && !of.todo.front().is_some_and(begins) {
            // A retry would fence the other producer again.
            (of.sent, of.todo) = (None, VecDeque::new());
        }
        match of.todo.front() {
            None if healed && of.is_done() => {}
            None if of.producer.id < 0 => of.start_over(),
            None => self.begin_transaction(client),
            Some(Todo::Rest(ms)) => {
                of.rests_until = if healed { now } else { now + ms };
                of.todo.pop_front();
            }
            Some(Todo::Write(_)) => self.send_batches(client),
            Some(_) => self.send_next(client),
        }
    }

    /// Sends or retries the next request.
    fn send_next(&mut self, client: usize) {
        let (until, next) = (self.now() + ANSWER_MS, self.checker.transactions.next());
        let of = &self.clients[client];
        let Kind::Transactor(transactor) = &of.kind else { return };
        let Some(todo) = transactor.todo.front().cloned() else { return };
        let leader = match &todo {
            Todo::CommitOffset | Todo::ReadOffset => of.coordinator(),
            _ => of.leader(transactions::TRANSACTIONS_TOPIC, 0),
        };
        let Some((key, leader, _)) = leader else { return self.ask_metadata(client) };
        let id = self.clients[client].id();
        let Kind::Transactor(of) = &mut self.clients[client].kind else { return };
        let Some(message) = of.message(id, &todo, key) else { return };
        if of.sent.is_none() {
            match todo {
                Todo::Initialize(_) => of.asked_at = next,
                Todo::End(true) => self.checker.transactions.asks_to_commit(of.transaction),
                _ => {}
            }
        }
        let sent = of.sent.get_or_insert_with(|| Sent { ids: Vec::new(), until });
        sent.ids.push(id);
        sent.until = until;
        self.client_sends(client, leader, Message::Transaction(Box::new(message)));
    }

    fn send_batches(&mut self, client: usize) {
        let now = self.now();
        let Kind::Transactor(of) = &self.clients[client].kind else { return };
        let (within, Some(Todo::Write(outs))) = (of.within(), of.todo.front()) else { return };
        let due = outs.iter().enumerate().filter(|(_, out)| out.until <= now);
        let due: Vec<_> = due.map(|(at, out)| (at, out.lane, out.batch.clone())).collect();
        for (at, lane, batch) in due {
            let Some((key, leader, _)) =
                self.clients[client].lane_leader(&self.plan, lane as usize)
            else {
                if lane >= self.plan.data_partitions {
                    return self.abort(client);
                }
                self.ask_metadata(client);
                continue;
            };
            let id = self.clients[client].id();
            let Kind::Transactor(of) = &mut self.clients[client].kind else { return };
            if let Some(Todo::Write(outs)) = of.todo.front_mut() {
                outs[at].ids.push(id);
                outs[at].until = now + ANSWER_MS;
            }
            let message = TransactionMessage::Produce { id, key, within: within.clone(), batch };
            self.client_sends(client, leader, Message::Transaction(Box::new(message)));
        }
    }

    pub(super) fn abort(&mut self, client: usize) {
        if let Kind::Transactor(of) = &mut self.clients[client].kind {
            (of.sent, of.todo) = (None, VecDeque::from([Todo::End(false)]));
        }
    }

    pub(super) fn transactor_hears(
        &mut self,
        client: usize,
        id: u64,
        heard: Heard,
    ) -> Result<(), String> {
        let (retry, healed) = (self.now() + self.random.u64(5..40), self.healed);
        let (again, looks) = (self.random.u8(..8) == 0, self.random.bool());
        let Kind::Transactor(of) = &mut self.clients[client].kind else { return Ok(()) };
        if !of.awaits(id) {
            return Ok(());
        }
        let Some(todo) = of.todo.front().cloned() else { return Ok(()) };
        let number = of.transaction;
        let checker = &mut self.checker.transactions;
        let error = match heard {
            Heard::Coordinator(Answer::Initialized(Ok(producer))) => {
                of.begin_with(producer);
                of.todo = VecDeque::from([Todo::ReadOffset]);
                checker.given(client, producer, true)?;
                None
            }
            Heard::Offset(Ok(offset)) => {
                of.todo.pop_front();
                checker.offset_read(of.number, of.asked_at, offset)?;
                None
            }
            Heard::Coordinator(Answer::Ended(Ok(next))) => {
                let committed = matches!(todo, Todo::End(true));
                checker.ended(number, committed, "an answer")?;
                of.todo.pop_front();
                of.after_healing += u32::from(healed && committed);
                if let Some(next) = next {
                    of.begin_with(next);
                    checker.given(client, next, false)?;
                }
                // After an abort, it is unknown whether the last sequence numbers were written.
                let is_unsure = !committed && next.is_none();
                if (is_unsure || again) && (of.stays || !healed) {
                    of.todo.push_back(Todo::Initialize(Some(of.producer)));
                } else if looks {
                    of.asked_at = number + 1;
                    of.todo.push_back(Todo::ReadOffset);
                }
                None
            }
            Heard::Coordinator(Answer::Added(Ok(()))) | Heard::Written(Ok(())) => {
                of.done_with(id);
                None
            }
            Heard::Coordinator(
                Answer::Initialized(Err(error))
                | Answer::Added(Err(error))
                | Answer::Ended(Err(error)),
            )
            | Heard::Written(Err(error))
            | Heard::Offset(Err(error)) => Some(error),
        };
        let Some(error) = error else {
            of.sent = None;
            self.say(|| format!("client {client}, transaction {number}: {todo:?}: {heard:?}"));
            self.transactor_acts(client);
            return Ok(());
        };
        self.say(|| format!("client {client}, transaction {number}: {todo:?}: {}", error.name()));
        self.transactor_fails(client, &todo, error, (id, retry))
    }

    fn transactor_fails(
        &mut self,
        client: usize,
        todo: &Todo,
        error: ErrorCode,
        (id, retry): (u64, u64),
    ) -> Result<(), String> {
        use ErrorCode as E;
        let healed = self.healed;
        let Kind::Transactor(of) = &mut self.clients[client].kind else { return Ok(()) };
        let is_open = !matches!(todo, Todo::Initialize(_) | Todo::ReadOffset | Todo::End(_));
        match error {
            E::CONCURRENT_TRANSACTIONS
            | E::COORDINATOR_NOT_AVAILABLE
            | E::COORDINATOR_LOAD_IN_PROGRESS
            | E::NOT_COORDINATOR
            | E::NOT_LEADER_OR_FOLLOWER
            | E::NOT_ENOUGH_REPLICAS
            | E::NOT_ENOUGH_REPLICAS_AFTER_APPEND
            | E::REQUEST_TIMED_OUT
            | E::KAFKA_STORAGE_ERROR
            | E::UNKNOWN_TOPIC_OR_PARTITION
            | E::UNSTABLE_OFFSET_COMMIT => {
                if let Some(sent) = &mut of.sent {
                    sent.until = retry;
                } else if let Some(Todo::Write(outs)) = of.todo.front_mut() {
                    let out = outs.iter_mut().find(|out| out.ids.last() == Some(&id));
                    out.into_iter().for_each(|out| out.until = retry);
                }
                self.ask_metadata(client);
            }
            E::TRANSACTION_ABORTABLE
            | E::INVALID_PRODUCER_EPOCH
            | E::OUT_OF_ORDER_SEQUENCE_NUMBER
            | E::INVALID_TXN_STATE
                if is_open =>
            {
                self.abort(client);
            }
            E::PRODUCER_FENCED
            | E::INVALID_PRODUCER_EPOCH
            | E::INVALID_PRODUCER_ID_MAPPING
            | E::INVALID_TXN_STATE => {
                of.start_over();
                if !healed {
                    // Let the other producer run.
                    of.todo.push_front(Todo::Rest(self.random.u64(..2_500)));
                }
            }
            _ => return Err(format!("client {client} is answered {} to {todo:?}", error.name())),
        }
        Ok(())
    }
}

impl Transactor {
    pub(super) fn all(plan: &Plan) -> impl Iterator<Item = Kind> + use<> {
        let count = plan.transactions.ids;
        (0..2 * count).map(move |n| {
            Kind::Transactor(Self {
                number: n % count,
                stays: n < count,
                is_old: n % 4 == 3,
                version: TransactionVersion::V0,
                timeout_ms: [900, 2_500, 8_000][n % 3],
                producer: Producer { id: -1, epoch: -1 },
                has_used_epoch: false,
                transaction: 0,
                todo: VecDeque::new(),
                sent: None,
                rests_until: 0,
                sequences: BTreeMap::new(),
                asked_at: 0,
                after_healing: 0,
            })
        })
    }

    pub(super) fn group(&self) -> Str {
        Str::from(format!("t{}", self.number))
    }

    pub(super) fn awaits(&self, id: u64) -> bool {
        let outs = match self.todo.front() {
            Some(Todo::Write(outs)) => &outs[..],
            _ => &[],
        };
        let sent = self.sent.iter().flat_map(|sent| &sent.ids);
        sent.chain(outs.iter().flat_map(|out| &out.ids)).any(|of| *of == id)
    }

    pub(super) fn is_done(&self) -> bool {
        self.todo.is_empty() && (!self.stays || self.after_healing >= LAST_TRANSACTIONS)
    }

    /// Resets all producer state.
    pub(super) fn start_over(&mut self) {
        self.sent = None;
        self.todo = VecDeque::from([Todo::Initialize(None)]);
    }

    /// Builds the request for `todo`, addressed to the leader of `key`.
    pub(super) fn message(&self, id: u64, todo: &Todo, key: Key) -> Option<TransactionMessage> {
        let (producer, version) = (self.producer, self.version);
        let ask = match todo {
            Todo::Initialize(expected) => {
                Ask::Initialize { expected: *expected, timeout_ms: self.timeout_ms }
            }
            Todo::Add(partitions) => Ask::Add { producer, partitions: partitions.clone(), version },
            Todo::End(commit) => Ask::End { producer, commit: *commit, version },
            Todo::CommitOffset => {
                let offsets = GroupOffsets {
                    group: self.group(),
                    member: Str::EMPTY,
                    generation: -1,
                    offsets: vec![(protocol::TopicPartition::new(DATA_TOPIC, 0), self.transaction)],
                };
                return Some(TransactionMessage::Commit {
                    id,
                    key,
                    within: self.within(),
                    offsets,
                });
            }
            Todo::ReadOffset => {
                let (group, partition) = (self.group(), (Str::from_static(DATA_TOPIC), 0));
                return Some(TransactionMessage::Offset { id, key, group, partition });
            }
            Todo::Write(_) | Todo::Rest(_) => return None,
        };
        Some(TransactionMessage::Ask { id, key, name: self.name(), ask })
    }

    fn name(&self) -> Str {
        Str::from(format!("x{}", self.number))
    }

    pub(super) fn within(&self) -> Within {
        let adds = self.version.raises_epoch();
        Within { name: self.name(), producer: self.producer, adds }
    }

    /// Marks a request as completed.
    fn done_with(&mut self, id: u64) {
        if let Some(Todo::Write(outs)) = self.todo.front_mut() {
            outs.retain(|out| !out.ids.contains(&id));
            if !outs.is_empty() {
                return;
            }
        }
        self.todo.pop_front();
    }

    /// Switches to a new epoch and resets the sequence numbers.
    fn begin_with(&mut self, producer: Producer) {
        (self.producer, self.has_used_epoch) = (producer, false);
        self.sequences.clear();
    }
}
