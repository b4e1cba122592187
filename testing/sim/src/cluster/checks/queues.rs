//! The guarantees of a share group: every record is processed or has a dead letter, a confirmed
//! acknowledgement is final, and a leader makes each delivery attempt once.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use protocol::records::Record;

use super::contents::{Parsed, visible};
use crate::cluster::Key;
use crate::cluster::world::World;

pub(in crate::cluster) const GROUP: &str = "workers";
pub(in crate::cluster) const STATE_TOPIC: &str = "__share_group_state";
pub(in crate::cluster) const DEAD_LETTER_TOPIC: &str = "dlq.data";
pub(in crate::cluster) const LOCK_MS: u64 = 1_000;

#[derive(Debug, Default)]
pub(in crate::cluster) struct QueueChecker {
    /// The values that a worker has accepted. Each record's value is unique.
    pub(in crate::cluster) processed: BTreeSet<Option<Bytes>>,
    /// The order in which acknowledgements were confirmed, by offset.
    confirmed: BTreeMap<(Key, i64), usize>,
    /// The offset, leader epoch and delivery count of each delivery.
    deliveries: BTreeSet<(Key, i64, i32, i16)>,
}

impl QueueChecker {
    pub(in crate::cluster) fn confirmations(&self) -> usize {
        self.confirmed.len()
    }

    pub(in crate::cluster) fn confirm(&mut self, key: Key, offset: i64) {
        let number = self.confirmations();
        self.confirmed.entry((key, offset)).or_insert(number);
    }

    /// Checks a delivery to a fetch that was sent after the first `confirmations`.
    pub(in crate::cluster) fn check_delivery(
        &mut self,
        key: Key,
        offset: i64,
        leader_epoch: i32,
        count: i16,
        confirmations: usize,
    ) {
        let is_final =
            self.confirmed.get(&(key, offset)).is_some_and(|number| *number < confirmations);
        assert!(
            !is_final,
            "{offset} of partition {} is delivered after its acknowledgement",
            key.1
        );
        let is_new = self.deliveries.insert((key, offset, leader_epoch, count));
        assert!(is_new, "attempt {count} at {offset} of partition {} has two holders", key.1);
    }
}

/// Returns whether no worker can process the record.
pub(in crate::cluster) fn is_poison(record: &Record) -> bool {
    record.value.as_ref().and_then(|value| value.last()).is_some_and(|random| *random < 16)
}

/// Returns whether every committed record is processed or has a dead letter. Checks that no aborted
/// record is.
pub(in crate::cluster) fn is_finished(world: &World, key: Key) -> bool {
    let (dead_letters, _) = world.partition(DEAD_LETTER_TOPIC, 0).expect("it is never deleted");
    let checker = world.checker.borrow();
    let records = |key| {
        let batches = visible(checker.partitions[&key].contents.before(i64::MAX));
        batches.into_iter().flat_map(Parsed::records)
    };
    let dead_letters: BTreeSet<_> = records(dead_letters).map(|record| &record.value).collect();
    let is_handled = |value: &Option<Bytes>| {
        checker.queues.processed.contains(value) || dead_letters.contains(value)
    };
    let contents = &checker.partitions[&key].contents;
    for batch in contents.before(i64::MAX).filter(|batch| batch.header().is_transactional()) {
        let base = batch.header().base_offset;
        let is_delivered = batch.records().iter().any(|record| is_handled(&record.value));
        assert!(
            !is_delivered || contents.outcome(base) == Some(true),
            "uncommitted {base} is delivered"
        );
    }
    // The delivery state has no record epochs, so it cannot reveal that a record was replaced.
    let mut required = records(key).filter(|record| !contents.replaced.contains(&record.offset));
    // A second unclean election can bring back records below the start offset.
    contents.may_have_gaps || required.all(|record| is_handled(&record.value))
}
