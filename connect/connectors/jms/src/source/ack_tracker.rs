//! Which of the records that Kafka has not acknowledged yet came on the present connection.

#[derive(Debug, Default)]
pub(super) struct AckTracker {
    /// These are older than the others.
    stale: usize,
    current: usize,
}

impl AckTracker {
    pub(super) fn polled(&mut self, count: usize) {
        self.current += count;
    }

    pub(super) fn connection_lost(&mut self) {
        self.stale += std::mem::take(&mut self.current);
    }

    /// Kafka has the oldest records. Returns how many messages of the present connection may be
    /// acknowledged.
    pub(super) fn acknowledged(&mut self, count: usize) -> usize {
        let lost = count.min(self.stale);
        let present = (count - lost).min(self.current);
        self.stale -= lost;
        self.current -= present;
        present
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_of_lost_connection_acknowledge_nothing_on_current_one() {
        let mut ack_tracker = AckTracker::default();
        ack_tracker.polled(5);
        assert_eq!(ack_tracker.acknowledged(2), 2);
        ack_tracker.connection_lost();
        ack_tracker.polled(1);
        ack_tracker.connection_lost();
        ack_tracker.polled(3);
        assert_eq!([3, 2, 9].map(|count| ack_tracker.acknowledged(count)), [0, 1, 2]);
    }
}
