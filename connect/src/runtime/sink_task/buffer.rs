//! Fits what a sink's consumer fetches ahead to the task's share of the worker's budget.

use client::ConsumerConfig;

use crate::runtime::budget::Share;

/// The consumer fetches a partition while it holds less than two fetches of it, so it holds up to three.
const FETCHES_HELD: usize = 3;

/// Smaller fetches would cost more than they save.
const MIN_FETCH_BYTES: usize = 16 << 10;

/// What the budget has set aside for one consumer.
#[derive(Debug)]
pub(in crate::runtime) struct ConsumerBuffer {
    share: Share,
    partition_bytes: usize,
}

impl ConsumerBuffer {
    /// Lowers the fetches of a consumer that is expected to get so many partitions.
    pub(in crate::runtime) fn fit(
        share: Share,
        config: &mut ConsumerConfig,
        partitions: usize,
    ) -> ConsumerBuffer {
        let fitting = share.for_consumer() / FETCHES_HELD / partitions.max(1);
        let fitting = u32::try_from(fitting.max(MIN_FETCH_BYTES)).unwrap_or(u32::MAX);
        config.max_partition_fetch_bytes = config.max_partition_fetch_bytes.min(fitting);
        let partition_bytes = FETCHES_HELD * config.max_partition_fetch_bytes as usize;
        let mut buffer = ConsumerBuffer { share, partition_bytes };
        buffer.assigned(partitions);
        buffer
    }

    /// The consumer has so many partitions now. What it holds beyond its share, the other tasks make up for.
    pub(super) fn assigned(&mut self, partitions: usize) {
        self.share.hold(partitions.saturating_mul(self.partition_bytes));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::budget::Budget;

    #[test]
    fn a_hundred_consumers_fit_into_the_budget() {
        let budget = Budget::new(256 << 20);
        let fit = |partitions| {
            let mut config = ConsumerConfig::default();
            (
                ConsumerBuffer::fit(budget.share(), &mut config, partitions),
                config.max_partition_fetch_bytes,
            )
        };
        assert_eq!(fit(2).1, ConsumerConfig::default().max_partition_fetch_bytes);
        let consumers: Vec<_> = (0..100).map(|_| fit(6)).collect();
        let fetched: usize =
            consumers.iter().map(|(_, bytes)| 6 * FETCHES_HELD * *bytes as usize).sum();
        assert_eq!(fetched, budget.held());
        assert!(fetched <= 256 << 20, "{fetched}");
    }
}
