//! Offsets of open transactions. They stay invisible until the producer's COMMIT marker is
//! committed in the same partition.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use protocol::Str;

use crate::offsets::{CommittedOffset, Offsets};
use crate::uncommitted::{OffsetKey, TransactionalOffset};

/// Memory overhead per offset, excluding names and metadata.
const OFFSET_BYTES: usize = 160;

/// A transactional producer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TransactionalProducer {
    pub id: i64,
    pub epoch: i16,
}

/// A transaction marker in the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EndedTransaction {
    /// The marker's log offset. A duplicate marker may be reported after the producer's next
    /// transaction has started, whose records have higher offsets.
    pub marker_offset: i64,
    pub producer_id: i64,
    pub is_commit: bool,
}

/// The offsets of one partition's running transactions.
#[derive(Debug, Default)]
pub(crate) struct RunningTransactions {
    /// By producer id and group; none is empty.
    transactions: HashMap<i64, BTreeMap<Str, Offsets>>,
    /// The producers whose transactions have offsets of a group; none is empty.
    groups: HashMap<Str, BTreeSet<i64>>,
    bytes: usize,
}

impl RunningTransactions {
    /// Returns the estimated memory use.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Stores an offset once its record is committed, replacing any earlier one in the transaction.
    pub(crate) fn put(&mut self, offset: TransactionalOffset) {
        self.remove(offset.producer_id, offset.key());
        self.bytes += size(offset.key(), &offset.committed);
        let TransactionalOffset { producer_id, group, topic, partition, committed } = offset;
        let transaction = self.transactions.entry(producer_id).or_default();
        transaction.entry(group.clone()).or_default().put(&topic, partition, committed);
        self.groups.entry(group).or_default().insert(producer_id);
    }

    /// Removes the offsets that the producer wrote before a committed marker.
    pub(crate) fn end(
        &mut self,
        ended: &EndedTransaction,
    ) -> Vec<(Str, Str, i32, CommittedOffset)> {
        let id = ended.producer_id;
        let Some(transaction) = self.transactions.get(&id) else { return Vec::new() };
        let mut keys = Vec::new();
        for (group, offsets) in transaction {
            for (topic, partitions) in offsets.iter() {
                let before =
                    partitions.iter().filter(|(_, offset)| offset.log_offset < ended.marker_offset);
                keys.extend(
                    before.map(|(partition, _)| (group.clone(), topic.clone(), *partition)),
                );
            }
        }
        let take = |(group, topic, partition): (Str, Str, i32)| {
            let committed = self.remove(id, (&*group, &*topic, partition))?;
            Some((group, topic, partition, committed))
        };
        keys.into_iter().filter_map(take).collect()
    }

    /// Applies a committed tombstone to all open transactions.
    pub(crate) fn forget(&mut self, key: OffsetKey<'_>) {
        for producer in self.groups.get(key.0).cloned().unwrap_or_default() {
            self.remove(producer, key);
        }
    }

    pub(crate) fn has_group(&self, group: &str) -> bool {
        self.groups.contains_key(group)
    }

    /// Returns the group's partitions with pending offsets.
    pub(crate) fn partitions(&self, group: &str) -> impl Iterator<Item = (&str, i32)> {
        let producers = self.groups.get(group).into_iter().flatten();
        let offsets = producers.filter_map(move |id| self.transactions.get(id)?.get(group));
        offsets.flat_map(|offsets| {
            let topics = offsets.iter();
            topics.flat_map(|(topic, partitions)| partitions.keys().map(|p| (&**topic, *p)))
        })
    }

    /// Iterates over all offsets with their producer ids.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (i64, OffsetKey<'_>, &CommittedOffset)> {
        self.transactions.iter().flat_map(|(id, transaction)| {
            let groups = transaction.iter();
            groups.flat_map(|(group, offsets)| {
                let topics = offsets.iter();
                topics.flat_map(|(topic, partitions)| {
                    let partitions = partitions.iter();
                    partitions.map(|(p, committed)| (*id, (&**group, &**topic, *p), committed))
                })
            })
        })
    }

    pub(crate) fn groups(&self) -> impl Iterator<Item = &Str> {
        self.groups.keys()
    }

    fn remove(&mut self, producer: i64, key: OffsetKey<'_>) -> Option<CommittedOffset> {
        let (group, topic, partition) = key;
        let transaction = self.transactions.get_mut(&producer)?;
        let offsets = transaction.get_mut(group)?;
        let removed = offsets.remove(topic, partition)?;
        self.bytes -= size(key, &removed);
        if offsets.is_empty() {
            transaction.remove(group);
            if transaction.is_empty() {
                self.transactions.remove(&producer);
            }
            let producers = self.groups.get_mut(group)?;
            producers.remove(&producer);
            if producers.is_empty() {
                self.groups.remove(group);
            }
        }
        Some(removed)
    }
}

fn size((group, topic, _): OffsetKey<'_>, committed: &CommittedOffset) -> usize {
    OFFSET_BYTES + group.len() + topic.len() + committed.metadata.len()
}

#[cfg(test)]
mod tests;
