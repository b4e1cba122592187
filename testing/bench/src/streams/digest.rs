//! Compares topic contents, ignoring record order and JSON field order.

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

use serde_json::Value;

#[derive(Debug, Clone, Copy)]
pub(super) enum Compare {
    All,
    /// For updates, which a cache may coalesce.
    LastOfKey,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Digest {
    pub(super) results: u64,
    sum: u64,
}

/// Digests a topic. Records of each key must be added in order.
#[derive(Debug)]
pub(super) struct Digester {
    compare: Compare,
    digest: Digest,
    /// Hashes of keys, and of their last records.
    last: HashMap<u64, u64>,
}

fn hash(what: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(what)
}

impl Digester {
    pub(super) fn new(compare: Compare) -> Self {
        Self { compare, digest: Digest::default(), last: HashMap::new() }
    }

    pub(super) fn add(&mut self, key: Option<&[u8]>, value: Option<&[u8]>) {
        let object = value.filter(|bytes| bytes.starts_with(b"{"));
        // The hash of an object does not depend on the order of its fields.
        let object = object.and_then(|bytes| serde_json::from_slice::<Value>(bytes).ok());
        let record = object.map_or_else(|| hash((key, value)), |object| hash((key, object)));
        let replaced = match self.compare {
            Compare::All => None,
            Compare::LastOfKey => self.last.insert(hash(key), record),
        };
        self.digest.results += u64::from(replaced.is_none());
        self.digest.sum = self.digest.sum.wrapping_add(record).wrapping_sub(replaced.unwrap_or(0));
    }

    pub(super) fn finish(self) -> Digest {
        self.digest
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn digest(compare: Compare, records: &[(&str, &str)]) -> Digest {
        let mut digester = Digester::new(compare);
        for (key, value) in records {
            digester.add(Some(key.as_bytes()), Some(value.as_bytes()));
        }
        digester.finish()
    }

    #[test]
    fn ignores_order_but_detects_changes_and_duplicates() {
        let all = |records: &[_]| digest(Compare::All, records);
        let one = all(&[("a", r#"{"x":1,"y":2}"#), ("b", "2")]);
        assert_eq!(one, all(&[("b", "2"), ("a", r#"{"y":2,"x":1}"#)]));
        assert_ne!(one, all(&[("a", r#"{"x":2,"y":1}"#), ("b", "2")]));
        assert_ne!(one, all(&[("a", r#"{"x":1,"y":2}"#), ("b", "2"), ("b", "2")]));
    }

    #[test]
    fn compares_only_last_update_of_each_key() {
        let last = |records: &[_]| digest(Compare::LastOfKey, records);
        let merged = last(&[("b", "1"), ("a", "2")]);
        assert_eq!(merged, last(&[("a", "1"), ("b", "1"), ("a", "2")]));
        assert_ne!(merged, last(&[("a", "2"), ("b", "1"), ("a", "1")]));
    }
}
