//! Kafka offsets of produced records, for `SourceTask::acknowledged`.

use std::sync::Arc;

use parking_lot::Mutex;

/// Acknowledgements not yet delivered to the task, one per polled record.
#[derive(Clone, Debug, Default)]
pub(super) struct Acknowledgements(Arc<Mutex<Vec<Option<i64>>>>);

impl Acknowledgements {
    pub(super) fn add(&self, offsets: impl IntoIterator<Item = Option<i64>>) {
        self.0.lock().extend(offsets);
    }

    pub(super) fn take(&self) -> Vec<Option<i64>> {
        std::mem::take(&mut self.0.lock())
    }
}
