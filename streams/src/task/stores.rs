//! A task's stores, as uncommitted changes layered over the engine. See [`crate::processor`] for
//! the typed views.

mod rows;

use super::parsed::Parsed;
use super::recent::Recent;
use super::uncommitted::{self, Uncommitted};
use super::variables::Variables;
use crate::processor::{ProcessError, Retention};
use crate::store::changelog::Change;
use crate::store::{GlobalStores, KeyRange, StateStore, StoreError, Write};
use crate::topology::{StoreDefinition, StoreKind, StoreSpec};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use protocol::Str;
use std::cell::RefCell;

/// Stored values start with a big-endian millisecond timestamp, as in Kafka's timestamped stores.
const TIMESTAMP_BYTES: usize = 8;

#[derive(Debug)]
pub(crate) struct TaskStores {
    definitions: Vec<StoreDefinition>,
    specs: Vec<StoreSpec>,
    engine: Box<dyn StateStore>,
    uncommitted: Vec<Uncommitted>,
    recent: RefCell<Recent>,
    parsed: RefCell<Parsed>,
    dirty_bytes: usize,
    /// Maximum size of a row's key and value, so that it fits in the changelog.
    max_row_bytes: usize,
    pub variables: Variables,
    /// The global tables, if the task reads any.
    pub globals: Option<GlobalStores>,
    /// One per store.
    pub retentions: Vec<Retention>,
    /// Whether any store has windows, versions or buffered records that stream time irreversibly
    /// expires.
    pub go_by_time: bool,
}

impl TaskStores {
    pub(crate) fn new(
        definitions: Vec<StoreDefinition>,
        engine: Box<dyn StateStore>,
        max_row_bytes: usize,
    ) -> TaskStores {
        let mut variables = Variables::default();
        TaskStores {
            specs: definitions.iter().map(StoreDefinition::spec).collect(),
            uncommitted: definitions.iter().map(|_| Uncommitted::default()).collect(),
            retentions: definitions.iter().map(|d| Retention::new(d, &mut variables)).collect(),
            go_by_time: definitions.iter().any(|store| store.kind != StoreKind::KeyValue),
            definitions,
            engine,
            recent: RefCell::default(),
            parsed: RefCell::default(),
            dirty_bytes: 0,
            max_row_bytes,
            variables,
            globals: None,
        }
    }

    pub(crate) fn names(&self) -> Vec<Str> {
        self.specs.iter().map(|spec| spec.name.clone()).collect()
    }

    pub(crate) fn name(&self, store: usize) -> &str {
        self.specs.get(store).map_or("", |spec| spec.name.as_str())
    }

    pub(crate) fn specs(&self) -> &[StoreSpec] {
        &self.specs
    }

    pub(crate) fn definition(&self, store: usize) -> Result<&StoreDefinition, ProcessError> {
        let missing = || ProcessError::Record(format!("there is no store number {store}"));
        self.definitions.get(store).ok_or_else(missing)
    }

    /// Returns the engine for direct writes.
    pub(crate) fn engine(&mut self) -> &mut dyn StateStore {
        self.recent.get_mut().clear();
        &mut *self.engine
    }

    pub(super) fn committed(&self) -> &dyn StateStore {
        &*self.engine
    }

    pub(super) fn set_recent_max_bytes(&mut self, bytes: usize) {
        self.recent.get_mut().max_bytes = bytes;
    }

    pub(crate) fn dirty_bytes(&self) -> usize {
        self.dirty_bytes
    }

    pub(super) fn uncommitted_range(
        &mut self,
        store: usize,
        range: &KeyRange,
        limit: usize,
    ) -> Vec<(Bytes, uncommitted::Change)> {
        self.uncommitted.get_mut(store).map(|rows| rows.range(range, limit)).unwrap_or_default()
    }

    pub(crate) fn changes(&self) -> Vec<Change> {
        let mut changes = Vec::new();
        for (store, rows) in self.uncommitted.iter().enumerate() {
            changes.extend(rows.iter().map(|(key, (value, timestamp_ms))| Change {
                store,
                key: key.clone(),
                value: value.clone(),
                timestamp_ms: *timestamp_ms,
            }));
        }
        changes
    }

    /// The committed values of `keys`, as changes.
    pub(crate) fn present(&self, keys: Vec<(usize, Bytes)>) -> Result<Vec<Change>, StoreError> {
        let mut changes = Vec::with_capacity(keys.len());
        for (store, key) in keys {
            let (value, timestamp_ms) = self.read_committed(store, &key)?;
            changes.push(Change { store, key, value, timestamp_ms });
        }
        Ok(changes)
    }

    /// Writes all changes and the metadata of every store in one batch.
    pub(crate) fn commit(&mut self, meta: Vec<Bytes>) -> Result<(), StoreError> {
        let mut writes: Vec<Write> = Vec::new();
        for (store, rows) in self.uncommitted.iter_mut().enumerate() {
            for (key, change) in rows.take() {
                self.recent.get_mut().update(store, &key, &change);
                writes.push((store, key, change.0.map(|value| stored(&value, change.1))));
            }
        }
        self.dirty_bytes = 0;
        self.engine.commit(writes, Some(meta)).inspect_err(|_| self.recent.get_mut().clear())
    }

    pub(crate) fn roll_back(&mut self) {
        self.uncommitted.iter_mut().for_each(|rows| drop(rows.take()));
        self.dirty_bytes = 0;
    }
}

/// Encodes a value for the engine.
pub(crate) fn stored(value: &[u8], timestamp_ms: i64) -> Bytes {
    let mut out = BytesMut::with_capacity(TIMESTAMP_BYTES + value.len());
    out.put_i64(timestamp_ms);
    out.put_slice(value);
    out.freeze()
}

/// The reverse of [`stored`].
pub(super) fn split(store: &str, mut stored: Bytes) -> Result<(Bytes, i64), StoreError> {
    let timestamp_ms = stored.try_get_i64().map_err(|_| StoreError::Corrupt {
        store: store.to_owned(),
        reason: format!("a value has less than {TIMESTAMP_BYTES} bytes"),
    })?;
    Ok((stored, timestamp_ms))
}
