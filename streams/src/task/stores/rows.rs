//! Reads and writes single rows.

use super::{TaskStores, split};
use crate::Value;
use crate::processor::ProcessError;
use crate::store::changelog::NOW;
use crate::store::{MAX_KEY_BYTES, StoreError};
use crate::task::uncommitted::Change;
use bytes::Bytes;
use std::borrow::Cow;

impl TaskStores {
    /// The value and timestamp of a key.
    pub(crate) fn get_value(
        &self,
        store: usize,
        key: &[u8],
    ) -> Result<Option<(Value, i64)>, ProcessError> {
        let (format, row) = (&self.definition(store)?.value, self.row(store, key)?);
        let (Some(value), timestamp_ms) = &*row else { return Ok(None) };
        Ok(Some((self.parsed.borrow_mut().read(format, (store, key), value)?, *timestamp_ms)))
    }

    /// Like [`TaskStores::get_value`], without deserializing.
    pub(crate) fn get_raw(
        &self,
        store: usize,
        key: &[u8],
    ) -> Result<Option<(Bytes, i64)>, StoreError> {
        let (value, timestamp_ms) = self.row(store, key)?.into_owned();
        Ok(value.map(|value| (value, timestamp_ms)))
    }

    #[inline]
    fn row(&self, store: usize, key: &[u8]) -> Result<Cow<'_, Change>, StoreError> {
        let read = || self.read_committed(store, key);
        Ok(match self.uncommitted.get(store).and_then(|rows| rows.get(key)) {
            Some(change) => Cow::Borrowed(change),
            None if key.len() > MAX_KEY_BYTES => Cow::Owned((None, NOW)),
            None => Cow::Owned(self.recent.borrow_mut().get(store, key, read)?),
        })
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
        let format = &self.definition(store)?.value;
        let text = self.parsed.borrow().text_of(format, (store, key), value);
        match text {
            Some(text) => self.put_own(store, key, (Some(text), timestamp_ms)),
            None => self.put_raw(store, key, format.write(value)?, timestamp_ms),
        }
    }

    /// Puts a value, or with `None` removes the key.
    pub(crate) fn put_raw(
        &mut self,
        store: usize,
        key: &[u8],
        value: Option<Bytes>,
        timestamp_ms: i64,
    ) -> Result<(), ProcessError> {
        // A view would keep a whole fetch alive.
        let value = value.map(|v| if v.is_unique() { v } else { Bytes::copy_from_slice(&v) });
        self.put_own(store, key, (value, timestamp_ms))
    }

    fn put_own(&mut self, store: usize, key: &[u8], change: Change) -> Result<(), ProcessError> {
        let length = change.0.as_ref().map_or(0, Bytes::len);
        self.check_size(store, key.len(), length)?;
        let is_new = self.uncommitted.get_mut(store).is_some_and(|rows| rows.put(key, change));
        self.dirty_bytes += length + if is_new { key.len() } else { 0 };
        Ok(())
    }

    fn check_size(&self, store: usize, key: usize, value: usize) -> Result<(), ProcessError> {
        let (name, bytes, most) = (self.name(store), key + value, self.max_row_bytes);
        if bytes > most {
            return Err(ProcessError::Record(format!(
                "its row in the store `{name}` would take {bytes} bytes, more than the {most} that processing.maxRecordBytes \
                 allows"
            )));
        }
        if key > MAX_KEY_BYTES {
            return Err(ProcessError::Record(format!(
                "its key in the store `{name}` would take {key} bytes; a key may have {MAX_KEY_BYTES}"
            )));
        }
        Ok(())
    }
}
