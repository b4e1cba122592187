//! The latest offset of each source partition that is to be committed.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::time::Instant;

use crate::api::{OffsetMap, canonical};
use crate::kafka::offset_store::OffsetChange;

#[derive(Debug, Default)]
pub(super) struct Pending {
    pub(super) records: u64,
    /// When the first of them was added.
    pub(super) since: Option<Instant>,
    offsets: BTreeMap<String, (Arc<OffsetMap>, OffsetMap)>,
    /// The last partition with its canonical form: most records of a task share it.
    last: Option<(Arc<OffsetMap>, String)>,
}

impl Pending {
    pub(super) fn add(&mut self, partition: Arc<OffsetMap>, offset: OffsetMap) {
        self.records += 1;
        self.since.get_or_insert_with(Instant::now);
        let name = match &self.last {
            Some((known, name)) if Arc::ptr_eq(known, &partition) => name.clone(),
            _ => {
                let name = canonical(&partition);
                self.last = Some((Arc::clone(&partition), name.clone()));
                name
            }
        };
        self.offsets.insert(name, (partition, offset));
    }

    pub(super) fn changes(&self) -> Vec<OffsetChange> {
        let offsets = self.offsets.values();
        offsets.map(|(partition, offset)| ((**partition).clone(), Some(offset.clone()))).collect()
    }

    /// After the commit. Returns the number of records.
    pub(super) fn clear(&mut self) -> u64 {
        std::mem::take(self).records
    }
}
