//! The registry's state machine. Performs no I/O.
//!
//! Only records of the topic change the state ([`State::apply`]). `query` serves reads. `write`
//! returns a [`Decision`]: records to append, and the response to send once they are read back.

mod apply;
mod definition;
mod query;
mod record;
#[cfg(test)]
mod tests;
mod write;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;

use crate::format::Level;
pub(crate) use definition::Definition;
pub(crate) use query::{Candidate, DeletedFilter, Selector};
use record::Key;
pub(crate) use record::{Record, Version};
pub(crate) use write::{Config, Mode};

/// Prefix of subjects in a context, which has a separate id space.
pub(crate) const CONTEXT_PREFIX: &str = ":.";

/// A subject and one of its versions.
type SubjectVersion = (String, i32);

#[derive(Debug, Default)]
pub(crate) struct State {
    /// Includes soft-deleted versions. No subject is empty.
    subjects: BTreeMap<String, BTreeMap<i32, Entry>>,
    /// Versions by id. The sets in this and the next two fields are never empty.
    uses: BTreeMap<i32, BTreeSet<SubjectVersion>>,
    /// An import can give one schema several ids.
    ids: HashMap<Arc<Definition>, BTreeSet<i32>>,
    /// The versions that refer to a version.
    referrers: HashMap<SubjectVersion, BTreeSet<SubjectVersion>>,
    /// The ids and versions of each GUID.
    guids: HashMap<String, BTreeSet<(i32, SubjectVersion)>>,
    /// Ids whose last version was deleted permanently.
    retired: BTreeMap<i32, Retired>,
    /// Versions that another registry has cleared, and whose records are still in the topic.
    cleared: BTreeSet<SubjectVersion>,
    /// The highest id that any record has had.
    max_id: i32,
    configs: BTreeMap<Option<String>, Config>,
    modes: BTreeMap<Option<String>, Mode>,
    /// Alternative key encodings written by older registries.
    legacy_keys: HashMap<Key, BTreeSet<Bytes>>,
    /// Level used when none is configured.
    default_level: Level,
}

#[derive(Debug)]
struct Entry {
    version: Version,
    /// A hash of the normalized form, so that a lookup need not parse every version each time.
    /// `None` if it cannot be parsed.
    normalized: OnceLock<Option<u64>>,
}

#[derive(Debug)]
struct Retired {
    fingerprint: String,
    /// Whether the retirement is recorded in the topic.
    is_recorded: bool,
}

/// Outcome of a write request. Its records are committed atomically.
#[derive(Debug, PartialEq)]
pub(crate) struct Decision<T> {
    pub(crate) records: Vec<Record>,
    pub(crate) output: T,
}

impl State {
    pub(crate) fn new(default_level: Level) -> State {
        State { default_level, ..State::default() }
    }

    /// The records that remove a key from the topic.
    fn tombstones(&self, key: &Key) -> impl Iterator<Item = Record> + use<> {
        let others = self.legacy_keys.get(key).cloned().unwrap_or_default();
        others.into_iter().chain([key.encode()]).map(|key| Record { key, value: None })
    }

    /// Returns records that preserve another registry's id and version removals across compaction.
    pub(crate) fn unrecorded_removals(&self) -> Vec<Record> {
        let ids = self.retired.iter().filter(|(_, retired)| !retired.is_recorded);
        let ids = ids.map(|(id, retired)| Record::retired_id(*id, &retired.fingerprint));
        let keys =
            self.cleared.iter().cloned().map(|(subject, version)| Key::Schema { subject, version });
        ids.chain(keys.flat_map(|key| self.tombstones(&key))).collect()
    }
}

impl<T> Decision<T> {
    pub(crate) fn map<U>(self, convert: impl FnOnce(T) -> U) -> Decision<U> {
        Decision { records: self.records, output: convert(self.output) }
    }
}
