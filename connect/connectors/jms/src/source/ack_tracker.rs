//! Which of the records that Kafka has not acknowledged yet came on the present connection.

#[derive(Debug, Default)]
pub(super) struct AckTracker {
    /// Records from closed connections. They precede the current ones.
    stale: usize,
    current: usize,
}

impl AckTracker {
    pub(super) fn record_polled(&mut self, count: usize) {
        self.current += count;
    }

    pub(super) fn mark_stale(&mut self) {
        self.stale += std::mem::take(&mut self.current);
    }

    /// Kafka has the oldest records. Returns how many messages of the present connection may be
    /// acknowledged.
    pub(super) fn acknowledge(&mut self, count: usize) -> usize {
        let stale = count.min(self.stale);
        let current = (count - stale).min(self.current);
        self.stale -= stale;
        self.current -= current;
        current
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_of_lost_connection_acknowledge_nothing_on_current_one() {
        let mut ack_tracker = AckTracker::default();
        ack_tracker.record_polled(5);
        assert_eq!(ack_tracker.acknowledge(2), 2);
        ack_tracker.mark_stale();
        ack_tracker.record_polled(1);
        ack_tracker.mark_stale();
        ack_tracker.record_polled(3);
        assert_eq!([3, 2, 9].map(|count| ack_tracker.acknowledge(count)), [0, 1, 2]);
    }
}
