//! Requests to add partitions that wait for a busy transactional id.
//!
//! EndTxn is acknowledged before the markers are written, so a producer's next transaction usually
//! arrives while the previous one is completing. In version 2, several partition leaders also add
//! to one transaction concurrently. Kafka rejects both with CONCURRENT_TRANSACTIONS, and the sender
//! backs off. Here the requests are queued, and then applied together in one record.
//!
//! The queue is drained in the same call that makes the id available, so a later EndTxn cannot
//! overtake it. A queued request thus behaves as if the network had delayed it. As in Kafka, only
//! version 2 can tell a delayed duplicate from the start of the next transaction.

use protocol::{ErrorCode, Str};

use super::{Answer, Coordinator, Output};
use crate::transaction::{Producer, State, TopicPartition, Transaction};
use crate::{Now, TransactionVersion};

/// Maximum queued requests per transactional id. A producer causes at most one per broker.
pub(super) const MAX_QUEUED_ADDS: usize = 256;

/// Parameters of [`Coordinator::add_partitions_or_wait`].
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub struct AddPartitions<'a> {
    pub producer: Producer,
    pub partitions: &'a [TopicPartition],
    /// The client's transaction version.
    pub version: TransactionVersion,
    /// Maximum time in the queue, after which the response is CONCURRENT_TRANSACTIONS.
    pub max_wait_ms: u64,
}

#[derive(Debug)]
pub(super) struct QueuedAdd<W> {
    producer: Producer,
    partitions: Vec<TopicPartition>,
    version: TransactionVersion,
    deadline_ms: u64,
    waiter: W,
}

impl<W> QueuedAdd<W> {
    pub(super) fn fail(self, error: ErrorCode) -> Output<W> {
        Output::Answer(self.waiter, Answer::Added(Err(error)))
    }
}

impl<W> Coordinator<W> {
    /// Like [`Coordinator::add_partitions`], but waits while the previous transaction is completing
    /// or other partitions are being added.
    #[doc(hidden)]
    pub fn add_partitions_or_wait(
        &mut self,
        id: &Str,
        request: AddPartitions<'_>,
        waiter: W,
        now: Now,
    ) -> Vec<Output<W>> {
        let AddPartitions { producer, partitions, version, max_wait_ms } = request;
        let should_queue = self.should_queue(id);
        if should_queue && self.is_added(id, producer, partitions) {
            return vec![Output::Answer(waiter, Answer::Added(Ok(())))];
        }
        if !should_queue || max_wait_ms == 0 {
            return self.add_partitions(id, producer, partitions, version, waiter, now);
        }
        let deadline_ms = now.monotonic_ms.saturating_add(max_wait_ms);
        let partitions = partitions.to_vec();
        let add = QueuedAdd { producer, partitions, version, deadline_ms, waiter };
        self.queued.entry(id.clone()).or_default().push(add);
        self.timer.queue_deadline_ms = self.timer.queue_deadline_ms.min(deadline_ms);
        let mut out = Vec::new();
        self.schedule(&mut out);
        out
    }

    fn should_queue(&self, id: &Str) -> bool {
        let Some(entry) = self.ids.get(id) else { return false };
        let is_busy = match &entry.change {
            // Until the prepare record is committed, a request cannot be of the next transaction.
            Some(change) => change.to.as_ref().is_some_and(|next| !next.state.is_ending()),
            None => entry.committed.as_ref().is_some_and(|current| current.state.is_ending()),
        };
        is_busy && self.queued.get(id).is_none_or(|queue| queue.len() < MAX_QUEUED_ADDS)
    }

    /// Returns whether the committed state has all partitions in the producer's open transaction.
    fn is_added(&self, id: &Str, producer: Producer, partitions: &[TopicPartition]) -> bool {
        self.ids.get(id).and_then(|entry| entry.committed.as_ref()).is_some_and(|current| {
            current.state == State::Ongoing
                && current.producer == producer
                && partitions.iter().all(|partition| current.partitions.contains(partition))
        })
    }

    /// Handles the requests that were queued behind a write that is now committed.
    pub(super) fn resume_queued(&mut self, id: &Str, now: Now, out: &mut Vec<Output<W>>) {
        if !self.queued.contains_key(id) {
            return;
        }
        let Ok(current) = self.stable_transaction(id).cloned() else { return };
        match self.drain_queue(id, &current, now) {
            (Some(next), waiting) => self.write_transition(id, None, next, waiting, now, out),
            (None, waiting) => out.extend(
                waiting.into_iter().map(|(waiter, response)| Output::Answer(waiter, response)),
            ),
        }
    }

    /// Applies the id's queued requests to `current`. Returns the new state, if it differs, and the
    /// responses to send once that state is committed.
    pub(super) fn drain_queue(
        &mut self,
        id: &Str,
        current: &Transaction,
        now: Now,
    ) -> (Option<Transaction>, Vec<(W, Answer)>) {
        let mut next: Option<Transaction> = None;
        let mut waiting = Vec::new();
        for add in self.queued.remove(id).unwrap_or_default() {
            let latest = next.as_ref().unwrap_or(current);
            let result =
                match self.plan_add(latest, add.producer, &add.partitions, add.version, now) {
                    Ok(added) => {
                        next = added.or(next);
                        Ok(())
                    }
                    Err(error) => Err(error),
                };
            waiting.push((add.waiter, Answer::Added(result)));
        }
        (next, waiting)
    }

    /// Rejects the queued requests whose deadline has passed.
    pub(super) fn expire_queued(&mut self, now_ms: u64, out: &mut Vec<Output<W>>) {
        self.queued.retain(|_, queue| {
            let expired = queue.extract_if(.., |add| add.deadline_ms <= now_ms);
            out.extend(expired.map(|add| add.fail(ErrorCode::CONCURRENT_TRANSACTIONS)));
            !queue.is_empty()
        });
        let deadlines = self.queued.values().flatten().map(|add| add.deadline_ms);
        self.timer.queue_deadline_ms = deadlines.min().unwrap_or(u64::MAX);
    }
}
