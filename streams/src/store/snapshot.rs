//! Point-in-time store snapshots for readers on other threads.

use super::fjall::{META, copy_row, row, row_bounds};
use super::timestamped::stored;
use super::{GLOBAL_PARTITION, KeyRange, StateStore, StoreError, Write};
use bytes::Bytes;
use fjall::{Database, Keyspace, Readable, Snapshot};
use std::fmt;
use std::io::ErrorKind;
use std::time::Instant;

/// Takes snapshots of one partition of a store. It keeps the database open.
#[derive(Clone)]
pub(crate) struct StoreReader {
    pub(super) database: Database,
    pub(super) keyspace: Keyspace,
    pub(super) partition: i32,
}

impl StoreReader {
    /// Takes a snapshot of the latest commit. Scans fail after `deadline`.
    pub(crate) fn snapshot(&self, deadline: Instant) -> StoreSnapshot {
        StoreSnapshot { snapshot: self.database.snapshot(), reader: self.clone(), deadline }
    }
}

/// A read-only engine with one store.
pub(crate) struct StoreSnapshot {
    snapshot: Snapshot,
    reader: StoreReader,
    deadline: Instant,
}

impl StoreSnapshot {
    /// Converts to the timestamped task format, which global table values lack.
    fn timestamped(&self, value: Bytes) -> Bytes {
        if self.reader.partition == GLOBAL_PARTITION { stored(&value, -1) } else { value }
    }
}

fn io_error(kind: ErrorKind) -> StoreError {
    StoreError::Engine(fjall::Error::Io(kind.into()))
}

impl StateStore for StoreSnapshot {
    fn get(&self, _store: usize, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        let value = self.snapshot.get(&self.reader.keyspace, row(key))?;
        Ok(value.map(|value| self.timestamped(Bytes::copy_from_slice(&value))))
    }

    fn scan(
        &self,
        store: usize,
        from: &[u8],
        limit: usize,
        visit: &mut dyn FnMut(Bytes, Bytes),
    ) -> Result<(), StoreError> {
        let rows = self.range(store, &KeyRange::new(Bytes::copy_from_slice(from)..), limit)?;
        rows.into_iter().for_each(|(key, value)| visit(key, value));
        Ok(())
    }

    fn range(
        &self,
        _store: usize,
        range: &KeyRange,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, StoreError> {
        if Instant::now() >= self.deadline {
            return Err(io_error(ErrorKind::TimedOut));
        }
        let mut found = Vec::new();
        let rows = self.snapshot.range(&self.reader.keyspace, row_bounds(range));
        range.visit(rows, limit, |entry| {
            found.push(copy_row(entry).map(|(key, value)| (key, self.timestamped(value))));
        });
        found.into_iter().collect()
    }

    fn meta(&self, _store: usize) -> Result<Option<Bytes>, StoreError> {
        let meta = self.snapshot.get(&self.reader.keyspace, META)?;
        Ok(meta.map(|meta| Bytes::copy_from_slice(&meta)))
    }

    fn commit(&mut self, _: Vec<Write>, _: Option<Vec<Bytes>>) -> Result<(), StoreError> {
        Err(io_error(ErrorKind::ReadOnlyFilesystem))
    }

    fn clear(&mut self) -> Result<(), StoreError> {
        Err(io_error(ErrorKind::ReadOnlyFilesystem))
    }
}

impl fmt::Debug for StoreReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StoreReader").field("partition", &self.partition).finish_non_exhaustive()
    }
}

impl fmt::Debug for StoreSnapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StoreSnapshot").field("reader", &self.reader).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{FjallStores, StateEngine};
    use std::time::Duration;

    #[test]
    fn snapshot_is_consistent_until_its_deadline() {
        let dir = tempfile::tempdir().unwrap();
        let engine = FjallStores::open(dir.path()).unwrap();
        let mut store = engine.open(&["a"], 0).unwrap();
        let mut commit = |text: &'static str| {
            let writes = vec![(0, text.into(), Some(text.into()))];
            store.commit(writes, Some(vec![text.into()])).unwrap();
        };
        commit("first");
        let reader = engine.reader("a", 0).unwrap();
        let snapshot = reader.snapshot(Instant::now() + Duration::from_secs(3600));
        commit("second");
        let all = KeyRange::new(..);
        assert_eq!(snapshot.range(0, &all, 9).unwrap(), [("first".into(), "first".into())]);
        assert_eq!(snapshot.get(0, b"second").unwrap(), None);
        assert_eq!(snapshot.meta(0).unwrap().unwrap(), "first");
        assert!(reader.snapshot(Instant::now()).range(0, &all, 9).is_err());
    }
}
