//! Per-partition buffer of fetched records. Batches are decoded lazily.

use std::collections::{HashSet, VecDeque};

use bytes::Bytes;
use protocol::messages::fetch_response::AbortedTransaction;
use protocol::records::{Batch, RecordIter, RecordsError, batches};

use super::ConsumerConfig;
use super::config::Isolation;
use super::polled::{PollState, Polled};

/// Batches of one fetch response.
#[derive(Debug, Default)]
pub(super) struct Fetched {
    batches: VecDeque<Batch>,
    /// Decoding error after the last batch.
    decode_error: Option<RecordsError>,
    /// Aborted transactions by first offset. One that spans responses is listed in each.
    aborted: VecDeque<AbortedTransaction>,
    /// Producers inside an aborted transaction. Kept per response, since the marker may be
    /// compacted before the next.
    aborted_producer_ids: HashSet<i64>,
    bytes: usize,
}

impl Fetched {
    pub(super) fn new(records: Bytes, mut aborted: Vec<AbortedTransaction>) -> Self {
        let bytes = records.len() + aborted.len() * size_of::<AbortedTransaction>();
        let mut fetched = Self { bytes, ..Self::default() };
        for batch in batches(records) {
            match batch {
                Ok(batch) => fetched.batches.push_back(batch),
                Err(e) => fetched.decode_error = Some(e),
            }
        }
        aborted.sort_by_key(|a| a.first_offset);
        fetched.aborted = aborted.into();
        fetched
    }

    /// Returns the next fetch offset, or `None` if the response was empty.
    pub(super) fn next_offset(&self) -> Option<i64> {
        self.batches.back().map(|b| b.header().next_offset())
    }

    /// Returns the leader epoch of the last batch, or -1.
    pub(super) fn leader_epoch(&self) -> i32 {
        self.batches.back().map_or(-1, |b| b.header().partition_leader_epoch)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.batches.is_empty() && self.decode_error.is_none()
    }
}

#[derive(Debug)]
pub(super) struct Buffer {
    fetched: VecDeque<Fetched>,
    /// The batch being consumed.
    current: Option<RecordIter>,
    current_end: i64,
    /// Leader epoch of the last batch opened or skipped. Initially -1.
    current_epoch: i32,
    /// Error that blocks the partition until the caller seeks.
    decode_error: Option<RecordsError>,
}

impl Default for Buffer {
    fn default() -> Self {
        Self {
            fetched: VecDeque::new(),
            current: None,
            current_end: 0,
            current_epoch: -1,
            decode_error: None,
        }
    }
}

impl Buffer {
    pub(super) fn bytes(&self) -> usize {
        self.fetched.iter().map(|f| f.bytes).sum()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.fetched.is_empty() && self.current.is_none() && self.decode_error.is_none()
    }

    pub(super) fn push(&mut self, fetched: Fetched) {
        if !fetched.is_empty() {
            self.fetched.push_back(fetched);
        }
    }

    /// Returns the leader epoch of the record or marker before the position. Initially -1.
    pub(super) fn leader_epoch(&self) -> i32 {
        self.current_epoch
    }

    /// Returns whether the next batch has a different leader epoch.
    fn is_at_epoch_boundary(&self) -> bool {
        let next = self.fetched.front().and_then(|fetched| fetched.batches.front());
        next.is_some_and(|batch| batch.header().partition_leader_epoch != self.current_epoch)
    }

    /// Takes records of one leader epoch and advances `position`.
    pub(super) fn take<T: Polled>(
        &mut self,
        position: &mut i64,
        poll_state: &mut PollState<'_, T>,
    ) -> Result<(), RecordsError> {
        let remaining = poll_state.remaining;
        while poll_state.remaining > 0 {
            if let Some(error) = &self.decode_error {
                return Err(error.clone());
            }
            let Some(records) = &mut self.current else {
                let should_stop = poll_state.remaining < remaining && self.is_at_epoch_boundary();
                if should_stop || !self.next_batch(position, poll_state.config) {
                    break;
                }
                continue;
            };
            match T::take(records, position, poll_state) {
                Ok(true) => {}
                Err(error) => self.decode_error = Some(error),
                Ok(false) => {
                    *position = self.current_end.max(*position);
                    self.current = None;
                }
            }
        }
        Ok(())
    }

    /// Opens the next batch; false when there is none.
    fn next_batch(&mut self, position: &mut i64, config: &ConsumerConfig) -> bool {
        let Some(fetched) = self.fetched.front_mut() else { return false };
        let Some(batch) = fetched.batches.pop_front() else {
            self.decode_error = fetched.decode_error.take();
            self.fetched.pop_front();
            return true;
        };
        let header = batch.header();
        if header.next_offset() <= *position {
            return true;
        }
        if config.isolation == Isolation::ReadCommitted {
            let has_begun = |a: &AbortedTransaction| a.first_offset <= header.last_offset();
            while let Some(transaction) = fetched.aborted.pop_front_if(|a| has_begun(a)) {
                fetched.aborted_producer_ids.insert(transaction.producer_id);
            }
        }
        let is_skipped = header.is_control()
            || (header.is_transactional()
                && fetched.aborted_producer_ids.contains(&header.producer_id));
        if header.is_control() {
            // A commit or abort marker.
            fetched.aborted_producer_ids.remove(&header.producer_id);
        }
        self.current_epoch = header.partition_leader_epoch;
        if is_skipped {
            *position = header.next_offset();
            return true;
        }
        self.current_end = header.next_offset();
        let checked = if config.check_crcs { batch.verify_crc() } else { Ok(()) };
        match checked.and_then(|()| batch.records()) {
            Ok(records) => self.current = Some(records),
            Err(error) => self.decode_error = Some(error),
        }
        true
    }
}

#[cfg(test)]
#[path = "buffer_tests.rs"]
mod tests;
