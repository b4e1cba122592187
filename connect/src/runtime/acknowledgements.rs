//! Kafka offsets of produced records, for `SourceTask::acknowledged`.

use std::sync::Arc;

use client::Deliveries;
use parking_lot::Mutex;

/// Marks a written record whose offset is unknown, as in Kafka's producer.
const UNKNOWN_OFFSET: i64 = -1;

/// Acknowledgements not yet delivered to the task, one per polled record.
#[derive(Clone, Debug, Default)]
pub(super) struct Acknowledgements(Arc<Mutex<Vec<Option<i64>>>>);

impl Acknowledgements {
    /// Appends records. Each written record consumes the next entry of `offsets`.
    pub(super) fn add(&self, are_written: impl IntoIterator<Item = bool>, offsets: Vec<i64>) {
        let mut offsets = offsets.into_iter();
        let offset =
            |is_written: bool| is_written.then(|| offsets.next().unwrap_or(UNKNOWN_OFFSET));
        self.0.lock().extend(are_written.into_iter().map(offset));
    }

    pub(super) fn take(&self) -> Vec<Option<i64>> {
        std::mem::take(&mut self.0.lock())
    }
}

/// Returns the offsets of completed deliveries. If any failed, all are unknown.
pub(super) async fn offsets_of(deliveries: &Deliveries) -> Vec<i64> {
    match tokio::task::unconstrained(deliveries.written()).await {
        Ok(written) => written.iter().map(|record| record.offset).collect(),
        Err(_) => vec![UNKNOWN_OFFSET; deliveries.len()],
    }
}
