//! Transaction handling in a [`Shard`].

use std::collections::{BTreeSet, HashMap, HashSet};

use protocol::Str;

use super::Shard;
use crate::offsets::CommittedOffset;
use crate::transactional::EndedTransaction;
use crate::uncommitted::{OffsetKey, TransactionalOffset};

impl<W> Shard<W> {
    /// Applies or discards a transaction's offsets once its marker is committed.
    pub(crate) fn end(&mut self, ended: &EndedTransaction) {
        for (group, topic, partition, committed) in self.running.end(ended) {
            if let Some(cell) = self.cells.get_mut(&group).filter(|_| ended.is_commit) {
                cell.offsets.put(&topic, partition, committed);
            }
        }
    }

    /// Returns the offsets of open transactions, including uncommitted writes.
    pub(super) fn transactional(&self) -> HashMap<OffsetKey<'_>, Vec<&CommittedOffset>> {
        let mut all: HashMap<_, Vec<_>> = HashMap::new();
        for (_, key, committed) in self.running.iter() {
            all.entry(key).or_default().push(committed);
        }
        for offset in self.uncommitted.transactional() {
            all.entry(offset.key()).or_default().push(&offset.committed);
        }
        all
    }

    /// Returns the group's partitions with offsets from a transaction that may have ended.
    pub(crate) fn ending_offsets(&self, group_id: &str) -> BTreeSet<(Str, i32)> {
        let committing = |id| self.uncommitted.ended().any(|e| e.producer_id == id && e.is_commit);
        let running = self.running.iter().map(|(producer, key, _)| (producer, key));
        let appended = self.uncommitted.transactional().map(|of| (of.producer_id, of.key()));
        let ending =
            running.chain(appended).filter(|(id, key)| key.0 == group_id && committing(*id));
        ending.map(|(_, (_, topic, partition))| (Str::copy(topic), partition)).collect()
    }

    /// Returns the group's partitions whose visible offset may soon be superseded.
    pub(crate) fn unstable(&self, group_id: &str) -> HashSet<(&str, i32)> {
        let appended = self.uncommitted.transactional().map(TransactionalOffset::key);
        let appended = appended.filter(|key| key.0 == group_id).map(|(_, topic, p)| (topic, p));
        self.running.partitions(group_id).chain(appended).collect()
    }
}
