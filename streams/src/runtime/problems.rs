//! Logs data problems and passes them to the [`super::ledger`].

use super::context::WorkerContext;
use super::error::SessionError;
use super::thread::{Session, StreamThread};
use crate::manifest::Rebuild;
use crate::platform::now_ms;
use crate::task::Reason;
use crate::task::position::{is_superseded, stored_problems};
use client::TopicPartition;
use health::data_problem::DataProblem;

/// An outlier with this lead is logged even if no record of this worker is late, since the windows
/// that it closes can be in another.
const LOGGED_LEAD_MS: i64 = 3_600_000;

const NOT_STORED: &str = "the brokers' offset.metadata.max.bytes is too small for the app's data \
    problems, so a restart of this worker discards them: raise it to 4096";

impl WorkerContext {
    /// Stops storing problems if their size has failed a commit. Returns whether a retry can succeed.
    pub(super) fn omit_problems_after(&self, error: &SessionError) -> bool {
        if !error.is_metadata_too_large() || !self.shared_status.ledger().stop_storing() {
            return false;
        }
        tracing::warn!(app = %self.application_id, "{NOT_STORED}");
        self.shared_status.set_config_warning("offset.metadata.max.bytes", NOT_STORED.to_owned());
        true
    }

    /// Reports a problem of the app.
    pub(super) fn report(&self, reason: Reason, subject: &str, message: &str) {
        let problem = reason.problem(subject, message, now_ms());
        tracing::warn!(app = %self.application_id, "{problem}");
        self.shared_status.ledger().record(None, problem);
    }

    /// Like [`WorkerContext::report`], for a message whose first quoted name is its subject.
    pub(super) fn report_described(&self, reason: Reason, message: &str) {
        self.report(reason, message.split('`').nth(1).unwrap_or(&self.application_id), message);
    }

    /// Takes over the problems that `rebuild` cannot correct from the offsets that it discards.
    pub(super) fn keep_lasting_problems(&self, rebuild: &Rebuild) -> Result<(), SessionError> {
        let read = self.admin.committed_offsets_with_metadata(&self.application_id, false);
        for (id, offset) in self.wait(read)?? {
            let is_deleted = rebuild.obsolete.contains_key(id.topic.as_str());
            if !is_deleted && !is_superseded(Some(rebuild), &id, &offset) {
                continue;
            }
            for problem in stored_problems(&offset).problems() {
                if problem.reason == Reason::RepeatedResults.name() {
                    self.shared_status.ledger().record(None, problem.clone());
                }
            }
        }
        Ok(())
    }

    /// Reports a problem that can recur with every record. Only its first occurrence is logged.
    pub(super) fn report_recurring(&self, input: Option<&TopicPartition>, problem: DataProblem) {
        let is_first = self.shared_status.ledger().record(input, problem.clone());
        if is_first {
            tracing::warn!(app = %self.application_id, "{problem}");
        }
    }
}

impl StreamThread {
    /// Adds the tasks' problems to the next commit, after which the tasks would not find them again.
    pub(super) fn collect_problems(&self, session: &mut Session) {
        let context = &self.context;
        let now_ms = now_ms();
        let mut outliers = Vec::new();
        for task in session.tasks.tasks.values_mut() {
            let Some(outlier) = task.take_outlier() else { continue };
            if outlier.lead_ms >= LOGGED_LEAD_MS
                && task.sends_watermarks()
                && !std::mem::replace(&mut session.has_logged_outlier, true)
            {
                tracing::warn!(app = %context.application_id, "{outlier}");
            }
            outliers.push(outlier);
        }
        let largest = outliers.into_iter().max_by_key(|outlier| outlier.lead_ms);
        let outlier = context.shared_status.ledger().update_outlier(largest, now_ms);
        for (task, queues) in session.tasks.tasks.values_mut().zip(session.tasks.queues.values()) {
            for problem in task.take_problems(outlier.as_ref(), now_ms) {
                context.report_recurring(queues.partitions().next(), problem);
            }
        }
        let changed = context.shared_status.ledger().begin_commit();
        for input in changed {
            if let Some(&offset) = session.processed.get(&input) {
                session.uncommitted.insert(input, offset);
            }
        }
    }
}
