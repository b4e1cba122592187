//! Saves the data problems that a task reports.
//!
//! A new problem is saved before the next offset commit, after which a restarted task would not find
//! it again. Repetitions are saved periodically, so a crash can lose part of a count.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use connect_group::TaskId;
use health::data_problem::{DataProblem, DataProblems};

use super::reporting::now_ms;
use crate::api::data_problem::{self, Collector};
use crate::kafka::{OffsetStore, StoreError, data_problems};
use crate::providers::Redactor;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Limits the writes of a task that reports for every record.
const PAUSE_AFTER_WRITE: Duration = Duration::from_secs(5);
/// Also limits how long a write delays a commit or the task's end.
const WRITE_TIMEOUT: Duration = Duration::from_secs(3);

tokio::task_local! {
    /// The current task's writer, for its committer, whose fields are released API.
    static CURRENT: Option<Arc<ProblemWriter>>;
}

/// The receiving end of one task's reports.
#[derive(Debug)]
pub(super) struct ProblemWriter {
    id: TaskId,
    store: OffsetStore,
    collector: Collector,
    /// Set once the task's configuration is resolved.
    pub(super) redactor: Arc<OnceLock<Redactor>>,
    /// Locked during a write.
    unsaved: tokio::sync::Mutex<DataProblems>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Trigger {
    AnyOccurrence,
    NewProblem,
}

impl ProblemWriter {
    pub(super) fn new(id: TaskId, store: OffsetStore) -> Arc<Self> {
        let collector = Collector::new(&id.connector);
        let unsaved = tokio::sync::Mutex::default();
        Arc::new(Self { id, store, collector, redactor: Arc::default(), unsaved })
    }

    /// Makes `work` report to this writer.
    pub(super) fn scope<F: Future>(self: Arc<Self>, work: F) -> impl Future<Output = F::Output> {
        let work = self.collector.scope(work);
        CURRENT.scope(Some(self), work)
    }

    /// Saves new reports until dropped.
    pub(super) async fn watch(&self) -> ! {
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            if self.save().await {
                tokio::time::sleep(PAUSE_AFTER_WRITE).await;
            }
        }
    }

    /// Returns whether there was anything to write. After a failure, the next call writes it again.
    pub(super) async fn save(&self) -> bool {
        self.save_on(Trigger::AnyOccurrence).await
    }

    async fn save_on(&self, trigger: Trigger) -> bool {
        match tokio::time::timeout(WRITE_TIMEOUT, self.write(trigger)).await {
            Ok(Ok(has_written)) => return has_written,
            Ok(Err(error)) => tracing::warn!(task = %self.id, %error, "cannot save data problems"),
            Err(_) => tracing::warn!(task = %self.id, "saving data problems timed out"),
        }
        true
    }

    async fn write(&self, trigger: Trigger) -> Result<bool, StoreError> {
        let mut unsaved = self.unsaved.lock().await;
        for report in self.collector.take() {
            let redactor = self.redactor.get().cloned().unwrap_or_default();
            let subject = redactor.redact_message(report.subject);
            let message = redactor.redact_message(report.message);
            let problem = DataProblem::new(report.reason, &subject, &message, now_ms());
            unsaved.record(problem.with_count(report.count));
        }
        if unsaved.is_empty() {
            return Ok(false);
        }
        if trigger == Trigger::NewProblem && !self.has_new_problem(&unsaved) {
            return Ok(false);
        }
        Box::pin(data_problems::add(&self.store, &self.id.connector, self.id.task, &unsaved))
            .await?;
        *unsaved = DataProblems::default();
        Ok(true)
    }

    fn has_new_problem(&self, unsaved: &DataProblems) -> bool {
        let mut stored = data_problems::read(&self.store, &self.id.connector);
        unsaved.problems().iter().any(|problem| stored.record(problem.clone()))
    }
}

fn current() -> Option<Arc<ProblemWriter>> {
    CURRENT.try_with(Option::clone).ok().flatten()
}

/// Makes `work` report to the caller's writer, wherever it is polled.
pub(super) fn inherit<F: Future>(work: F) -> impl Future<Output = F::Output> {
    CURRENT.scope(current(), data_problem::inherit(work))
}

/// Saves the current task's new problems. A failure is retried later and does not prevent the commit.
pub(super) async fn save_before_commit() {
    if let Some(writer) = current() {
        writer.save_on(Trigger::NewProblem).await;
    }
}

#[cfg(test)]
mod tests {
    use prometheus_client::metrics::counter::Counter;

    use super::*;

    #[tokio::test]
    async fn commit_waits_for_new_problem_but_not_for_repetition() {
        let save: crate::kafka::topic_log::Save = Arc::new(|_| Ok(()));
        let store = OffsetStore::local("offsets", Vec::new(), save, Counter::default());
        let writer = ProblemWriter::new(TaskId::new("a", 0), store.clone());
        let count = || data_problems::read(&store, "a").problems()[0].count;
        for _ in 0..2 {
            let committer = async {
                data_problem::report("RecordsSkipped", "t", "text");
                save_before_commit().await;
            };
            let task = async { tokio::spawn(inherit(committer)).await.unwrap() };
            Arc::clone(&writer).scope(task).await;
            assert_eq!(count(), 1);
        }
        assert!(writer.save().await);
        assert_eq!(count(), 2);
    }
}
