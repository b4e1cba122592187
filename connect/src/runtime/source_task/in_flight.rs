//! Keeps what a task's producer holds within the task's share of the worker's budget.

use std::collections::VecDeque;

use client::{Delivery, ProducerRecord};
use futures_util::FutureExt;
use protocol::records::BatchBuilder;

use crate::runtime::budget::Share;

/// About what the worker keeps of a record beside its bytes: its source offset and its delivery.
const BOOKKEEPING_BYTES: usize = 256;

/// The bytes that a producer counts for a record.
pub(crate) fn size_of_record(record: &ProducerRecord) -> usize {
    BatchBuilder::record_bound(record.key.as_deref(), record.value.as_deref(), &record.headers)
}

/// The records that may still be in the producer's buffer, oldest first, with their bytes.
#[derive(Debug)]
pub(in crate::runtime) struct InFlight {
    share: Share,
    records: VecDeque<(Delivery, usize)>,
}

impl InFlight {
    pub(in crate::runtime) fn new(share: Share) -> InFlight {
        InFlight { share, records: VecDeque::new() }
    }

    /// Waits until the record fits into the share, or is the only one. Returns the bytes for [`InFlight::add`].
    pub(in crate::runtime) async fn wait_for_room(&mut self, record: &ProducerRecord) -> usize {
        let bytes = size_of_record(record) + BOOKKEEPING_BYTES;
        while self.share.held() + bytes > self.share.for_producer() && self.wait_for_oldest().await
        {
        }
        bytes
    }

    pub(in crate::runtime) fn add(&mut self, delivery: Delivery, bytes: usize) {
        self.records.push_back((delivery, bytes));
        self.share.hold(self.share.held() + bytes);
    }

    /// Returns the bytes of the records that have left the producer to the budget.
    pub(in crate::runtime) fn release_finished(&mut self) {
        // Else tokio would let only a few of them be ready in one turn.
        while tokio::task::unconstrained(self.wait_for_oldest()).now_or_never() == Some(true) {}
    }

    pub(in crate::runtime) async fn wait_for_all(&mut self) {
        while self.wait_for_oldest().await {}
    }

    /// False when there is no record.
    async fn wait_for_oldest(&mut self) -> bool {
        let Some((delivery, bytes)) = self.records.front_mut() else { return false };
        // A failure is met by the committer, or fails the transaction.
        let _ = delivery.await;
        self.share.hold(self.share.held() - *bytes);
        self.records.pop_front();
        true
    }
}
