//! The query builder.

use super::lookup::{Blob, Lookup, Selection};
use super::{Cursor, DEFAULT_ROWS, MAX_ROWS, QueryError};
use crate::topology::Queryable;
use crate::{Datum, Format};
use std::ops::{RangeBounds, RangeInclusive};

/// A query for [`crate::WorkerHandle::query`] on a store with keys of type `K`.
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

    /// Selects the row of `key` in a key-value store, or its latest version in a versioned store.
    pub fn key(key: K) -> Query<K> {
        Query::of(Selection::Key(key))
    }

    /// Selects the version of `key` as of `time_ms` in a versioned store.
    pub fn key_as_of(key: K, time_ms: i64) -> Query<K> {
        Query::of(Selection::KeyAsOf(key, time_ms))
    }

    /// Selects a range of a key-value store, in key byte order. Use `..` for all rows.
    pub fn range(keys: impl RangeBounds<K>) -> Query<K>
    where
        K: Clone,
    {
        Query::of(Selection::Range(keys.start_bound().cloned(), keys.end_bound().cloned()))
    }

    /// Selects the windows of `key` that start within `starts_ms`, earliest first.
    pub fn windows(key: K, starts_ms: RangeInclusive<i64>) -> Query<K> {
        Query::of(Selection::Windows(key, starts_ms))
    }

    /// Selects the sessions of `key` that overlap `times_ms`, earliest first.
    pub fn sessions(key: K, times_ms: RangeInclusive<i64>) -> Query<K> {
        Query::of(Selection::Sessions(key, times_ms))
    }

    /// Returns rows in descending key or window order.
    pub fn descending(self) -> Query<K> {
        Query { descending: true, ..self }
    }

    /// Sets the row limit. The default is [`DEFAULT_ROWS`] and the maximum is [`MAX_ROWS`].
    pub fn with_limit(self, rows: usize) -> Query<K> {
        Query { limit: rows, ..self }
    }

    /// Resumes the same query from a previous [`super::Answer::next`].
    pub fn after(self, cursor: Cursor) -> Query<K> {
        Query { after: Some(cursor), ..self }
    }

    /// Reads only this partition. Required for keys produced with a custom partitioner.
    pub fn in_partition(self, partition: i32) -> Query<K> {
        Query { partition: Some(partition), ..self }
    }

    pub(super) fn into_lookup(self, store: &Queryable) -> Result<Lookup, QueryError> {
        let is_global = store.subtopology.is_none();
        let write = if is_global { Format::write_canonical_key } else { Format::write };
        let store = &store.definition;
        let Query { selection, descending, limit, after, .. } = self;
        if !(1..=MAX_ROWS).contains(&limit) {
            let message = format!("the limit is {limit}: it may be 1 to {MAX_ROWS}");
            return Err(QueryError::Invalid(message));
        }
        selection.check(store)?;
        let invalid = |reason: String| {
            QueryError::Invalid(format!(
                "this is not a valid key of the store `{}`: {reason}",
                store.name
            ))
        };
        let selection = selection.try_map(|key| match write(&store.key, &key.into_value()) {
            Ok(Some(bytes)) => Ok(Blob(bytes)),
            Ok(None) => Err(invalid("it is null".to_owned())),
            Err(error) => Err(invalid(error.to_string())),
        })?;
        Ok(Lookup { selection, descending, limit, after })
    }
}
