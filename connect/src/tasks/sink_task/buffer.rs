//! Limits a sink consumer's prefetch to the task's share of the budget.

use client::Consumer;

use crate::settings::budget::Share;

/// One consumer's budget reservation.
#[derive(Debug)]
pub(super) struct ConsumerBuffer {
    share: Share,
    consumer: Consumer,
}

impl ConsumerBuffer {
    pub(super) fn new(share: Share, consumer: &Consumer) -> ConsumerBuffer {
        consumer.limit_buffer(share.for_consumer());
        ConsumerBuffer { share, consumer: consumer.clone() }
    }

    /// Reserves the full limit when records arrive, since the consumer keeps fetching during
    /// processing.
    pub(super) fn reserve(&mut self) {
        let limit = self.share.for_consumer();
        self.consumer.limit_buffer(limit);
        self.share.hold(limit);
    }

    /// Releases the reservation when the consumer is empty.
    pub(super) fn release(&mut self) {
        self.share.hold(0);
    }
}
