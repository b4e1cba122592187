//! Deprecated methods, kept for compatibility with release 0.1.

use storage::Log;

use crate::{Assignment, Changed, Replica, Rules};

impl Replica {
    /// Like [`Replica::open`], with an empty ELR.
    #[deprecated(since = "0.2.0", note = "use `Replica::open`")]
    pub fn new(
        node_id: i32,
        log: Log,
        rules: Rules,
        assignment: Assignment,
        high_watermark: Option<i64>,
        now_ms: i64,
    ) -> Self {
        Self::open(node_id, log, rules, assignment, &[], high_watermark, now_ms)
    }

    /// Applies a new assignment with an empty ELR.
    #[deprecated(since = "0.2.0", note = "use `Replica::assign_with_eligible`")]
    pub fn assign(&mut self, next: Assignment, now_ms: i64) -> Changed {
        self.assign_with_eligible(next, &[], now_ms)
    }
}
