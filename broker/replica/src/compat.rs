//! Deprecated methods, kept for compatibility with release 0.1.

use storage::Log;

use crate::{Assignment, Changed, Replica, Rules};

impl Replica {
    /// The replica after its log was opened: everything in the log is durable. `high_watermark` is the one that was
    /// checkpointed last, if any.
    ///
    /// A replica that is alone has committed all that it has. Another knows no more than its checkpoint, whatever is in its
    /// log: the rest may have been lost elsewhere, and be truncated here.
    ///
    /// No replica outside the ISR counts as eligible to lead; see [`Replica::open`].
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

    /// Takes what the metadata says now, when it calls no replica outside the ISR eligible to lead.
    #[deprecated(since = "0.2.0", note = "use `Replica::assign_with_eligible`")]
    pub fn assign(&mut self, next: Assignment, now_ms: i64) -> Changed {
        self.assign_with_eligible(next, &[], now_ms)
    }
}
