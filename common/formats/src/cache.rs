//! A bounded cache for keys that support only equality, such as Connect schemas.

use std::collections::HashMap;

/// An LRU cache with grouped entries, such as the schemas of a topic.
#[derive(Debug)]
pub struct Cache<K, V> {
    /// Each group is ordered most recent first, since that entry is nearly always requested next.
    groups: HashMap<String, Vec<Entry<K, V>>>,
    len: usize,
    capacity: usize,
    clock: u64,
}

#[derive(Debug)]
struct Entry<K, V> {
    key: K,
    value: V,
    last_used: u64,
}

impl<K, V> Cache<K, V> {
    pub fn new(capacity: usize) -> Cache<K, V> {
        Cache { groups: HashMap::new(), len: 0, capacity, clock: 0 }
    }

    /// Looks up an entry. The caller may replace the key with an equal one.
    pub fn get(&mut self, group: &str, is_match: impl Fn(&K) -> bool) -> Option<(&mut K, &V)> {
        let entries = self.groups.get_mut(group)?;
        let at = entries.iter().position(|entry| is_match(&entry.key))?;
        entries[..=at].rotate_right(1);
        self.clock += 1;
        let entry = &mut entries[0];
        entry.last_used = self.clock;
        Some((&mut entry.key, &entry.value))
    }

    pub fn remove(&mut self, group: &str, is_match: impl Fn(&K) -> bool) -> Option<V> {
        let at = self.groups.get(group)?.iter().position(|entry| is_match(&entry.key))?;
        self.remove_at(group, at)
    }

    pub fn insert(&mut self, group: &str, key: K, value: V)
    where
        K: PartialEq,
    {
        self.remove(group, |existing| *existing == key);
        if self.len >= self.capacity {
            self.evict();
        }
        self.clock += 1;
        self.len += 1;
        let entry = Entry { key, value, last_used: self.clock };
        self.groups.entry(group.to_owned()).or_default().insert(0, entry);
    }

    fn evict(&mut self) {
        let oldest = self
            .groups
            .iter()
            .min_by_key(|(_, entries)| entries.last().map(|entry| entry.last_used));
        if let Some((group, at)) = oldest.map(|(group, entries)| (group.clone(), entries.len() - 1))
        {
            self.remove_at(&group, at);
        }
    }

    fn remove_at(&mut self, group: &str, at: usize) -> Option<V> {
        let entries = self.groups.get_mut(group)?;
        let entry = entries.remove(at);
        if entries.is_empty() {
            self.groups.remove(group);
        }
        self.len -= 1;
        Some(entry.value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn evicts_least_recently_used_entry() {
        let mut cache = Cache::new(3);
        for (group, key) in [("a", 1), ("b", 1), ("a", 2), ("a", 2)] {
            cache.insert(group, key, ());
        }
        assert!(cache.get("a", |key| *key == 1).is_some());
        cache.insert("c", 1, ());
        assert!(!cache.groups.contains_key("b"));
        cache.insert("c", 2, ());
        assert!(cache.get("a", |key| *key == 2).is_none());
        assert!(cache.get("a", |key| *key == 1).is_some());
        assert_eq!(cache.len, 3);
    }
}
