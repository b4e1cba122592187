//! Limit on a consumer's buffered bytes across all partitions.

use super::{Consumer, State};

impl Consumer {
    /// Limits fetched but unpolled data to `bytes` across all partitions. The limit may be exceeded
    /// by one batch per broker and excludes paused partitions.
    pub fn limit_buffer(&self, bytes: usize) {
        if self.shared.state.lock().buffer_limit.replace(bytes) != Some(bytes) {
            self.shared.fetch.notify_one();
        }
    }
}

impl State {
    /// Returns the maximum size of the next fetch, or `None` if the buffer is full. Half the limit
    /// is for buffered data, and brokers share the other half for in-flight fetches.
    pub(super) fn fetch_allowance(&self) -> Option<usize> {
        let Some(limit) = self.buffer_limit else { return Some(usize::MAX) };
        let half = (limit / 2).max(1);
        (self.partitions.buffered_bytes() < half)
            .then(|| half.div_ceil(self.partitions.count_leaders().max(1)))
    }
}
