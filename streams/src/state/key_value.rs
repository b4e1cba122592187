//! Key-value stores, with a timestamp for each row.

use super::row_key::RowKey;
use super::{Rows, TaskStores, key_to_write, null_key, wrong_kind};
use crate::store::{KeyRange, StoreKind};
use crate::{ProcessError, Value};
use std::ops::{Bound, RangeBounds};

/// A store with one value per key. Scans are in key byte order.
#[derive(Debug)]
pub struct KeyValueStore<'a> {
    stores: &'a mut TaskStores,
    store: usize,
}

impl<'a> KeyValueStore<'a> {
    #[inline]
    pub(crate) fn new(stores: &'a mut TaskStores, store: usize) -> Result<Self, ProcessError> {
        match stores.definition(store)? {
            found if found.kind == StoreKind::KeyValue => Ok(KeyValueStore { stores, store }),
            found => Err(wrong_kind(found, "key-value")),
        }
    }

    /// Returns the value and timestamp (ms) of `key`.
    pub fn get(&self, key: &Value) -> Result<Option<(Value, i64)>, ProcessError> {
        let store = self.stores.definition(self.store)?;
        if key.is_null() {
            return Ok(None);
        }
        self.stores.get_value(self.store, &RowKey::new(&store.key, key)?)
    }

    /// Puts a value; null removes the key.
    pub fn put(
        &mut self,
        key: &Value,
        value: &Value,
        timestamp_ms: i64,
    ) -> Result<(), ProcessError> {
        let store = self.stores.definition(self.store)?;
        if key.is_null() {
            return Err(null_key(store));
        }
        let key = RowKey::new(&store.key, key)?;
        self.stores.put_value(self.store, &key, value, timestamp_ms)
    }

    /// Scans a range of keys. Use `..` for all rows.
    pub fn range(&self, keys: impl RangeBounds<Value>) -> Result<Rows, ProcessError> {
        Ok(Rows::new(self.store, self.key_range(keys)?))
    }

    /// Like [`KeyValueStore::range`], in descending order.
    pub fn reverse_range(&self, keys: impl RangeBounds<Value>) -> Result<Rows, ProcessError> {
        Ok(Rows::new(self.store, self.key_range(keys)?.descending()))
    }

    /// Scans the rows whose serialized keys start with `prefix`.
    pub fn prefix(&self, prefix: &[u8]) -> Rows {
        Rows::new(self.store, KeyRange::prefix(prefix.to_vec().into()))
    }

    fn key_range(&self, keys: impl RangeBounds<Value>) -> Result<KeyRange, ProcessError> {
        let store = self.stores.definition(self.store)?;
        let bound = |bound: Bound<&Value>| -> Result<_, ProcessError> {
            Ok(match bound {
                Bound::Included(key) => Bound::Included(key_to_write(store, key)?),
                Bound::Excluded(key) => Bound::Excluded(key_to_write(store, key)?),
                Bound::Unbounded => Bound::Unbounded,
            })
        };
        Ok(KeyRange::new((bound(keys.start_bound())?, bound(keys.end_bound())?)))
    }
}
