//! Tracks how long the records of a partition have waited for the task's other inputs.
//!
//! The wait starts when the task learns of an offset, not when it fetches the record. A backlog
//! therefore waits once, however many fetches it takes.

use std::collections::VecDeque;

/// Number of end offsets noted per wait. A record waits up to this fraction longer than required.
const SAMPLES_PER_WAIT: i64 = 16;

#[derive(Debug, Default)]
pub(super) struct Arrivals {
    /// End offsets, each with the time at which it was noted.
    waiting: VecDeque<(i64, i64)>,
    /// The records before this offset have waited long enough.
    waited_to: i64,
}

impl Arrivals {
    pub(super) fn update(&mut self, end_offset: i64, wait_ms: i64, now_ms: i64) {
        while let Some(&(end, noted_ms)) = self.waiting.front()
            && now_ms - noted_ms >= wait_ms
        {
            self.waited_to = end;
            self.waiting.pop_front();
        }
        let is_due = |&(end, noted_ms): &(i64, i64)| {
            end_offset > end && now_ms - noted_ms > wait_ms / SAMPLES_PER_WAIT
        };
        if self.waiting.back().map_or(end_offset > self.waited_to, is_due) {
            self.waiting.push_back((end_offset, now_ms));
        }
    }

    pub(super) fn has_waited(&self, offset: i64) -> bool {
        offset < self.waited_to
    }
}
