//! Range scans across the committed and the uncommitted rows of a store.

use super::TaskStores;
use super::row_cache::Change;
use crate::store::timestamped::split;
use crate::store::{KeyRange, StoreError};
use bytes::Bytes;

/// Size of the first page, as most scans are short. Each later page doubles, up to the maximum.
const FIRST_PAGE_ROWS: usize = 16;
const MAX_PAGE_ROWS: usize = 1024;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct RawRow {
    pub key: Bytes,
    pub value: Bytes,
    pub timestamp_ms: i64,
}

/// The rows of its range that a scan must see correctly.
#[derive(Clone, Copy, Debug)]
enum Scope {
    All,
    Committed,
    /// The windows of the record key with this length.
    Key(usize),
}

/// A paged range scan. It borrows nothing, so the store may be written during the scan. Rows
/// already returned may be changed or removed. Whether changes to later rows are visible is
/// unspecified.
#[derive(Debug)]
pub(crate) struct Scan {
    store: usize,
    scope: Scope,
    /// The range that is still unread.
    rest: Option<KeyRange>,
    page: std::vec::IntoIter<(Bytes, Change)>,
    page_rows: usize,
    max_page_rows: usize,
}

impl Scan {
    /// `store` is an index into the task's stores.
    pub(crate) fn new(store: usize, range: KeyRange) -> Scan {
        Scan {
            store,
            scope: Scope::All,
            rest: Some(range),
            page: Vec::new().into_iter(),
            page_rows: FIRST_PAGE_ROWS,
            max_page_rows: MAX_PAGE_ROWS,
        }
    }

    /// Ignores uncommitted changes.
    pub(crate) fn committed(self) -> Scan {
        Scan { scope: Scope::Committed, ..self }
    }

    /// Scans the windows or sessions of the record key with which both bounds start. The caller
    /// must skip the rows of other keys, which may be stale.
    pub(crate) fn of_key(self, key_bytes: usize) -> Scan {
        Scan { scope: Scope::Key(key_bytes), ..self }
    }

    /// Disables read-ahead, for scans that often stop at the first row.
    pub(crate) fn without_reading_ahead(self) -> Scan {
        Scan { page_rows: 1, ..self }
    }

    /// Sizes the first page for a caller that reads `rows` rows.
    pub(crate) fn expecting(self, rows: usize) -> Scan {
        Scan { page_rows: rows.clamp(1, MAX_PAGE_ROWS), ..self }
    }

    /// Uses small pages, for scans that are retained between records.
    pub(crate) fn in_short_pages(self) -> Scan {
        Scan { max_page_rows: FIRST_PAGE_ROWS, ..self }
    }

    pub(crate) fn store(&self) -> usize {
        self.store
    }

    pub(crate) fn next(&mut self, stores: &mut TaskStores) -> Result<Option<RawRow>, StoreError> {
        loop {
            for (key, (value, timestamp_ms)) in self.page.by_ref() {
                if let Some(value) = value {
                    return Ok(Some(RawRow { key, value, timestamp_ms }));
                }
            }
            let Some(range) = self.rest.take().filter(|range| !range.is_empty()) else {
                return Ok(None);
            };
            self.read_page(stores, range)?;
            self.page_rows = (self.page_rows * 2).min(self.max_page_rows);
        }
    }

    fn read_page(
        &mut self,
        stores: &mut TaskStores,
        mut range: KeyRange,
    ) -> Result<(), StoreError> {
        let limit = self.page_rows;
        let (mut rows, needs_engine) = match self.scope {
            Scope::All => (stores.cache(self.store).dirty_range(&range, limit), true),
            Scope::Committed => (Vec::new(), true),
            Scope::Key(bytes) => stores.cache(self.store).window_range(bytes, &range, limit),
        };
        let committed = match needs_engine {
            true => stores.committed().range(self.store, &range, limit)?,
            false => Vec::new(),
        };
        let needs_merge = !rows.is_empty() && !committed.is_empty();
        // A side that filled its page may have more rows, so end the page where the first such side
        // ends.
        let ends =
            [rows.get(limit - 1).map(|row| &row.0), committed.get(limit - 1).map(|row| &row.0)];
        let end = ends.into_iter().flatten().min_by(|a, b| range.order(a, b)).cloned();
        for (key, stored) in committed {
            let (value, timestamp_ms) = split(stores.name(self.store), stored)?;
            rows.push((key, (Some(value), timestamp_ms)));
        }
        if needs_merge {
            // The stable sort puts a key's cached row first, so it wins.
            rows.sort_by(|a, b| range.order(&a.0, &b.0));
            rows.dedup_by(|a, b| a.0 == b.0);
            rows.retain(|(key, _)| end.as_ref().is_none_or(|end| range.order(key, end).is_le()));
        }
        self.page = rows.into_iter();
        if let Some(end) = end {
            range.continue_after(end);
            self.rest = Some(range);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
