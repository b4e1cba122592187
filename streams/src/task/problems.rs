//! The data problems of an app: their reasons, and those that a task finds.

#[cfg(test)]
mod tests;

use super::Task;
use super::outliers::{Outlier, Outliers};
use crate::batch::Problem;
use crate::processor::{DropReason, Late};
use crate::record::Origin;
use health::data_problem::DataProblem;
use protocol::Str;
use std::collections::BTreeMap;

/// The kind of a data problem. Its name is a metric label.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    NullKeys,
    InvalidTimestamps,
    RecordsSkipped,
    LateRecords,
    LateTableRows,
    LateInitialLoad,
    MisplacedKeys,
    SignedKeys,
    UncertainState,
    MissedInput,
    InputRecreated,
    RepartitionRewound,
    ExpiredResults,
    IncompleteEdit,
    IncompleteRebuild,
    RepeatedResults,
    OutdatedRows,
    MissingColumn,
}

impl Reason {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Reason::NullKeys => "NullKeys",
            Reason::InvalidTimestamps => "InvalidTimestamps",
            Reason::RecordsSkipped => "RecordsSkipped",
            Reason::LateRecords => "LateRecords",
            Reason::LateTableRows => "LateTableRows",
            Reason::LateInitialLoad => "LateInitialLoad",
            Reason::MisplacedKeys => "MisplacedKeys",
            Reason::SignedKeys => "SignedKeys",
            Reason::UncertainState => "UncertainState",
            Reason::MissedInput => "MissedInput",
            Reason::InputRecreated => "InputRecreated",
            Reason::RepartitionRewound => "RepartitionRewound",
            Reason::ExpiredResults => "ExpiredResults",
            Reason::IncompleteEdit => "IncompleteEdit",
            Reason::IncompleteRebuild => "IncompleteRebuild",
            Reason::RepeatedResults => "RepeatedResults",
            Reason::OutdatedRows => "OutdatedRows",
            Reason::MissingColumn => "MissingColumn",
        }
    }

    pub(crate) fn problem(self, subject: &str, message: &str, now_ms: i64) -> DataProblem {
        DataProblem::new(self.name(), subject, message, now_ms)
    }
}

/// Returns the problem of failed records that have no dead letter.
pub(crate) fn problem_of_skips(step: &str, count: u64, now_ms: i64) -> DataProblem {
    let message = "records failed and were skipped without a dead letter: see the worker's log";
    Reason::RecordsSkipped.problem(step, message, now_ms).with_count(count)
}

/// Returns the problem of drops that the user did not ask for. Late and failed records are reported
/// separately.
fn problem_of_drops(
    step: &str,
    reason: DropReason,
    count: u64,
    now_ms: i64,
) -> Option<DataProblem> {
    let (reason, message) = match reason {
        DropReason::NullKey | DropReason::NullGroup => (
            Reason::NullKeys,
            "records with a null key or group were dropped: give them a key, or filter them out first",
        ),
        DropReason::InvalidTimestamp => (
            Reason::InvalidTimestamps,
            "records with a negative timestamp were dropped: correct the source's `timestamp`",
        ),
        DropReason::Failed
        | DropReason::NullValue
        | DropReason::NullForeignKey
        | DropReason::Late
        | DropReason::Duplicate
        | DropReason::Redelivered
        | DropReason::Filtered
        | DropReason::NoMatch
        | DropReason::Superseded
        | DropReason::NoPartition
        | DropReason::Other => return None,
    };
    Some(reason.problem(step, message, now_ms).with_count(count))
}

/// Returns the problem that a batch processor has reported.
fn problem_of_report(problem: Problem, subject: &str, now_ms: i64) -> DataProblem {
    let (reason, message) = match problem {
        Problem::OutdatedRows => (
            Reason::OutdatedRows,
            "a change of this table has failed, so views may keep the previous row: correct the \
             cause, such as a tombstone's key or a large value that PostgreSQL omits without \
             REPLICA IDENTITY FULL, and send the row again",
        ),
        Problem::MissingColumn => (
            Reason::MissingColumn,
            "this column is null in the rows whose schema lacks it: if it was renamed or dropped, \
             edit the SQL; if it is new or was restored, and the database has values in those rows, \
             signal a snapshot of the table, and then dismiss this problem",
        ),
    };
    reason.problem(subject, message, now_ms)
}

/// What a task has found since the last [`Task::take_problems`].
#[derive(Debug, Default)]
pub(super) struct Findings {
    /// The first late record of each step and kind, and their number.
    late: BTreeMap<(Str, Late), (Origin, u64)>,
    /// The failed records of each step that have no dead letter.
    pub skipped: BTreeMap<Str, u64>,
    /// The number of reports of each problem and subject.
    pub reported: BTreeMap<(Problem, String), u64>,
    pub outliers: Outliers,
}

impl Findings {
    pub(super) fn add_late(&mut self, step: &Str, late: Late, origin: impl FnOnce() -> Origin) {
        let (_, count) = self.late.entry((step.clone(), late)).or_insert_with(|| (origin(), 0));
        *count += 1;
    }
}

impl Task {
    /// Returns the source record that was furthest ahead of its neighbors since the last call.
    pub(crate) fn take_outlier(&mut self) -> Option<Outlier> {
        let ((source, offset), lead_ms) = self.findings.outliers.take()?;
        let topic = self.graph.sources.get(source)?.format.topic.clone();
        Some(Outlier { topic, partition: self.id.partition, offset, lead_ms })
    }

    /// Returns the problems since the last call. `outlier` is the likely cause of late records.
    pub(crate) fn take_problems(
        &mut self,
        outlier: Option<&Outlier>,
        now_ms: i64,
    ) -> Vec<DataProblem> {
        let mut problems = self.take_missed_records(now_ms);
        for (step, reason, count) in self.graph.take_unexamined_drops() {
            problems.extend(problem_of_drops(step, reason, count, now_ms));
        }
        for (topic, count) in self.graph.take_signed_keys() {
            let message = "uint64 keys of 2^63 or more were written as negative numbers: to keep \
                           the number, use decimal(x) as the key";
            problems.push(Reason::SignedKeys.problem(topic, message, now_ms).with_count(count));
        }
        for (step, count) in std::mem::take(&mut self.findings.skipped) {
            problems.push(problem_of_skips(&step, count, now_ms));
        }
        for ((problem, subject), count) in std::mem::take(&mut self.findings.reported) {
            problems.push(problem_of_report(problem, &subject, now_ms).with_count(count));
        }
        for ((step, late), (origin, count)) in std::mem::take(&mut self.findings.late) {
            let Origin { topic, partition, offset } = origin;
            let position = match late == Late::Watermark && offset < 0 {
                true => String::new(),
                false => format!(" (offset {offset} of partition {partition} of `{topic}`)"),
            };
            let mut message = format!("a record is late{position}; {}", late.advice());
            let reason =
                if late == Late::Row { Reason::LateTableRows } else { Reason::LateRecords };
            if reason == Reason::LateRecords
                && let Some(outlier) = outlier
            {
                message = format!("{outlier}: filter it out if it is wrong. Afterwards, {message}");
            }
            problems.push(reason.problem(&step, &message, now_ms).with_count(count));
        }
        problems
    }
}
