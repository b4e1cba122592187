//! [`Coordinator`]: the transactional ids of one partition of `__transaction_state` under one leadership, without I/O.
//!
//! ```text
//!  requests, producer ids, what became of writes and markers, time  ──▶  Coordinator
//!  Coordinator  ──▶  Output: append, answer, send markers, get a producer id, wake
//! ```
//!
//! Whoever owns it carries out the [`Output`]s of one call in their order and before the next call, so that its records are in the
//! log in the order of its decisions. A write has two ends: [`Coordinator::appended`], at once, and [`Coordinator::committed`], which
//! may come late or never. [`Coordinator::timed_out`] only says that the time of whoever waits is up.

mod requests;
mod timer;
mod writes;

use std::collections::{HashMap, VecDeque};

use protocol::{ErrorCode, Str};

use crate::transaction::{Producer, Transaction};
use crate::{Now, Replay, TransactionVersion};
use requests::Asked;
use timer::Timer;
use writes::{Change, Sending};

pub use requests::{End, unknown_states};
pub use writes::{Markers, Write, WriteId};

/// Transactional ids that one partition may hold: bounds what an endless stream of invented ones costs. Past it new ones are refused, until
/// the longest silent have made room.
const MAX_IDS: usize = 200_000;

/// The transactional ids of one partition; `W` is how its owner answers a request.
#[derive(Debug)]
pub struct Coordinator<W> {
    /// Of the leadership. Partitions refuse the markers of an earlier one.
    epoch: i32,
    /// The finalized level of `transaction.version`.
    cluster: TransactionVersion,
    settings: Settings,
    ids: HashMap<Str, Held<W>>,
    last_number: u64,
    /// The transactional ids that a write changes, until it is committed.
    writes: HashMap<WriteId, Vec<Str>>,
    /// Writes with the offset of their last record, in the order of the log.
    uncommitted: VecDeque<(i64, WriteId)>,
    /// Who needs a producer id.
    asked: HashMap<u64, Asked<W>>,
    timer: Timer,
}

/// Kafka's settings of a transaction coordinator.
#[derive(Debug, Clone, Copy)]
pub struct Settings {
    /// `transaction.max.timeout.ms`
    pub max_timeout_ms: i32,
    /// `transactional.id.expiration.ms`
    pub id_expiration_ms: i64,
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`
    pub abort_interval_ms: u64,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`
    pub expiration_interval_ms: u64,
}

/// What is to be done for a [`Coordinator`].
#[derive(Debug)]
pub enum Output<W> {
    /// Append these records to the partition as one batch, and report that to [`Coordinator::appended`].
    Append(Write),
    /// Answer a request.
    Answer(W, Answer),
    /// Send these markers to the leaders of their partitions, and report each answer to [`Coordinator::marked`].
    Mark(Markers),
    /// Get a producer id that nobody else has, and give it to [`Coordinator::producer_id`] with this number.
    NewProducerId(u64),
    /// Call [`Coordinator::wake`] at this time of the monotonic clock.
    WakeAt(u64),
}

/// The answer to a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    /// To InitProducerId.
    Initialized(Result<Producer, ErrorCode>),
    /// To AddPartitionsToTxn and AddOffsetsToTxn: the same for all partitions.
    Added(Result<(), ErrorCode>),
    /// To EndTxn. By version 2, with the producer to go on with.
    Ended(Result<Option<Producer>, ErrorCode>),
}

impl Answer {
    fn refused(self, error: ErrorCode) -> Self {
        match self {
            Self::Initialized(_) => Self::Initialized(Err(error)),
            Self::Added(_) => Self::Added(Err(error)),
            Self::Ended(_) => Self::Ended(Err(error)),
        }
    }
}

/// A transactional id.
#[derive(Debug)]
struct Held<W> {
    /// As its last committed record says; `None` when its first is not committed yet.
    committed: Option<Transaction>,
    /// What comes next.
    change: Option<Change<W>>,
    /// Its markers, while a transaction ends.
    sending: Option<Sending>,
    /// When the open transaction is aborted, by the monotonic clock.
    deadline_ms: Option<u64>,
}

impl<W> Held<W> {
    fn new(committed: Option<Transaction>) -> Self {
        Self { committed, change: None, sending: None, deadline_ms: None }
    }

    /// Its transaction, if nothing is being written.
    fn unchanging(&self) -> Option<&Transaction> {
        self.committed.as_ref().filter(|_| self.change.is_none())
    }
}

impl<W> Coordinator<W> {
    /// Goes on with what was read back from the partition, under the leadership of this epoch and the finalized level of
    /// `transaction.version`.
    pub fn new(
        replay: Replay,
        epoch: i32,
        cluster: TransactionVersion,
        settings: Settings,
        now: Now,
    ) -> (Self, Vec<Output<W>>) {
        let held = |(id, transaction)| (id, Held::new(Some(transaction)));
        let mut new = Self {
            epoch,
            cluster,
            settings,
            ids: replay.ids.into_iter().map(held).collect(),
            last_number: 0,
            writes: HashMap::new(),
            uncommitted: VecDeque::new(),
            asked: HashMap::new(),
            timer: Timer::new(&settings, now),
        };
        let mut out = Vec::new();
        for id in new.ids_where(|_| true) {
            new.set_deadline(&id, now);
            new.go_on(&id, now, &mut out);
        }
        new.schedule(&mut out);
        (new, out)
    }

    /// Another level of `transaction.version` is finalized.
    pub fn finalize(&mut self, cluster: TransactionVersion) {
        self.cluster = cluster;
    }

    /// Another broker leads the partition, or this one leads it anew: everybody who waits is sent there.
    pub fn resign(self) -> Vec<Output<W>> {
        let error = ErrorCode::NOT_COORDINATOR;
        let waiting = self.ids.into_values().filter_map(|held| held.change?.waiting);
        let waiting = waiting.map(|(who, answer)| Output::Answer(who, answer.refused(error)));
        waiting.chain(self.asked.into_values().filter_map(|asked| asked.refuse(error))).collect()
    }

    /// The transaction of an id that can be changed now.
    fn changeable(&self, id: &str) -> Result<&Transaction, ErrorCode> {
        let held = self.ids.get(id).ok_or(ErrorCode::INVALID_PRODUCER_ID_MAPPING)?;
        held.unchanging().ok_or(ErrorCode::CONCURRENT_TRANSACTIONS)
    }

    /// Some of the ids, in order.
    fn ids_where(&self, is_meant: impl Fn(&Held<W>) -> bool) -> Vec<Str> {
        let meant = self.ids.iter().filter(|(_, held)| is_meant(held));
        let mut ids: Vec<Str> = meant.map(|(id, _)| id.clone()).collect();
        ids.sort();
        ids
    }

    fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }
}

#[cfg(test)]
mod tests;
