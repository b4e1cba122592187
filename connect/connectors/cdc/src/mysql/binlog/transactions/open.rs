//! State of the current transaction.

use std::collections::HashSet;

use connect_api::Value;

/// A rollback to an evicted savepoint is treated as a full rollback.
const MAX_SAVEPOINTS: usize = 10_000;

#[derive(Default)]
pub(super) struct OpenTransaction {
    pub(super) gtid: Value,
    pub(super) thread: Value,
    pub(super) query: Value,
    pub(super) time_us: Option<i64>,
    pub(super) is_xa: bool,
    /// Only MySQL logs `XA START`.
    pub(super) xa_id: Option<u64>,
    has_captured_rows: bool,
    /// Savepoints set after the last captured row.
    savepoints: HashSet<String>,
}

impl OpenTransaction {
    pub(super) fn new(gtid: Value, time_us: Option<i64>, is_xa: bool) -> OpenTransaction {
        OpenTransaction { gtid, time_us, is_xa, ..OpenTransaction::default() }
    }

    pub(super) fn add_captured_rows(&mut self) {
        self.has_captured_rows = true;
        self.savepoints.clear();
    }

    pub(super) fn set_savepoint(&mut self, name: String) {
        if self.savepoints.len() >= MAX_SAVEPOINTS {
            self.savepoints.clear();
        }
        self.savepoints.insert(name);
    }

    /// Returns whether rows were captured since `savepoint`, or else since the transaction began.
    pub(super) fn has_captured_rows_since(&self, savepoint: Option<&str>) -> bool {
        self.has_captured_rows && !savepoint.is_some_and(|name| self.savepoints.contains(name))
    }
}
