//! A limit on what a consumer holds of all its partitions together.

use super::{Consumer, State};

impl Consumer {
    /// From now on the consumer holds no more than so many bytes that are fetched and not polled, however many partitions it
    /// has. One batch from each broker may come on top, and what paused partitions hold does not count.
    pub fn limit_buffer(&self, bytes: usize) {
        if self.shared.state.lock().buffer_limit.replace(bytes) != Some(bytes) {
            self.shared.fetch.notify_one();
        }
    }
}

impl State {
    /// The most bytes that a fetch may ask for now; `None` while nothing may be fetched. One half of the limit is for what
    /// has arrived, and the brokers share the other half for the fetches that are under way.
    pub(super) fn fetch_allowance(&self) -> Option<usize> {
        let Some(limit) = self.buffer_limit else { return Some(usize::MAX) };
        let half = (limit / 2).max(1);
        (self.partitions.buffered_bytes() < half)
            .then(|| half.div_ceil(self.partitions.count_leaders().max(1)))
    }
}
