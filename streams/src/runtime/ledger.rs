//! The data problems of a worker's input partitions. No I/O.
//!
//! A problem is stored in the metadata of an input's committed offset. It therefore follows the
//! partition through restarts and rebalances, whether or not its task has state, and it ends when a
//! reset or a rebuild discards that offset. A rebuild records `RepeatedResults` again. A problem that
//! no task has found joins the worker's first input. If the brokers reject such metadata, problems
//! last only as long as the worker.

use crate::task::Outlier;
use client::TopicPartition;
use health::data_problem::{DataProblem, DataProblems};
use std::collections::BTreeMap;

/// The time for which an outlier is named as the cause of late records.
const OUTLIER_LIFETIME_MS: i64 = 600_000;

#[derive(Debug, Default)]
struct Entry {
    committed: DataProblems,
    uncommitted: DataProblems,
    /// Whether the offset's metadata has dismissed problems.
    is_outdated: bool,
}

impl Entry {
    fn all(&self) -> DataProblems {
        let mut all = self.committed.clone();
        all.merge(&self.uncommitted);
        all
    }
}

#[derive(Debug, Default)]
pub(super) struct Ledger {
    /// One entry for each input of a running task.
    inputs: BTreeMap<TopicPartition, Entry>,
    unassigned: DataProblems,
    /// Whether the next commit must remove the problems of `inputs`. Only the worker's thread
    /// changes them, so that a commit in progress cannot undo a dismissal.
    is_dismissed: bool,
    /// Whether the brokers have rejected metadata with problems. New ones then stay in `unassigned`.
    is_memory_only: bool,
    logged: DataProblems,
    /// The likely cause of late records, and when it was last seen.
    outlier: Option<(Outlier, i64)>,
}

impl Ledger {
    /// Adds an input with the problems of its committed offset.
    pub(super) fn open(&mut self, input: TopicPartition, committed: DataProblems) {
        self.inputs.insert(input, Entry { committed, ..Entry::default() });
    }

    /// Removes inputs. Their uncommitted problems stay, because the next owner may not find them.
    pub(super) fn close(&mut self, should_close: impl Fn(&TopicPartition) -> bool) {
        self.inputs.retain(|input, entry| {
            let is_closed = should_close(input);
            if is_closed && !self.is_dismissed {
                self.unassigned.merge(&entry.uncommitted);
            }
            !is_closed
        });
    }

    /// Records a problem. Returns whether it is the first of its kind that this worker has found.
    pub(super) fn record(&mut self, input: Option<&TopicPartition>, problem: DataProblem) -> bool {
        let entry = input.and_then(|input| self.inputs.get_mut(input));
        match entry {
            Some(entry) if !self.is_dismissed && !self.is_memory_only => {
                entry.uncommitted.record(problem.clone())
            }
            _ => self.unassigned.record(problem.clone()),
        };
        self.logged.record(problem)
    }

    pub(super) fn dismiss(&mut self) {
        self.unassigned = DataProblems::default();
        self.logged = DataProblems::default();
        self.is_dismissed = true;
    }

    /// Omits problems from all later commits. Returns whether they were included until now.
    pub(super) fn stop_storing(&mut self) -> bool {
        for entry in self.inputs.values_mut() {
            let problems = std::mem::take(entry).all();
            if !self.is_dismissed {
                self.unassigned.merge(&problems);
            }
        }
        !std::mem::replace(&mut self.is_memory_only, true)
    }

    pub(super) fn is_dismissed(&self) -> bool {
        self.is_dismissed
    }

    /// Returns the inputs whose offsets must be committed, even if they have not changed.
    pub(super) fn begin_commit(&mut self) -> Vec<TopicPartition> {
        if std::mem::take(&mut self.is_dismissed) {
            for entry in self.inputs.values_mut() {
                let is_outdated = entry.is_outdated || !entry.all().is_empty();
                *entry = Entry { is_outdated, ..Entry::default() };
            }
        }
        if !self.is_memory_only
            && let Some(first) = self.inputs.values_mut().next()
        {
            first.uncommitted.merge(&std::mem::take(&mut self.unassigned));
        }
        let inputs = self.inputs.iter();
        let changed = inputs.filter(|(_, it)| it.is_outdated || !it.uncommitted.is_empty());
        changed.map(|(input, _)| input.clone()).collect()
    }

    /// Returns the problems to store with the offset of `input`.
    pub(super) fn of_input(&self, input: &TopicPartition) -> DataProblems {
        if self.is_memory_only {
            return DataProblems::default();
        }
        self.inputs.get(input).map_or_default(Entry::all)
    }

    pub(super) fn on_commit(&mut self, input: &TopicPartition) {
        if let Some(entry) = self.inputs.get_mut(input) {
            entry.committed.merge(&std::mem::take(&mut entry.uncommitted));
            entry.is_outdated = false;
        }
    }

    pub(super) fn all(&self) -> DataProblems {
        let mut all = DataProblems::default();
        if !self.is_dismissed {
            self.inputs.values().for_each(|entry| all.merge(&entry.all()));
        }
        all.merge(&self.unassigned);
        all
    }

    /// Adds the outlier that was `found` since the last call. Returns the largest recent one.
    pub(super) fn update_outlier(
        &mut self,
        found: Option<Outlier>,
        now_ms: i64,
    ) -> Option<Outlier> {
        self.outlier.take_if(|(_, seen_ms)| now_ms - *seen_ms > OUTLIER_LIFETIME_MS);
        if let Some(found) = found
            && self.outlier.as_ref().is_none_or(|(known, _)| found.lead_ms >= known.lead_ms)
        {
            self.outlier = Some((found, now_ms));
        }
        self.outlier.as_ref().map(|(outlier, _)| outlier.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_problem() -> (Ledger, TopicPartition) {
        let input = TopicPartition::new("in", 0);
        let mut ledger = Ledger::default();
        assert!(ledger.record(None, DataProblem::new("Lost", "step", "message", 0)));
        ledger.open(input.clone(), DataProblems::default());
        assert_eq!(ledger.begin_commit(), std::slice::from_ref(&input));
        (ledger, input)
    }

    #[test]
    fn problem_leaves_with_its_input_only_after_a_commit() {
        for is_committed in [false, true] {
            let (mut ledger, input) = with_problem();
            if is_committed {
                ledger.on_commit(&input);
                assert!(ledger.begin_commit().is_empty());
            }
            ledger.close(|_| true);
            assert_eq!(ledger.all().is_empty(), is_committed);
        }
    }

    #[test]
    fn dismissal_during_a_commit_is_stored_by_the_next() {
        let (mut ledger, input) = with_problem();
        ledger.dismiss();
        ledger.on_commit(&input);
        assert!(ledger.all().is_empty());
        assert_eq!(ledger.begin_commit(), std::slice::from_ref(&input));
        assert!(ledger.of_input(&input).is_empty());
    }
}
