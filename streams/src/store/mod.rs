//! State stores: the key-value state of a task, and its changelog.
//!
//! * [`StateStore`]: the engine interface. One instance covers all of a task's stores, so that they
//!   commit atomically.
//! * [`MemoryStores`], [`FjallStores`]: the engines; `budget`: cache and buffer sizes.
//! * [`changelog`]: how a commit is written to the changelog topics, and how state is rebuilt from
//!   them.
//! * [`RestoredRows`], [`checkpoint`]: intermediate writes during restoration.
//! * `global`: the stores of global tables; `snapshot`: a store as queries read it.
//! * [`meta`], [`epochs`]: the input and changelog positions stored with the state.
//!
//! The changelog is the source of truth. Local state is a cache, trusted only if its metadata is
//! intact and consistent across the task's stores. Engines may block, so they run only on dedicated
//! threads.

mod budget;
pub(crate) mod changelog;
pub(crate) mod checkpoint;
mod database;
mod definition;
pub(crate) mod epochs;
mod fjall;
mod global;
mod global_table;
mod layout;
mod memory;
pub(crate) mod meta;
mod range;
mod restored_rows;
mod snapshot;
pub(crate) mod timestamped;

pub use self::fjall::FjallStores;
pub(crate) use budget::{CACHE_BYTES, buffer_bytes};
pub use changelog::COMMIT_HEADER;
pub use definition::{StoreDefinition, StoreKind, StoreSpec};
pub(crate) use global::{GLOBAL_PARTITION, GlobalStores};
pub(crate) use global_table::GlobalTable;
pub(crate) use layout::{Alignment, RowLayout};
pub use memory::MemoryStores;
pub use range::KeyRange;
pub use restored_rows::RestoredRows;
pub(crate) use snapshot::StoreReader;

use bytes::Bytes;
use std::fmt::Debug;

/// Maximum row key length. fjall allows 65,535 bytes, less one for the prefix and one for a scan
/// bound.
pub(crate) const MAX_KEY_BYTES: usize = u16::MAX as usize - 2;

/// An engine failure. The affected task is closed and rebuilt, elsewhere or later.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("state store: {0}")]
    Engine(#[from] ::fjall::Error),
    #[error("state directory {path}: {source}")]
    Directory { path: String, source: std::io::Error },
    #[error("state of store `{store}`: {reason}")]
    Corrupt { store: String, reason: String },
}

/// One change of a commit: store (index within the task), key, value or removal.
pub type Write = (usize, Bytes, Option<Bytes>);

/// The stores of one task.
pub trait StateStore: Send + Debug {
    fn get(&self, store: usize, key: &[u8]) -> Result<Option<Bytes>, StoreError>;

    /// Visits up to `limit` entries of `store` in key order, starting at `from`.
    fn scan(
        &self,
        store: usize,
        from: &[u8],
        limit: usize,
        visit: &mut dyn FnMut(Bytes, Bytes),
    ) -> Result<(), StoreError>;

    /// Returns the first `limit` entries of a non-empty range, in its direction. The default
    /// implementation reads a descending range in full.
    fn range(
        &self,
        store: usize,
        range: &KeyRange,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, StoreError> {
        range::by_scans(self, store, range, limit)
    }

    /// The metadata last written for `store`.
    fn meta(&self, store: usize) -> Result<Option<Bytes>, StoreError>;

    /// Applies all writes and, if given, the metadata of every store, atomically. It survives a
    /// crash of the process.
    fn commit(&mut self, writes: Vec<Write>, meta: Option<Vec<Bytes>>) -> Result<(), StoreError>;

    /// Applies restored rows, one list per store, and the metadata if given. Atomic per store.
    fn load(
        &mut self,
        rows: &mut [RestoredRows],
        meta: Option<Vec<Bytes>>,
    ) -> Result<(), StoreError> {
        self.commit_rows(rows, meta)
    }

    /// Like [`StateStore::commit`], with one list of rows per store.
    #[doc(hidden)]
    fn commit_rows(
        &mut self,
        rows: &mut [RestoredRows],
        meta: Option<Vec<Bytes>>,
    ) -> Result<(), StoreError> {
        let mut writes = Vec::new();
        let copy = Bytes::copy_from_slice;
        for (store, rows) in rows.iter_mut().enumerate() {
            writes.extend(rows.sorted().map(|(key, value)| (store, copy(key), value.map(copy))));
        }
        self.commit(writes, meta)
    }

    /// Clears all of the task's stores.
    fn clear(&mut self) -> Result<(), StoreError>;
}

/// Opens the stores of tasks.
pub trait StateEngine: Send + Sync + Debug {
    /// Opens a task's stores. Files are named by the app-unique store name and `partition`, so
    /// state survives the renumbering of subtopologies.
    fn open(&self, stores: &[&str], partition: i32) -> Result<Box<dyn StateStore>, StoreError>;
}
