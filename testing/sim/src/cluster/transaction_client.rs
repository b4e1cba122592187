//! [`Transactor`]: a transactional producer, one request after the other. Two have the same transactional id: what one begins may be ended
//! by the other, which takes its place.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;

use bytes::Bytes;
use protocol::Str;
use transactions::{Producer, TopicPartition, TransactionVersion};

use super::DATA_TOPIC;
use super::client::Kind;
use super::message::{GroupOffsets, Key};
use super::plan::Plan;
use super::transaction_message::{Ask, TransactionMessage, Within};

/// Transactions that are committed after everything is healed.
const LAST_TRANSACTIONS: u32 = 2;

/// A transactional producer.
pub(super) struct Transactor {
    /// Of the transactional id.
    pub(super) number: usize,
    /// It goes on when everything is healed; the other one with its id does not.
    pub(super) stays: bool,
    /// It works as before version 2, whatever the cluster can do.
    pub(super) is_old: bool,
    /// What its transaction works by.
    pub(super) version: TransactionVersion,
    timeout_ms: i32,
    pub(super) producer: Producer,
    /// Whether it has begun a transaction under its present epoch.
    pub(super) has_used_epoch: bool,
    /// Of its transaction.
    pub(super) transaction: i64,
    /// What it does next; the first is under way.
    pub(super) todo: VecDeque<Todo>,
    pub(super) sent: Option<Sent>,
    /// It stands still.
    pub(super) rests_until: u64,
    /// The next sequence number of each partition.
    pub(super) sequences: BTreeMap<i32, i32>,
    /// The next transaction when InitProducerId was sent.
    pub(super) asked_at: i64,
    pub(super) after_healing: u32,
}

/// A step of a producer.
#[derive(Debug, Clone)]
pub(super) enum Todo {
    Initialize(Option<Producer>),
    ReadOffset,
    Add(Vec<TopicPartition>),
    /// Batches to several partitions, at the same time.
    Write(Vec<Out>),
    CommitOffset,
    End(bool),
    /// It stands still for so long.
    Rest(u64),
}

/// A batch that is not acknowledged yet.
#[derive(Clone)]
pub(super) struct Out {
    pub(super) lane: i32,
    pub(super) batch: Bytes,
    /// All the times that it was sent.
    pub(super) ids: Vec<u64>,
    /// Sent again when this is over.
    pub(super) until: u64,
}

impl fmt::Debug for Out {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.lane)
    }
}

/// The request that is under way.
#[derive(Debug)]
pub(super) struct Sent {
    /// All the times that it was sent.
    pub(super) ids: Vec<u64>,
    pub(super) until: u64,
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

    /// Whether it waits for the answer to this request.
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

    /// Nothing is left of what it knew.
    pub(super) fn begin_anew(&mut self) {
        self.sent = None;
        self.todo = VecDeque::from([Todo::Initialize(None)]);
    }

    /// What a request says, and the partition whose leader it goes to.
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
}
