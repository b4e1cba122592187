//! Gives the operators of a task its stores.

use std::ops::Range;

use bytes::Bytes;
use sql_incremental::{Direction, Storage, StoreId};
use sql_types::{Error, Result};
use streams::batch::{self, Stores};
use streams::{KeyRange, ProcessError};

#[derive(Debug)]
pub(crate) struct TaskStorage<'a, 'b> {
    stores: &'a mut Stores<'b>,
    /// The runtime's own error, whose kind decides whether the task restarts.
    pub error: Option<ProcessError>,
}

impl<'a, 'b> TaskStorage<'a, 'b> {
    pub(crate) fn new(stores: &'a mut Stores<'b>) -> Self {
        Self { stores, error: None }
    }

    fn check<T>(&mut self, result: Result<T, ProcessError>) -> Result<T> {
        result.map_err(|error| {
            self.error.get_or_insert(error);
            Error::internal("a store has failed")
        })
    }
}

impl Storage for TaskStorage<'_, '_> {
    fn get(&mut self, store: StoreId, key: &[u8]) -> Result<Option<Bytes>> {
        let result = self.stores.get(batch::StoreId(store.0), key);
        self.check(result)
    }

    fn scan(
        &mut self,
        store: StoreId,
        range: Range<&[u8]>,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>> {
        let mut keys =
            KeyRange::new(Bytes::copy_from_slice(range.start)..Bytes::copy_from_slice(range.end));
        keys.descending = direction == Direction::Descending;
        let result = self.stores.scan(batch::StoreId(store.0), keys, limit);
        self.check(result)
    }

    fn put(&mut self, store: StoreId, key: &[u8], value: &[u8]) -> Result<()> {
        let result = self.stores.put(batch::StoreId(store.0), key, Some(value));
        self.check(result)
    }

    fn delete(&mut self, store: StoreId, key: &[u8]) -> Result<()> {
        let result = self.stores.put(batch::StoreId(store.0), key, None);
        self.check(result)
    }
}
