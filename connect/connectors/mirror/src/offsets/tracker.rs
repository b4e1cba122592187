//! Gathers the acknowledged records of a partition into runs, and chooses those that become offset
//! syncs. No I/O.

use super::{OffsetSync, Run, TopicIds};

/// Runs that have ended and wait for the writer, at most.
const MAX_PENDING: usize = 64;

#[derive(Debug, Default)]
pub(super) struct Tracker {
    newest: Option<OffsetSync>,
    /// Whether the writer has taken the newest run as it is now.
    is_taken: bool,
    /// The end of the last run that was chosen, on the source. None before the first, and after the
    /// task has gone back.
    selected_end: Option<i64>,
    pending: Vec<OffsetSync>,
}

impl Tracker {
    /// `max_lag` is `offset.lag.max`.
    pub(super) fn add(&mut self, (source, target): (i64, i64), ids: TopicIds, max_lag: i64) {
        let run = Run { source, target, length: 1 };
        let was_taken = std::mem::take(&mut self.is_taken);
        match &mut self.newest {
            Some(newest) if newest.ids == ids && newest.run.is_continued_by(run) => {
                newest.run.length += 1;
                return;
            }
            Some(ended) if ended.ids != ids || source < ended.run.source_end() => {
                self.pending.clear();
                self.selected_end = None;
            }
            Some(ended) if !was_taken => {
                let end = ended.run.source_end();
                if self.selected_end.is_none_or(|selected| end - selected >= max_lag) {
                    // The oldest stays: it may say that the task has gone back.
                    if self.pending.len() >= MAX_PENDING {
                        self.pending.remove(1);
                    }
                    self.pending.push(*ended);
                    self.selected_end = Some(end);
                }
            }
            _ => {}
        }
        self.newest = Some(OffsetSync { run, ids });
    }

    /// The syncs to write now. The last one ends with the last acknowledged record.
    pub(super) fn take(&mut self) -> Vec<OffsetSync> {
        let mut syncs = std::mem::take(&mut self.pending);
        if let Some(newest) = self.newest.filter(|_| !self.is_taken) {
            self.is_taken = true;
            self.selected_end = Some(newest.run.source_end());
            syncs.push(newest);
        }
        syncs
    }
}
