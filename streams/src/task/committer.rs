//! The commit state machine. It does no I/O: the caller of a [`Committer`] executes each [`Step`]
//! before requesting the next.
//!
//! | guarantee | order |
//! |---|---|
//! | exactly once | one transaction of results, changelogs and offsets → local stores |
//! | at least once | results → changelogs, in a transaction if possible → local stores → offsets |
//!
//! A local store never includes what its changelog may lack, so a crash at any step leaves a store
//! that only has to catch up. After any failure the tasks must be abandoned.

use super::{Commit, FinishError, Task};
use crate::raw_record::Output;
use crate::topology::{Guarantee, TaskId};
use protocol::Str;
use std::collections::BTreeMap;

/// The next action of a commit.
pub(crate) enum Step {
    /// Wait until all results and dead letters are acknowledged.
    FlushResults,
    /// Write these records outside of any transaction, and return their offsets.
    WriteClaims(Vec<Output>),
    /// Write these records, in the transaction if there is one, and return their offsets.
    WriteChangelogs(Box<dyn Iterator<Item = Output>>),
    /// Add the input offsets to the transaction. The group rejects this if the worker has lost its
    /// partitions. Otherwise the changelog records are already written, so the next owner's
    /// restoration waits for the transaction to end.
    SendOffsets,
    /// Commit the transaction. The next restoration resolves an unknown outcome.
    CommitTransaction,
    /// Commit the input offsets to the group.
    CommitOffsets,
}

/// The step that was returned last.
#[derive(Debug, Clone, Copy)]
enum Stage {
    New,
    FlushResults,
    WriteClaims,
    WriteChangelogs,
    SendOffsets,
    CommitTransaction,
    Done,
}

type Tasks = BTreeMap<TaskId, Task>;

/// A commit of all dirty tasks. Nothing may be processed until it is done.
#[derive(Debug)]
pub(crate) struct Committer {
    guarantee: Guarantee,
    /// The guarantee of the changelog writes alone.
    state_guarantee: Guarantee,
    application_id: Str,
    stage: Stage,
    /// One per dirty task, in order.
    commits: Vec<Commit>,
}

fn dirty(tasks: &mut Tasks) -> impl Iterator<Item = &mut Task> {
    tasks.values_mut().filter(|task| task.is_dirty())
}

impl Committer {
    pub(crate) fn new(
        guarantee: Guarantee,
        state_guarantee: Guarantee,
        application_id: Str,
    ) -> Committer {
        Committer {
            guarantee,
            state_guarantee,
            application_id,
            stage: Stage::New,
            commits: Vec::new(),
        }
    }

    /// Returns the next step, or `None` when done. `offsets` are those of the previous step's
    /// records.
    pub(crate) fn next(
        &mut self,
        tasks: &mut Tasks,
        offsets: &[i64],
    ) -> Result<Option<Step>, FinishError> {
        let mut offsets = offsets.iter().copied();
        let (stage, step) = match self.stage {
            Stage::New => (Stage::FlushResults, Some(Step::FlushResults)),
            Stage::FlushResults => (Stage::WriteClaims, Some(self.claims(tasks))),
            Stage::WriteClaims => {
                for task in dirty(tasks) {
                    let claim_offsets: Vec<i64> =
                        offsets.by_ref().take(task.claims().len()).collect();
                    task.record_claims(&claim_offsets)?;
                }
                (Stage::WriteChangelogs, Some(self.changelogs(tasks)))
            }
            Stage::WriteChangelogs => {
                for (task, commit) in dirty(tasks).zip(&self.commits) {
                    task.advance_changelogs(commit, &commit.ends(&mut offsets))?;
                }
                match (self.guarantee, self.state_guarantee) {
                    (Guarantee::ExactlyOnceV2, _) => (Stage::SendOffsets, Some(Step::SendOffsets)),
                    (_, Guarantee::ExactlyOnceV2) => {
                        (Stage::CommitTransaction, Some(Step::CommitTransaction))
                    }
                    _ => (Stage::Done, self.apply(tasks)?),
                }
            }
            Stage::SendOffsets => (Stage::CommitTransaction, Some(Step::CommitTransaction)),
            Stage::CommitTransaction => (Stage::Done, self.apply(tasks)?),
            Stage::Done => (Stage::Done, None),
        };
        self.stage = stage;
        Ok(step)
    }

    fn claims(&self, tasks: &mut Tasks) -> Step {
        let mut outputs = Vec::new();
        for task in dirty(tasks) {
            outputs.extend(task.changelog_outputs(task.claims(), &self.application_id));
        }
        Step::WriteClaims(outputs)
    }

    fn changelogs(&mut self, tasks: &mut Tasks) -> Step {
        let mut outputs = Vec::new();
        for task in dirty(tasks) {
            let mut commit = task.begin_commit(self.state_guarantee);
            let records = std::mem::take(&mut commit.changelog);
            outputs.push(task.changelog_outputs(records, &self.application_id));
            self.commits.push(commit);
        }
        Step::WriteChangelogs(Box::new(outputs.into_iter().flatten()))
    }

    /// Writes the local stores and returns the last step, if one remains.
    fn apply(&self, tasks: &mut Tasks) -> Result<Option<Step>, FinishError> {
        for (task, commit) in dirty(tasks).zip(&self.commits) {
            task.apply(commit, self.state_guarantee)?;
        }
        Ok((self.guarantee == Guarantee::AtLeastOnce).then_some(Step::CommitOffsets))
    }
}
