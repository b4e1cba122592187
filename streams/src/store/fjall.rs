//! On-disk stores: one fjall database per worker, and one keyspace per store partition.
//!
//! All stores share one journal, block cache and write buffer. Commits reach the operating system
//! before returning, so they survive `kill -9`. A power failure loses only a suffix, which the
//! changelog restores. Keys have a one-byte prefix: 0 for metadata, 1 for rows.

mod bulk;
mod compaction;

use super::budget::buffer_bytes;
use super::database::SharedDatabase;
use super::{
    KeyRange, MAX_KEY_BYTES, RestoredRows, StateEngine, StateStore, StoreError, StoreReader, Write,
};
use bytes::Bytes;
use fjall::{Database, Keyspace, KeyspaceCreateOptions, PersistMode};
use std::ops::Bound;
use std::path::Path;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

pub(super) const META: &[u8] = &[0];
const ROW: u8 = 1;
/// Memtable size per store. A store keeps the size with which it was created.
const MEMTABLE_BYTES: usize = 8 * 1024 * 1024;

/// A worker's database.
#[derive(Clone)]
pub struct FjallStores {
    shared: Arc<SharedDatabase>,
    stop: CancellationToken,
}

impl std::fmt::Debug for FjallStores {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("FjallStores").field("path", &self.shared.path()).finish_non_exhaustive()
    }
}

impl FjallStores {
    /// Opens the database in `path`. An unreadable one is moved to `<path>.broken` and recreated,
    /// since the changelog has all data. Fails if another process has it open.
    ///
    /// After an error in any store, all stores must be dropped and reopened.
    pub fn open(path: &Path) -> Result<FjallStores, StoreError> {
        Ok(FjallStores {
            shared: Arc::new(SharedDatabase::open(path)?),
            stop: CancellationToken::new(),
        })
    }

    /// Returns a handle whose loads stop waiting for flushes and compactions once `stop` is
    /// cancelled.
    pub(crate) fn with_stop(&self, stop: &CancellationToken) -> FjallStores {
        FjallStores { shared: self.shared.clone(), stop: stop.clone() }
    }

    /// Syncs buffered writes to disk.
    pub fn sync(&self) -> Result<(), StoreError> {
        self.shared.checked(self.shared.database()?.persist(PersistMode::SyncAll))
    }

    pub(crate) fn reader(&self, store: &str, partition: i32) -> Result<StoreReader, StoreError> {
        let database = self.shared.database()?;
        let keyspace = self.keyspace(&database, store, partition)?;
        Ok(StoreReader { database, keyspace, partition })
    }

    fn keyspace(
        &self,
        database: &Database,
        store: &str,
        partition: i32,
    ) -> Result<Keyspace, StoreError> {
        self.shared.checked(bulk::open_keyspace(database, &format!("{store}-{partition}")))
    }
}

fn keyspace_options() -> KeyspaceCreateOptions {
    KeyspaceCreateOptions::default().max_memtable_size(buffer_bytes(MEMTABLE_BYTES) as u64)
}

impl StateEngine for FjallStores {
    fn open(&self, stores: &[&str], partition: i32) -> Result<Box<dyn StateStore>, StoreError> {
        let database = self.shared.database()?;
        let mut keyspaces = Vec::new();
        for store in stores {
            keyspaces.push(self.keyspace(&database, store, partition)?);
        }
        let names = stores.iter().map(|s| (*s).to_owned()).collect();
        let FjallStores { shared, stop } = self.clone();
        Ok(Box::new(FjallTask { shared, stop, database, keyspaces, names }))
    }
}

struct FjallTask {
    shared: Arc<SharedDatabase>,
    stop: CancellationToken,
    database: Database,
    keyspaces: Vec<Keyspace>,
    names: Vec<String>,
}

impl std::fmt::Debug for FjallTask {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("FjallTask").field("stores", &self.names).finish_non_exhaustive()
    }
}

impl FjallTask {
    fn keyspace(&self, store: usize) -> Result<&Keyspace, StoreError> {
        self.keyspaces.get(store).ok_or_else(|| StoreError::Corrupt {
            store: store.to_string(),
            reason: "the task has no such store".to_owned(),
        })
    }
}

pub(super) fn row(key: &[u8]) -> Vec<u8> {
    let mut row = Vec::with_capacity(key.len() + 1);
    row.push(ROW);
    row.extend_from_slice(key);
    row
}

/// The bounds of a range of rows. A bound that is longer than any key is cut to one byte more than
/// that, which selects the same rows.
pub(super) fn row_bounds(range: &KeyRange) -> (Bound<Vec<u8>>, Bound<Vec<u8>>) {
    let cut = |key: &[u8]| row(key.get(..=MAX_KEY_BYTES).unwrap_or(key));
    match range.bounds() {
        (Bound::Unbounded, high) => (Bound::Included(vec![ROW]), high.map(cut)),
        (low, high) => (low.map(cut), high.map(cut)),
    }
}

pub(super) fn copy_row(entry: fjall::Guard) -> Result<(Bytes, Bytes), StoreError> {
    let (key, value) = entry.into_inner()?;
    Ok((Bytes::copy_from_slice(key.get(1..).unwrap_or_default()), Bytes::copy_from_slice(&value)))
}

impl StateStore for FjallTask {
    fn get(&self, store: usize, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        let value = self.keyspace(store)?.get(row(key))?;
        Ok(value.map(|value| Bytes::copy_from_slice(&value)))
    }

    fn scan(
        &self,
        store: usize,
        from: &[u8],
        limit: usize,
        visit: &mut dyn FnMut(Bytes, Bytes),
    ) -> Result<(), StoreError> {
        for entry in self.keyspace(store)?.range(row(from)..).take(limit) {
            let (key, value) = copy_row(entry)?;
            visit(key, value);
        }
        Ok(())
    }

    fn range(
        &self,
        store: usize,
        range: &KeyRange,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, StoreError> {
        let mut found = Vec::new();
        let rows = self.keyspace(store)?.range(row_bounds(range));
        range.visit(rows, limit, |entry| found.push(copy_row(entry)));
        found.into_iter().collect()
    }

    fn meta(&self, store: usize) -> Result<Option<Bytes>, StoreError> {
        let meta = self.keyspace(store)?.get(META)?;
        Ok(meta.map(|meta| Bytes::copy_from_slice(&meta)))
    }

    fn commit(&mut self, writes: Vec<Write>, meta: Option<Vec<Bytes>>) -> Result<(), StoreError> {
        let mut batch = self.database.batch().durability(Some(PersistMode::Buffer));
        for (store, key, value) in writes {
            let keyspace = self.keyspace(store)?;
            match value {
                Some(value) => batch.insert(keyspace, row(&key), value.as_ref()),
                None => batch.remove(keyspace, row(&key)),
            }
        }
        for (store, meta) in meta.into_iter().flatten().enumerate() {
            batch.insert(self.keyspace(store)?, META, meta.as_ref());
        }
        self.shared.checked(batch.commit())
    }

    fn load(
        &mut self,
        rows: &mut [RestoredRows],
        meta: Option<Vec<Bytes>>,
    ) -> Result<(), StoreError> {
        self.shared.checked(self.write_rows(rows, meta, bulk::MIN_TABLE_BYTES))
    }

    fn commit_rows(
        &mut self,
        rows: &mut [RestoredRows],
        meta: Option<Vec<Bytes>>,
    ) -> Result<(), StoreError> {
        // Only the journal is atomic across stores.
        self.shared.checked(self.write_rows(rows, meta, usize::MAX))
    }

    fn clear(&mut self) -> Result<(), StoreError> {
        self.shared.checked(self.clear_keyspaces())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::MemoryStores;

    fn bytes(text: &str) -> Bytes {
        Bytes::copy_from_slice(text.as_bytes())
    }

    fn rows(store: &dyn StateStore, index: usize, from: &str, limit: usize) -> Vec<(Bytes, Bytes)> {
        let mut rows = Vec::new();
        store.scan(index, from.as_bytes(), limit, &mut |k, v| rows.push((k, v))).unwrap();
        rows
    }

    /// Checks behaviour that both engines must share.
    fn exercise(engine: &dyn StateEngine) {
        let mut store = engine.open(&["a", "b"], 3).unwrap();
        assert_eq!(store.meta(0).unwrap(), None);
        let writes = vec![
            (0, bytes("k1"), Some(bytes("v1"))),
            (0, bytes("k2"), Some(bytes("v2"))),
            (1, bytes("k1"), Some(bytes("other"))),
            (0, Bytes::new(), Some(bytes("empty key"))),
        ];
        store.commit(writes, Some(vec![bytes("ma"), bytes("mb")])).unwrap();
        assert_eq!(store.get(0, b"k1").unwrap(), Some(bytes("v1")));
        assert_eq!(store.get(1, b"k1").unwrap(), Some(bytes("other")));
        assert_eq!(store.get(0, b"").unwrap(), Some(bytes("empty key")));
        assert_eq!(store.meta(1).unwrap(), Some(bytes("mb")));
        store.commit(vec![(0, bytes("k1"), None)], None).unwrap();
        assert_eq!(store.get(0, b"k1").unwrap(), None);
        assert_eq!(rows(&*store, 0, "", 10).len(), 2);
        assert_eq!(rows(&*store, 0, "k", 10), [(bytes("k2"), bytes("v2"))]);
        assert_eq!(rows(&*store, 0, "", 1).len(), 1);
        drop(store);
        let again = engine.open(&["b", "a"], 3).unwrap();
        assert_eq!(again.get(0, b"k1").unwrap(), Some(bytes("other")), "stores go by name");
        assert_eq!(again.meta(1).unwrap(), Some(bytes("ma")));
        let mut other = engine.open(&["a"], 4).unwrap();
        assert_eq!(other.get(0, b"k2").unwrap(), None, "each partition has a separate store");
        other.clear().unwrap();
        let mut store = engine.open(&["a", "b"], 3).unwrap();
        assert_eq!(store.get(0, b"k2").unwrap(), Some(bytes("v2")));
        store.clear().unwrap();
        assert_eq!((store.get(0, b"k2").unwrap(), store.meta(1).unwrap()), (None, None));
    }

    #[test]
    fn both_engines_behave_identically() {
        exercise(&MemoryStores::new());
        let dir = tempfile::tempdir().unwrap();
        exercise(&FjallStores::open(dir.path()).unwrap());
    }

    #[test]
    fn commit_survives_reopen() {
        let dir = tempfile::tempdir().unwrap();
        {
            let engine = FjallStores::open(dir.path()).unwrap();
            let mut store = engine.open(&["a"], 0).unwrap();
            for i in 0..1000 {
                let key = bytes(&format!("key-{i}"));
                store
                    .commit(vec![(0, key, Some(bytes("v")))], Some(vec![bytes(&i.to_string())]))
                    .unwrap();
            }
        }
        let engine = FjallStores::open(dir.path()).unwrap();
        let store = engine.open(&["a"], 0).unwrap();
        assert_eq!(store.meta(0).unwrap(), Some(bytes("999")));
        assert_eq!(rows(&*store, 0, "", 10_000).len(), 1000);
    }

    #[test]
    fn locked_database_fails_and_corrupt_one_is_moved_aside() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("state");
        let engine = FjallStores::open(&path).unwrap();
        assert!(matches!(FjallStores::open(&path), Err(StoreError::Engine(fjall::Error::Locked))));
        engine
            .open(&["a"], 0)
            .unwrap()
            .commit(vec![(0, bytes("k"), Some(bytes("v")))], None)
            .unwrap();
        drop(engine);
        let version = std::fs::read_dir(&path)
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .find(|path| path.file_name().is_some_and(|name| name == "version"))
            .unwrap();
        std::fs::write(version, b"???").unwrap();
        let engine = FjallStores::open(&path).unwrap();
        assert_eq!(engine.open(&["a"], 0).unwrap().get(0, b"k").unwrap(), None);
        assert!(path.with_extension("broken").is_dir());
    }
}
