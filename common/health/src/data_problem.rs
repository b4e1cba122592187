//! Data problems: records that a Streams app or a connector lost, skipped or altered.
//!
//! The output stays wrong after the cause is gone, so a problem does not expire, and its owner
//! stores it across restarts. It ends in one of two ways:
//!
//! - The data is corrected: the app is reset or rebuilt, or the connector's offsets are reset. A
//!   rebuild does not correct repeated results.
//! - A user dismisses it. If the cause remains, the next occurrence reports it again.

use serde::{Deserialize, Serialize};

/// The type of the condition that a Connector or StreamsApp has while it has problems.
pub const CONDITION: &str = "DataProblems";
/// The most problems in a [`DataProblems`].
pub const MAX_PROBLEMS: usize = 16;
/// The length at which a reason or a subject is cut.
const MAX_NAME_BYTES: usize = 256;
/// The length at which a message is cut.
const MAX_MESSAGE_BYTES: usize = 1024;

/// All occurrences of one kind of problem on one subject. It never contains keys or values.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct DataProblem {
    /// A stable name in `PascalCase`, such as `RecordsSkipped`. It is a metric label.
    pub reason: String,
    /// The affected step, topic, table or field.
    pub subject: String,
    /// The description of the latest occurrence, with the remedy.
    pub message: String,
    /// The number of occurrences.
    pub count: u64,
    /// The time of the first occurrence, in milliseconds since the epoch.
    pub first_time_ms: i64,
    /// The time of the latest occurrence, in milliseconds since the epoch.
    pub last_time_ms: i64,
}

impl DataProblem {
    /// Creates a problem that occurred once, at `now_ms`.
    pub fn new(reason: &str, subject: &str, message: &str, now_ms: i64) -> Self {
        Self {
            reason: cut(reason, MAX_NAME_BYTES),
            subject: cut(subject, MAX_NAME_BYTES),
            message: cut(message, MAX_MESSAGE_BYTES),
            count: 1,
            first_time_ms: now_ms,
            last_time_ms: now_ms,
        }
    }

    /// Sets the number of occurrences.
    #[must_use]
    pub fn with_count(mut self, count: u64) -> Self {
        self.count = count;
        self
    }
}

impl std::fmt::Display for DataProblem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { reason, subject, message, count, .. } = self;
        write!(f, "{reason} in {subject} (count {count}): {message}")
    }
}

/// At most [`MAX_PROBLEMS`] problems, one per reason and subject, in the order of their arrival.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DataProblems {
    problems: Vec<DataProblem>,
    omitted: u64,
}

impl DataProblems {
    /// Adds the occurrences of `problem`. Returns whether the set lists a new problem as a result.
    pub fn record(&mut self, problem: DataProblem) -> bool {
        let mut listed = self.problems.iter_mut();
        if let Some(known) =
            listed.find(|p| p.reason == problem.reason && p.subject == problem.subject)
        {
            known.count = known.count.saturating_add(problem.count);
            known.first_time_ms = known.first_time_ms.min(problem.first_time_ms);
            if problem.last_time_ms >= known.last_time_ms {
                known.last_time_ms = problem.last_time_ms;
                known.message = problem.message;
            }
            return false;
        }
        if self.problems.len() >= MAX_PROBLEMS && !self.make_space_for(&problem.reason) {
            self.omitted = self.omitted.saturating_add(problem.count);
            return false;
        }
        self.problems.push(problem);
        true
    }

    /// Omits the latest problem whose reason is listed twice, unless `reason` is listed already.
    /// Otherwise one reason with many subjects would hide all later reasons.
    fn make_space_for(&mut self, reason: &str) -> bool {
        let count = |reason: &str| self.problems.iter().filter(|p| p.reason == reason).count();
        if count(reason) > 0 {
            return false;
        }
        let Some(index) = self.problems.iter().rposition(|p| count(&p.reason) > 1) else {
            return false;
        };
        self.omitted = self.omitted.saturating_add(self.problems.remove(index).count);
        true
    }

    /// Adds the occurrences of `other`, such as those of another task or worker.
    pub fn merge(&mut self, other: &Self) {
        for problem in &other.problems {
            self.record(problem.clone());
        }
        self.omitted = self.omitted.saturating_add(other.omitted);
    }

    /// Returns the listed problems.
    pub fn problems(&self) -> &[DataProblem] {
        &self.problems
    }

    /// Returns the number of occurrences whose problems did not fit.
    pub fn omitted(&self) -> u64 {
        self.omitted
    }

    /// Returns whether nothing was recorded.
    pub fn is_empty(&self) -> bool {
        self.problems.is_empty() && self.omitted == 0
    }

    /// Describes the first problem. It omits counts, which can change with every record.
    pub fn summary(&self) -> Option<String> {
        let DataProblem { reason, subject, message, .. } = self.problems.first()?;
        let total = match self.problems.len() {
            1 => String::new(),
            count => format!("{count} data problems, including "),
        };
        Some(format!("{total}{reason} in {subject}: {message}"))
    }

    /// Replaces each message, such as to hide secrets.
    pub fn replace_messages(&mut self, replace: impl Fn(&str) -> String) {
        for problem in &mut self.problems {
            problem.message = replace(&problem.message);
        }
    }
}

fn cut(text: &str, max_bytes: usize) -> String {
    let fitting = text.char_indices().take_while(|(start, c)| start + c.len_utf8() <= max_bytes);
    fitting.map(|(_, c)| c).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merges_occurrences_by_reason_and_subject() {
        let mut set = DataProblems::default();
        assert!(set.record(DataProblem::new("Skipped", "a", "new", 20)));
        assert!(!set.record(DataProblem::new("Skipped", "a", "old", 10).with_count(2)));
        assert!(set.record(DataProblem::new("Skipped", "b", "other", 30)));
        let merged = &set.problems()[0];
        assert_eq!((merged.count, merged.first_time_ms, merged.last_time_ms), (3, 10, 20));
        assert_eq!(merged.message, "new");
    }

    #[test]
    fn counts_occurrences_that_do_not_fit() {
        let mut set = DataProblems::default();
        for subject in 0..MAX_PROBLEMS + 2 {
            set.record(DataProblem::new("Skipped", &subject.to_string(), &"é".repeat(600), 0));
        }
        set.merge(&set.clone());
        assert_eq!((set.problems().len(), set.omitted()), (MAX_PROBLEMS, 4));
        assert_eq!(set.problems()[0].message.len(), MAX_MESSAGE_BYTES);

        assert!(set.record(DataProblem::new("Lost", "a", "a new reason", 0)));
        assert!(!set.record(DataProblem::new("Lost", "b", "a listed reason", 0)));
        assert_eq!((set.problems().len(), set.omitted()), (MAX_PROBLEMS, 7));
    }
}
