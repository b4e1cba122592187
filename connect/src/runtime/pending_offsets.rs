//! The latest offset of each source partition that is to be committed.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::time::Instant;

use crate::api::{OffsetMap, canonical};
use crate::kafka::offset_store::OffsetChange;

#[derive(Debug, Default)]
pub(super) struct Pending {
    pub(super) records: u64,
    /// When the oldest pending offset was added.
    pub(super) since: Option<Instant>,
    offsets: BTreeMap<String, (Arc<OffsetMap>, OffsetMap)>,
    /// The last record's partition and offset, newer than what `offsets` has for it. Most records
    /// of a task share the partition.
    last: Option<(Arc<OffsetMap>, OffsetMap)>,
}

impl Pending {
    pub(super) fn add(&mut self, partition: Arc<OffsetMap>, offset: OffsetMap) {
        self.records += 1;
        self.since.get_or_insert_with(Instant::now);
        if let Some(before) = self.last.replace((partition, offset))
            && !self.last.as_ref().is_some_and(|(partition, _)| Arc::ptr_eq(partition, &before.0))
        {
            self.offsets.insert(canonical(&before.0), before);
        }
    }

    pub(super) fn changes(&self) -> Vec<OffsetChange> {
        let mut offsets: BTreeMap<_, _> = self.offsets.iter().collect();
        let last = self.last.as_ref().map(|last| (canonical(&last.0), last));
        offsets.extend(last.iter().map(|(name, last)| (name, *last)));
        let offsets = offsets.into_values();
        offsets.map(|(partition, offset)| ((**partition).clone(), Some(offset.clone()))).collect()
    }

    /// Clears the state after a commit and returns the record count.
    pub(super) fn clear(&mut self) -> u64 {
        std::mem::take(self).records
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_partition_has_the_offset_of_its_last_record() {
        let map = |number: usize| OffsetMap::from_iter([("n".to_owned(), number.into())]);
        // Equal partitions need not be the same allocation.
        let partitions = [0, 1, 2, 0].map(|number| Arc::new(map(number)));
        let mut random = fastrand::Rng::with_seed(1);
        let (mut pending, mut expected) = (Pending::default(), BTreeMap::new());
        for offset in 0..500 {
            let partition = random.choice(&partitions).unwrap();
            pending.add(Arc::clone(partition), map(offset));
            expected.insert(canonical(partition), ((**partition).clone(), Some(map(offset))));
            assert_eq!(pending.changes(), expected.values().cloned().collect::<Vec<_>>());
        }
        assert_eq!(pending.clear(), 500);
        assert!(pending.changes().is_empty());
    }
}
