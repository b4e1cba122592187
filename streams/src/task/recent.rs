//! Cache of recently used committed rows.

use super::HashMap;
use super::uncommitted::Change;
use bytes::Bytes;

/// Per-row overhead, excluding the key and value.
const ROW_BYTES: usize = 2 * size_of::<(Bytes, Change)>();

/// The rows of each store. A key without a value is known to be absent.
type Generation = Vec<HashMap<Bytes, Change>>;

/// A two-generation cache. New rows enter the young generation, which becomes the old one at half
/// the size limit. Old rows survive only if they are used again. No key is in both.
#[derive(Debug, Default)]
pub(super) struct Recent {
    /// 0 turns it off.
    pub max_bytes: usize,
    young: Generation,
    old: Generation,
    young_bytes: usize,
}

impl Recent {
    /// Returns the row of `key`, calling `read` on a miss.
    pub(super) fn get<E>(
        &mut self,
        store: usize,
        key: &[u8],
        read: impl FnOnce() -> Result<Change, E>,
    ) -> Result<Change, E> {
        if let Some(row) = self.young.get(store).and_then(|rows| rows.get(key)) {
            return Ok(row.clone());
        }
        let (key, row) = match self.old.get_mut(store).and_then(|rows| rows.remove_entry(key)) {
            Some(known) => known,
            None if self.max_bytes == 0 => return read(),
            None => (Bytes::copy_from_slice(key), read()?),
        };
        self.add(store, key, row.clone());
        Ok(row)
    }

    /// Applies a committed change. Only rows that were read are worth caching.
    pub(super) fn update(&mut self, store: usize, key: &[u8], change: &Change) {
        if let Some(rows) = self.old.get_mut(store) {
            rows.remove(key);
        }
        let Some(row) = self.young.get_mut(store).and_then(|rows| rows.get_mut(key)) else {
            return;
        };
        self.young_bytes = self.young_bytes + value_bytes(change) - value_bytes(row);
        row.clone_from(change);
        self.age_if_full();
    }

    pub(super) fn clear(&mut self) {
        *self = Recent { max_bytes: self.max_bytes, ..Recent::default() };
    }

    fn add(&mut self, store: usize, key: Bytes, row: Change) {
        self.young_bytes += ROW_BYTES + key.len() + value_bytes(&row);
        if self.young.len() <= store {
            self.young.resize_with(store + 1, HashMap::default);
        }
        if let Some(rows) = self.young.get_mut(store) {
            rows.insert(key, row);
        }
        self.age_if_full();
    }

    fn age_if_full(&mut self) {
        if self.young_bytes > self.max_bytes / 2 {
            self.old = std::mem::take(&mut self.young);
            self.young_bytes = 0;
        }
    }
}

fn value_bytes((value, _): &Change) -> usize {
    value.as_ref().map_or(0, Bytes::len)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn matches_engine_and_respects_size_limit() {
        for max_bytes in [0, 1, 3_000, 1 << 20] {
            let (mut random, mut engine) = (fastrand::Rng::with_seed(1), BTreeMap::new());
            let (mut recent, mut reads) = (Recent { max_bytes, ..Recent::default() }, 0);
            for time_ms in 0..5_000 {
                let (store, key) = (random.usize(..3), [random.u8(..10)]);
                if random.bool() {
                    let value = random.bool().then(|| vec![0; random.usize(..100)].into());
                    let change = (value, time_ms);
                    recent.update(store, &key, &change);
                    engine.insert((store, key), change);
                }
                let row = engine.get(&(store, key)).cloned().unwrap_or_default();
                let read = || {
                    reads += 1;
                    Ok::<_, ()>(row.clone())
                };
                assert_eq!(recent.get(store, &key, read), Ok(row));
                let rows: usize = recent.young.iter().chain(&recent.old).map(HashMap::len).sum();
                assert!(rows <= max_bytes / ROW_BYTES + 1);
            }
            assert_eq!(reads == 30, max_bytes == 1 << 20);
        }
    }
}
