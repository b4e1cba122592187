//! Reads and writes single rows.

use super::TaskStores;
use crate::serdes::write_json;
use crate::state::row_cache::{Change, RowCache, Text};
use crate::store::changelog::NOW;
use crate::store::timestamped::split;
use crate::store::{MAX_KEY_BYTES, StoreError};
use crate::{ProcessError, Serde, Value};
use bytes::Bytes;

impl TaskStores {
    /// The value and timestamp of a key.
    #[inline]
    pub(crate) fn get_value(
        &self,
        store: usize,
        key: &[u8],
    ) -> Result<Option<(Value, i64)>, ProcessError> {
        let mut caches = self.caches.borrow_mut();
        let cache = &mut caches[store];
        let found = cache.find(key);
        if let Some(row) = found.and_then(|index| cache.ready_value(index)) {
            return Ok(Some(row));
        }
        let Some(index) = self.or_load(found, cache, store, key)? else { return Ok(None) };
        let row = cache.parse(index);
        self.evict(&mut caches);
        Ok(row?)
    }

    /// Like [`TaskStores::get_value`], without deserializing.
    pub(crate) fn get_raw(
        &self,
        store: usize,
        key: &[u8],
    ) -> Result<Option<(Bytes, i64)>, StoreError> {
        let mut caches = self.caches.borrow_mut();
        let cache = &mut caches[store];
        let Some(index) = self.or_load(cache.find(key), cache, store, key)? else {
            return Ok(None);
        };
        let (value, timestamp_ms) = cache.change(index);
        self.evict(&mut caches);
        Ok(value.map(|value| (value, timestamp_ms)))
    }

    /// Returns the value of a key without adding it to the cache, for a caller that has its own.
    pub(crate) fn get_uncached(
        &mut self,
        store: usize,
        key: &[u8],
    ) -> Result<Option<Bytes>, StoreError> {
        let cache = self.cache(store);
        if let Some(index) = cache.find(key) {
            return Ok(cache.change(index).0);
        }
        if key.len() > MAX_KEY_BYTES || !cache.may_be_stored(key) {
            return Ok(None);
        }
        Ok(self.read_committed(store, key)?.0)
    }

    /// Loads a row that was not `found` in the cache, unless it is known to be absent.
    fn or_load(
        &self,
        found: Option<usize>,
        cache: &mut RowCache,
        store: usize,
        key: &[u8],
    ) -> Result<Option<usize>, StoreError> {
        if found.is_some() || key.len() > MAX_KEY_BYTES || !cache.may_be_stored(key) {
            return Ok(found);
        }
        let (value, timestamp_ms) = self.read_committed(store, key)?;
        Ok(Some(cache.load(key, Text::copy(value.as_deref()), timestamp_ms)))
    }

    pub(super) fn read_committed(&self, store: usize, key: &[u8]) -> Result<Change, StoreError> {
        let Some(stored) = self.engine.get(store, key)? else { return Ok((None, NOW)) };
        let (value, timestamp_ms) = split(self.name(store), stored)?;
        Ok((Some(value), timestamp_ms))
    }

    /// Puts a value; null removes the key.
    pub(crate) fn put_value(
        &mut self,
        store: usize,
        key: &[u8],
        value: &Value,
        timestamp_ms: i64,
    ) -> Result<(), ProcessError> {
        let format = &self.definitions[store].value;
        let cache = &mut self.caches.get_mut()[store];
        let found = cache.find(key);
        let max_bytes = self.max_row_bytes.saturating_sub(key.len());
        let (text, length) = match (format.serde(), value) {
            (Serde::Long, Value::Int(int)) => (Text::Word(int.to_be_bytes()), size_of::<i64>()),
            _ if found.is_some_and(|row| cache.put_typed(row, value, timestamp_ms, max_bytes)) => {
                self.evict(&mut self.caches.borrow_mut());
                return Ok(());
            }
            (Serde::Json, value) if !value.is_null() => {
                let keep = |text: &[u8]| (Text::copy(Some(text)), text.len());
                write_json(value, format.decoding().numbers, keep)?
            }
            _ => {
                let text = format.write(value)?;
                (Text::copy(text.as_deref()), text.map_or(0, |text| text.len()))
            }
        };
        self.check_size(store, key.len(), length)?;
        self.cache(store).put(key, found, text, timestamp_ms);
        Ok(())
    }

    /// Puts a value, or with `None` removes the key.
    pub(crate) fn put_raw(
        &mut self,
        store: usize,
        key: &[u8],
        value: Option<Bytes>,
        timestamp_ms: i64,
    ) -> Result<(), ProcessError> {
        self.put_slice(store, key, value.as_deref(), timestamp_ms)
    }

    /// Like [`TaskStores::put_raw`], for a borrowed value.
    pub(crate) fn put_slice(
        &mut self,
        store: usize,
        key: &[u8],
        value: Option<&[u8]>,
        timestamp_ms: i64,
    ) -> Result<(), ProcessError> {
        self.check_size(store, key.len(), value.map_or(0, <[u8]>::len))?;
        let cache = self.cache(store);
        let found = cache.find(key);
        cache.put(key, found, Text::copy(value), timestamp_ms);
        Ok(())
    }

    #[inline]
    pub(crate) fn check_size(
        &self,
        store: usize,
        key: usize,
        value: usize,
    ) -> Result<(), ProcessError> {
        match key + value > self.max_row_bytes || key > MAX_KEY_BYTES {
            true => Err(self.too_large(store, key, key + value)),
            false => Ok(()),
        }
    }

    #[cold]
    fn too_large(&self, store: usize, key: usize, bytes: usize) -> ProcessError {
        let name = self.name(store);
        let max_bytes = self.max_row_bytes;
        ProcessError::Record(match bytes > max_bytes {
            true => format!(
                "its row in the store `{name}` would take {bytes} bytes, more than the {max_bytes} that processing.maxRecordBytes \
                 allows"
            ),
            false => format!(
                "its key in the store `{name}` would take {key} bytes; a key may have {MAX_KEY_BYTES}"
            ),
        })
    }
}
