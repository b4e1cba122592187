//! What a session knows of its partitions.

use std::collections::HashMap;
use std::sync::Arc;

use protocol::messages::fetch_request::FetchPartition;
use protocol::{ErrorCode, Uuid};

use super::{FIRST_EPOCH, following};
use crate::partition::{Partition, Reader, SessionNews, Watched, part};

/// A partition's name.
pub(crate) type Key = (Uuid, i32);

#[derive(Debug)]
pub(crate) struct State {
    pub(crate) next_epoch: i32,
    pub(crate) entries: HashMap<u32, Entry>,
    pub(crate) slots: HashMap<Key, u32>,
    next_slot: u32,
    /// Looked at without room for their records: first in line at the next fetch.
    pub(crate) left: Vec<u32>,
}

/// A partition that is fetched.
#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) topic_id: Uuid,
    pub(crate) partition: Arc<Partition>,
    pub(crate) watched: Arc<Watched>,
    pub(crate) wanted: FetchPartition,
    /// High watermark and log start that the follower was told last.
    pub(crate) told: Option<(i64, i64)>,
    /// It is in the list of the fetch that is being answered.
    pub(crate) listed: bool,
    /// What `wanted` says of the follower's replica has been taken as its state.
    noted: bool,
}

impl State {
    pub(crate) fn new() -> Self {
        Self {
            next_epoch: following(FIRST_EPOCH),
            entries: HashMap::new(),
            slots: HashMap::new(),
            next_slot: 0,
            left: Vec::new(),
        }
    }

    pub(crate) fn forget(&mut self, key: &Key) {
        if let Some(slot) = self.slots.remove(key) {
            self.entries.remove(&slot);
        }
    }

    /// The follower fetches this partition so from now on. Gives its slot, unless it is in the fetch already. `noted`: what this says
    /// of the follower's replica has been taken as its state.
    pub(crate) fn want(
        &mut self,
        key: Key,
        partition: &Arc<Partition>,
        wanted: &FetchPartition,
        news: &Arc<SessionNews>,
        noted: bool,
    ) -> Option<u32> {
        // A replica that left this node and came back is another one.
        let stale = |slot: &u32| {
            self.entries.get(slot).is_some_and(|e| !Arc::ptr_eq(&e.partition, partition))
        };
        if self.slots.get(&key).is_some_and(stale) {
            self.forget(&key);
        }
        let slot = *self.slots.entry(key).or_insert(self.next_slot);
        let entry = self.entries.entry(slot).or_insert_with(|| {
            let watched = Watched::new(news, slot);
            partition.join(&watched);
            self.next_slot = self.next_slot.wrapping_add(1);
            let (topic_id, partition, wanted) = (key.0, Arc::clone(partition), wanted.clone());
            Entry { topic_id, partition, watched, wanted, told: None, listed: false, noted }
        });
        entry.wanted = wanted.clone();
        entry.noted = noted;
        (!std::mem::replace(&mut entry.listed, true)).then_some(slot)
    }

    /// Takes as the state of the follower's replicas what is still as the request that began the session had it. Returns whether one
    /// may join the ISR, and what the follower must not fetch any more.
    pub(crate) fn note_begun(&mut self, reader: Reader) -> (bool, Vec<(Key, ErrorCode)>) {
        let (mut may_join, mut refused) = (false, Vec::new());
        for entry in self.entries.values_mut() {
            if std::mem::replace(&mut entry.noted, true) {
                continue;
            }
            match entry.partition.note_follower(&part(&entry.wanted, reader, 0, 0)) {
                Ok(noted) => may_join |= noted.may_join,
                Err(error) => {
                    refused.push(((entry.topic_id, entry.wanted.partition), error.code()));
                }
            }
        }
        (may_join, refused)
    }

    /// Adds what has news to the list of a fetch.
    pub(crate) fn list(&mut self, slots: impl IntoIterator<Item = u32>, list: &mut Vec<u32>) {
        for slot in slots {
            if let Some(entry) = self.entries.get_mut(&slot)
                && !std::mem::replace(&mut entry.listed, true)
            {
                list.push(slot);
            }
        }
    }
}
