//! Which of the records that Kafka has not acknowledged yet came on the present connection.

#[derive(Debug, Default)]
pub(super) struct Ledger {
    /// These are older than the others.
    of_lost_connections: usize,
    of_present_connection: usize,
}

impl Ledger {
    pub(super) fn polled(&mut self, count: usize) {
        self.of_present_connection += count;
    }

    pub(super) fn connection_lost(&mut self) {
        self.of_lost_connections += std::mem::take(&mut self.of_present_connection);
    }

    /// Kafka has the oldest records. Returns how many messages of the present connection may be
    /// acknowledged.
    pub(super) fn acknowledged(&mut self, count: usize) -> usize {
        let lost = count.min(self.of_lost_connections);
        let present = (count - lost).min(self.of_present_connection);
        self.of_lost_connections -= lost;
        self.of_present_connection -= present;
        present
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_of_lost_connections_acknowledge_nothing_on_the_present_one() {
        let mut ledger = Ledger::default();
        ledger.polled(5);
        assert_eq!(ledger.acknowledged(2), 2);
        ledger.connection_lost();
        ledger.polled(1);
        ledger.connection_lost();
        ledger.polled(3);
        assert_eq!([3, 2, 9].map(|count| ledger.acknowledged(count)), [0, 1, 2]);
    }
}
