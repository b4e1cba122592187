//! Gathers a task's records into runs for its producer, and keeps both within the task's share of
//! the worker's budget.

use std::collections::VecDeque;
use std::sync::Arc;

use client::{Deliveries, ProducerRecord};
use futures_util::FutureExt;
use protocol::records::BatchBuilder;

use crate::settings::budget::{MIN_SHARE_BYTES, Share};

/// Maximum size of a multi-record run, which is released to the budget as a unit.
const MAX_RUN_BYTES: usize = MIN_SHARE_BYTES;

/// Approximate per-record overhead for the source offset and delivery.
pub(super) const OVERHEAD_BYTES: usize = 256;

/// The bytes that a producer counts for a record.
pub(crate) fn record_size(record: &ProducerRecord) -> usize {
    BatchBuilder::record_bound(record.key.as_deref(), record.value.as_deref(), &record.headers)
}

/// The bytes that the budget counts for a record.
pub(in crate::tasks) fn record_cost(record: &ProducerRecord) -> usize {
    record_size(record) + OVERHEAD_BYTES
}

/// The records that wait for the producer or may still be in its buffer.
#[derive(Debug)]
pub(in crate::tasks) struct InFlight {
    share: Share,
    /// The records of the open run and their cost.
    buffered: Vec<ProducerRecord>,
    buffered_bytes: usize,
    /// Maximum cost of the open run. Zero until [`InFlight::wait_for_space`] begins the run.
    max_buffered_bytes: usize,
    /// The first records of the open run, which the producer has taken.
    taken: Deliveries,
    /// Closed runs, oldest first, with their bytes.
    runs: VecDeque<(Arc<Deliveries>, usize)>,
    closed_bytes: usize,
}

impl InFlight {
    pub(in crate::tasks) fn new(share: Share) -> InFlight {
        let (buffered, taken, runs) = Default::default();
        InFlight {
            share,
            buffered,
            buffered_bytes: 0,
            max_buffered_bytes: 0,
            taken,
            runs,
            closed_bytes: 0,
        }
    }

    /// Returns whether a record fits the open run and the share. If not, send and close the run
    /// first.
    pub(in crate::tasks) fn has_capacity_for(&self, bytes: usize) -> bool {
        self.buffered_bytes + bytes <= self.max_buffered_bytes
    }

    fn capacity(&self) -> usize {
        self.share.for_producer().saturating_sub(self.closed_bytes)
    }

    fn update_share(&mut self) {
        self.share.hold(self.closed_bytes + self.buffered_bytes);
    }

    /// Waits until a record of this cost fits into the share, or is the only one.
    pub(in crate::tasks) async fn wait_for_space(&mut self, bytes: usize) {
        while bytes > self.capacity() && self.wait_for_oldest().await {}
        self.max_buffered_bytes = self.capacity().min(MAX_RUN_BYTES);
    }

    /// Begins a run of encoded records with this cost. The previous run must be closed.
    pub(in crate::tasks) async fn begin_forwarding(&mut self, bytes: usize) -> &mut Deliveries {
        self.wait_for_space(bytes).await;
        self.buffered_bytes = bytes;
        self.update_share();
        &mut self.taken
    }

    pub(in crate::tasks) fn buffer_record(&mut self, record: ProducerRecord, bytes: usize) {
        self.buffered.push(record);
        self.buffered_bytes += bytes;
    }

    /// Returns the arguments for `send_all`, or `None` if everything was sent.
    pub(in crate::tasks) fn unsent(&mut self) -> Option<(&[ProducerRecord], &mut Deliveries)> {
        self.update_share();
        let unsent = self.buffered.get(self.taken.len()..).filter(|unsent| !unsent.is_empty())?;
        Some((unsent, &mut self.taken))
    }

    /// Returns the number of records in the open run that the producer has accepted.
    pub(super) fn taken(&self) -> usize {
        self.taken.len()
    }

    /// Removes the first record that the producer has not taken.
    pub(super) fn skip_one(&mut self) -> Option<ProducerRecord> {
        let first = self.taken.len();
        (first < self.buffered.len()).then(|| self.buffered.remove(first))
    }

    /// Closes the open run. Records that the producer has not taken are never sent.
    pub(in crate::tasks) fn close_run(&mut self) -> Arc<Deliveries> {
        self.buffered.clear();
        self.max_buffered_bytes = 0;
        self.closed_bytes += self.buffered_bytes;
        let taken = Arc::new(std::mem::take(&mut self.taken));
        self.runs.push_back((Arc::clone(&taken), std::mem::take(&mut self.buffered_bytes)));
        taken
    }

    /// Releases the budget held by completed runs.
    pub(in crate::tasks) fn release_finished(&mut self) {
        // Tokio's cooperative budget would otherwise limit how many complete per poll.
        while tokio::task::unconstrained(self.wait_for_oldest()).now_or_never() == Some(true) {}
    }

    pub(in crate::tasks) async fn wait_for_all(&mut self) {
        while self.wait_for_oldest().await {}
    }

    /// Waits for the oldest closed run and releases its budget. Returns `false` if there is none.
    async fn wait_for_oldest(&mut self) -> bool {
        let Some((deliveries, bytes)) = self.runs.front() else { return false };
        // Failures are handled by the committer or fail the transaction.
        deliveries.failures().await;
        self.closed_bytes -= *bytes;
        self.update_share();
        self.runs.pop_front();
        true
    }
}
