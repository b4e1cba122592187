//! Markers: how the partitions of a transaction learn its end.

use std::collections::BTreeSet;
use std::mem;

use protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use protocol::{ErrorCode, Str};

use super::{Coordinator, Output};
use crate::record::by_topic;
use crate::transaction::{Producer, State, TopicPartition};
use crate::{Now, TransactionVersion};

/// After an answer other than success a marker is sent again: so long after the first, twice as long each time, up to the longest.
const FIRST_PAUSE_MS: u64 = 50;
const LONGEST_PAUSE_MS: u64 = 2_000;

/// Markers of one transaction: a marker of WriteTxnMarkers for each leader of its partitions.
#[derive(Debug, Clone, PartialEq)]
pub struct Markers {
    /// Names the transaction, so that late answers do not count for the next one.
    pub number: u64,
    pub transactional_id: Str,
    pub producer: Producer,
    pub commit: bool,
    pub coordinator_epoch: i32,
    /// Of the end of the transaction.
    pub version: TransactionVersion,
    pub partitions: Vec<TopicPartition>,
}

impl Markers {
    /// What WriteTxnMarkers says to the leader of these partitions, which come in order.
    pub fn to_leader_of<'a>(
        &self,
        partitions: impl IntoIterator<Item = &'a TopicPartition>,
    ) -> WritableTxnMarker {
        let topic = |(name, partition_indexes)| WritableTxnMarkerTopic { name, partition_indexes };
        WritableTxnMarker {
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            transaction_result: self.commit,
            topics: by_topic(partitions).into_iter().map(topic).collect(),
            coordinator_epoch: self.coordinator_epoch,
            transaction_version: i8::try_from(self.version.0).unwrap_or(i8::MAX),
        }
    }
}

/// The markers of a transaction that ends.
#[derive(Debug)]
pub(super) struct Sending {
    number: u64,
    /// Which have to be sent, at once or again.
    to_send: BTreeSet<TopicPartition>,
    pause_ms: u64,
    is_paused: bool,
}

impl<W> Coordinator<W> {
    /// Goes on with a transaction whose end is committed: sends markers, then writes that all partitions have them.
    pub(super) fn go_on(&mut self, id: &Str, now: Now, out: &mut Vec<Output<W>>) {
        let number = self.next_number();
        let Some(held) = self.ids.get_mut(id) else { return };
        let Some(transaction) = held.committed.as_ref().filter(|_| held.change.is_none()) else {
            return;
        };
        if !transaction.state.is_ending() {
            return;
        }
        let sending = held.sending.get_or_insert_with(|| Sending {
            number,
            to_send: transaction.partitions.clone(),
            pause_ms: FIRST_PAUSE_MS,
            is_paused: false,
        });
        sending.is_paused = false;
        let partitions = mem::take(&mut sending.to_send);
        if transaction.partitions.is_empty() {
            let next = transaction.completed(now.wall_ms);
            self.change(id, next, None, now, out);
        } else if !partitions.is_empty() {
            out.push(Output::Mark(Markers {
                number: sending.number,
                transactional_id: id.clone(),
                producer: transaction.producer,
                commit: transaction.state == State::PrepareCommit,
                coordinator_epoch: self.epoch,
                version: transaction.version,
                partitions: partitions.into_iter().collect(),
            }));
        }
    }

    /// Likewise after a pause.
    pub(super) fn go_on_later(&mut self, id: &Str, now: Now) {
        let sending = self.ids.get_mut(id).and_then(|held| held.sending.as_mut());
        let Some(sending) = sending.filter(|sending| !sending.is_paused) else { return };
        sending.is_paused = true;
        self.timer.go_on_at(now.monotonic_ms + sending.pause_ms, id);
        sending.pause_ms = (sending.pause_ms * 2).min(LONGEST_PAUSE_MS);
    }

    /// Partitions have answered to markers, or their leaders have not in time (REQUEST_TIMED_OUT). A partition that does not exist any
    /// more counts as one that has the marker ([`ErrorCode::NONE`]); one without a leader does not.
    pub fn marked(
        &mut self,
        markers: &Markers,
        answers: impl IntoIterator<Item = (TopicPartition, ErrorCode)>,
        now: Now,
    ) -> Vec<Output<W>> {
        let mut out = Vec::new();
        let id = &markers.transactional_id;
        let Some(held) = self.ids.get_mut(id) else { return out };
        let (Some(transaction), Some(sending)) = (&mut held.committed, &mut held.sending) else {
            return out;
        };
        if (markers.coordinator_epoch, markers.number) != (self.epoch, sending.number) {
            return out;
        }
        for (partition, error) in answers {
            if !transaction.partitions.contains(&partition) {
                continue;
            }
            if is_final(error) {
                transaction.partitions.remove(&partition);
                sending.to_send.remove(&partition);
            } else {
                sending.to_send.insert(partition);
            }
        }
        if transaction.partitions.is_empty() {
            self.go_on(id, now, &mut out);
        } else if !sending.to_send.is_empty() {
            self.go_on_later(id, now);
        }
        self.schedule(&mut out);
        out
    }
}

/// Whether the partition needs no further marker of this transaction.
fn is_final(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::NONE
            // The partition has seen a later epoch of the producer. Kafka leaves the transaction as it is, for ever.
            | ErrorCode::INVALID_PRODUCER_EPOCH
    )
}
