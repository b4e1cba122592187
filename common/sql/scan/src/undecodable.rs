//! The records of a table that cannot be decoded, until later records replace them.
//!
//! After an edit of a view, its topic has records with the old columns until it is compacted. They
//! are not rows of the view, so a query must not depend on whether compaction has removed them.

use std::collections::HashMap;

use sql_codec::Record;
use sql_types::Error;

/// The records whose errors are kept. Those of others would need more memory than their keys.
const MAX_CAUSES: usize = 1_000;

#[derive(Debug, Default)]
pub(crate) struct Undecodable {
    /// By partition, and by the bytes of the key.
    failures: HashMap<i32, HashMap<Box<[u8]>, Failure>>,
    keys: usize,
    key_bytes: usize,
}

/// The first undecodable record of a key.
#[derive(Debug)]
pub(crate) struct Failure {
    pub partition: i32,
    pub offset: i64,
    pub cause: Option<Error>,
    /// The number of such records with this key.
    records: u64,
}

impl Undecodable {
    /// Returns `false` for a record without a key, which no other record replaces.
    pub(crate) fn add(&mut self, record: &Record<'_>, cause: &Error) -> bool {
        let Some(key) = record.key else { return false };
        let Record { partition, offset, .. } = *record;
        let keeps_cause = self.keys < MAX_CAUSES;
        let failures = self.failures.entry(partition).or_default();
        let failure = failures.entry((*key).into()).or_insert_with(|| {
            self.keys += 1;
            self.key_bytes += key.len();
            Failure { partition, offset, cause: keeps_cause.then(|| cause.clone()), records: 0 }
        });
        failure.records += 1;
        true
    }

    /// Forgets the records that `record` replaces.
    #[inline]
    pub(crate) fn remove(&mut self, record: &Record<'_>) {
        if self.keys > 0
            && let Some(key) = record.key
            && let Some(failures) = self.failures.get_mut(&record.partition)
            && failures.remove(&*key).is_some()
        {
            self.keys -= 1;
            self.key_bytes -= key.len();
        }
    }

    /// Returns the number of records, and the first of them.
    pub(crate) fn remaining(&self) -> Option<(u64, &Failure)> {
        let failures = self.failures.values().flat_map(HashMap::values);
        let first = failures.clone().min_by_key(|failure| (failure.partition, failure.offset))?;
        Some((failures.map(|failure| failure.records).sum(), first))
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.key_bytes + self.keys * size_of::<(Box<[u8]>, Failure)>()
    }
}
