//! A query, as a program writes it.

use super::lookup::{Blob, Lookup, Selection};
use super::{Cursor, DEFAULT_ROWS, MAX_ROWS, QueryError};
use crate::Datum;
use crate::topology::StoreDefinition;
use std::ops::{RangeBounds, RangeInclusive};

/// What [`crate::WorkerHandle::query`] is to find in a store whose keys are `K`.
#[derive(Clone, Debug)]
#[must_use]
pub struct Query<K> {
    selection: Selection<K>,
    pub(super) descending: bool,
    pub(super) limit: usize,
    pub(super) after: Option<Cursor>,
    pub(super) partition: Option<i32>,
}

impl<K: Datum> Query<K> {
    pub(super) fn of(selection: Selection<K>) -> Query<K> {
        Query { selection, descending: false, limit: DEFAULT_ROWS, after: None, partition: None }
    }

    /// The row of `key` in a key-value store, or its latest version in a versioned one.
    pub fn key(key: K) -> Query<K> {
        Query::of(Selection::Key(key))
    }

    /// The version that `key` had at `time_ms`, in a versioned store.
    pub fn key_as_of(key: K, time_ms: i64) -> Query<K> {
        Query::of(Selection::KeyAsOf(key, time_ms))
    }

    /// The rows of a key-value store, in the order of their keys' bytes; `..` is all of them.
    pub fn range(keys: impl RangeBounds<K>) -> Query<K>
    where
        K: Clone,
    {
        Query::of(Selection::Range(keys.start_bound().cloned(), keys.end_bound().cloned()))
    }

    /// The windows of `key` that start within `starts_ms`, the earliest first.
    pub fn windows(key: K, starts_ms: RangeInclusive<i64>) -> Query<K> {
        Query::of(Selection::Windows(key, starts_ms))
    }

    /// The sessions of `key` that overlap `times_ms`, the earliest first.
    pub fn sessions(key: K, times_ms: RangeInclusive<i64>) -> Query<K> {
        Query::of(Selection::Sessions(key, times_ms))
    }

    /// From the highest key, or the latest window, down.
    pub fn descending(self) -> Query<K> {
        Query { descending: true, ..self }
    }

    /// At most so many rows: [`DEFAULT_ROWS`] unless this is called, and no more than [`MAX_ROWS`].
    pub fn with_limit(self, rows: usize) -> Query<K> {
        Query { limit: rows, ..self }
    }

    /// Continues behind an answer to the same query, from its [`super::Answer::next`].
    pub fn after(self, cursor: Cursor) -> Query<K> {
        Query { after: Some(cursor), ..self }
    }

    /// Reads this partition alone. It is needed for a key whose producer did not choose the partition as Kafka's does.
    pub fn in_partition(self, partition: i32) -> Query<K> {
        Query { partition: Some(partition), ..self }
    }

    /// The query in the bytes of `store`.
    pub(super) fn into_lookup(self, store: &StoreDefinition) -> Result<Lookup, QueryError> {
        let Query { selection, descending, limit, after, .. } = self;
        if !(1..=MAX_ROWS).contains(&limit) {
            let message = format!("the limit is {limit}: it may be 1 to {MAX_ROWS}");
            return Err(QueryError::Invalid(message));
        }
        selection.check(store)?;
        let refused = |why: String| {
            QueryError::Invalid(format!(
                "this is not a valid key of the store `{}`: {why}",
                store.name
            ))
        };
        let selection = selection.try_map(|key| match store.key.write(&key.into_value()) {
            Ok(Some(bytes)) => Ok(Blob(bytes)),
            Ok(None) => Err(refused("it is null".to_owned())),
            Err(error) => Err(refused(error.to_string())),
        })?;
        Ok(Lookup { selection, descending, limit, after })
    }
}
