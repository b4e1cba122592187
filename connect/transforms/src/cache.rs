//! A cache of per-schema or per-topic results.

use std::sync::Arc;

use connect_api::DataError;
use parking_lot::Mutex;

/// A task sees few schemas and topics at a time, and records of the same one in a row.
const MAX_ENTRIES: usize = 64;

/// An LRU cache, most recent entry first.
#[derive(Debug)]
pub(crate) struct Cache<K, V>(Mutex<Vec<(K, Arc<V>)>>);

impl<K, V> Default for Cache<K, V> {
    fn default() -> Self {
        Cache(Mutex::new(Vec::new()))
    }
}

impl<K, V> Cache<K, V> {
    pub(crate) fn get<Q>(
        &self,
        key: &Q,
        derive: impl FnOnce() -> Result<V, DataError>,
    ) -> Result<Arc<V>, DataError>
    where
        Q: ToOwned<Owned = K> + ?Sized,
        K: PartialEq<Q>,
    {
        let mut entries = self.0.lock();
        match entries.iter().position(|(cached_key, _)| cached_key == key) {
            Some(index) => entries[..=index].rotate_right(1),
            None => {
                let value = Arc::new(derive()?);
                entries.truncate(MAX_ENTRIES - 1);
                entries.insert(0, (key.to_owned(), value));
            }
        }
        Ok(Arc::clone(&entries[0].1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn evicts_least_recently_used() {
        let cache = Cache::<usize, &str>::default();
        for key in 0..3 * MAX_ENTRIES {
            cache.get(&key, || Ok("first")).unwrap();
            assert_eq!(*cache.get(&0, || Ok("again")).unwrap(), "first");
        }
        assert_eq!(cache.0.lock().len(), MAX_ENTRIES);
        assert_eq!(*cache.get(&1, || Ok("again")).unwrap(), "again");
    }
}
