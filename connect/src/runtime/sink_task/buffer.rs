//! Keeps what a sink's consumer fetches ahead within the task's share of the worker's budget.

use client::Consumer;

use crate::runtime::budget::Share;

/// What the budget has set aside for one consumer.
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

    /// Records have come. The consumer fetches on while the task handles them, so its whole limit counts as held.
    pub(super) fn reserve(&mut self) {
        let limit = self.share.for_consumer();
        self.consumer.limit_buffer(limit);
        self.share.hold(limit);
    }

    /// The consumer has nothing.
    pub(super) fn release(&mut self) {
        self.share.hold(0);
    }
}
