//! What the registry knows, as a state machine without I/O.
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
pub(crate) use query::{Candidate, Selector, Shown};
use record::Key;
pub(crate) use record::{Record, Version};
pub(crate) use write::{Config, Mode};

/// Subjects that begin so belong to a context, which has ids of its own.
pub(crate) const CONTEXT_PREFIX: &str = ":.";

/// A subject and one of its versions.
type Place = (String, i32);

#[derive(Debug, Default)]
pub(crate) struct State {
    /// Soft deleted versions too. No subject is empty.
    subjects: BTreeMap<String, BTreeMap<i32, Entry>>,
    /// The versions that have an id. No set is empty, here and in the next two.
    uses: BTreeMap<i32, BTreeSet<Place>>,
    /// An import can give one schema several ids.
    ids: HashMap<Arc<Definition>, BTreeSet<i32>>,
    /// The versions that refer to a version.
    referrers: HashMap<Place, BTreeSet<Place>>,
    /// Ids whose last version was deleted permanently.
    retired: BTreeMap<i32, Retired>,
    /// Versions that another registry has cleared, and whose records are still in the topic.
    cleared: BTreeSet<Place>,
    /// The highest id that any record has had.
    max_id: i32,
    configs: BTreeMap<Option<String>, Config>,
    modes: BTreeMap<Option<String>, Mode>,
    /// Keys that an old registry has written with other bytes than we do.
    spellings: HashMap<Key, BTreeSet<Bytes>>,
    /// The level where no config names one.
    default_level: Level,
}

#[derive(Debug)]
struct Entry {
    version: Version,
    /// A hash of the normalized form, so that a lookup need not parse every version each time. `None` if it cannot be parsed.
    normalized: OnceLock<Option<u64>>,
}

#[derive(Debug)]
struct Retired {
    fingerprint: String,
    /// Whether the topic has a record that says so.
    is_recorded: bool,
}

/// What a request comes to. The records count all together or not at all.
#[derive(Debug, PartialEq)]
pub(crate) struct Decision<T> {
    pub(crate) records: Vec<Record>,
    pub(crate) answer: T,
}

impl State {
    pub(crate) fn new(default_level: Level) -> State {
        State { default_level, ..State::default() }
    }

    /// The records that remove a key from the topic.
    fn tombstones(&self, key: &Key) -> impl Iterator<Item = Record> + use<> {
        let others = self.spellings.get(key).cloned().unwrap_or_default();
        others.into_iter().chain([key.encode()]).map(|key| Record { key, value: None })
    }

    /// Records for the ids and versions that another registry has removed, before compaction removes the last trace of that.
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
        Decision { records: self.records, answer: convert(self.answer) }
    }
}
