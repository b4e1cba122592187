use std::fmt::Debug;

use protocol::{Str, Uuid};
use xxhash_rust::xxh3::Xxh3;

/// The version of the hash that Kafka writes: its first byte.
const HASH_VERSION: u8 = 0;

/// Topic metadata used by groups.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Topic {
    pub name: Str,
    pub id: Uuid,
    pub partitions: i32,
}

/// A snapshot of the cluster's topics.
pub trait Topics: Debug + Send + Sync {
    /// Looks up a topic by name.
    fn by_name(&self, name: &str) -> Option<Topic>;

    /// Looks up a topic by id.
    fn by_id(&self, id: &Uuid) -> Option<Topic>;

    /// Returns a metadata log offset at or after the last topic creation. Older regex matches may
    /// be incomplete.
    fn last_created(&self) -> i64;
}

/// An empty set of topics, also used before metadata is available.
#[derive(Debug)]
pub(crate) struct NoTopics;

impl Topics for NoTopics {
    fn by_name(&self, _: &str) -> Option<Topic> {
        None
    }

    fn by_id(&self, _: &Uuid) -> Option<Topic> {
        None
    }

    fn last_created(&self) -> i64 {
        0
    }
}

/// Computes Kafka's `MetadataHash` (KIP-1101) over the sorted `names`. It changes when a topic is
/// created, deleted or expanded. Racks are omitted because no assignor uses them.
pub(crate) fn hash<'a>(names: impl Iterator<Item = &'a Str>, topics: &dyn Topics) -> i64 {
    let mut all = Xxh3::new();
    let mut is_empty = true;
    for topic in names.filter_map(|name| topics.by_name(name)) {
        all.update(&topic_hash(&topic).to_le_bytes());
        is_empty = false;
    }
    if is_empty { 0 } else { all.digest() as i64 }
}

fn topic_hash(topic: &Topic) -> u64 {
    let mut hash = Xxh3::new();
    hash.update(&[HASH_VERSION]);
    // Match Java: two little-endian longs.
    for half in topic.id.0.chunks(8) {
        let reversed: Vec<u8> = half.iter().rev().copied().collect();
        hash.update(&reversed);
    }
    let mut chars = 0i32;
    for char in topic.name.encode_utf16() {
        hash.update(&char.to_le_bytes());
        chars += 1;
    }
    hash.update(&chars.to_le_bytes());
    hash.update(&topic.partitions.to_le_bytes());
    (0..topic.partitions).for_each(|partition| hash.update(&partition.to_le_bytes()));
    hash.digest()
}
