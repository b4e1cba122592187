//! Counts a task's records, and reports a task that skips most of them. With
//! `errors.tolerance=all`, such a task stays RUNNING and has no lag.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

use health::failure_rate::{FailureRate, MESSAGE};

use super::reporting::Reporter;

/// Also limits the writes to the status topic.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);

tokio::task_local! {
    /// The current task's counts, for its error handler, whose fields are released API.
    static CURRENT: Arc<RecordCounts>;
}

#[derive(Debug, Default)]
pub(super) struct RecordCounts {
    records: AtomicU64,
    failed: AtomicU64,
    is_failing: AtomicBool,
}

impl RecordCounts {
    /// Returns the counts of the enclosing [`Self::scope`], or unused ones outside a worker.
    pub(super) fn current() -> Arc<Self> {
        CURRENT.try_with(Arc::clone).unwrap_or_default()
    }

    pub(super) fn scope<F: Future>(self: Arc<Self>, work: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, work)
    }

    /// Counts records that have been handled, including the failed ones.
    pub(super) fn add_records(&self, count: usize) {
        self.records.fetch_add(count as u64, Relaxed);
    }

    pub(super) fn add_failure(&self) {
        self.failed.fetch_add(1, Relaxed);
    }

    pub(super) fn records(&self) -> u64 {
        self.records.load(Relaxed)
    }

    pub(super) fn failed(&self) -> u64 {
        self.failed.load(Relaxed)
    }

    pub(super) fn is_failing(&self) -> bool {
        self.is_failing.load(Relaxed)
    }

    /// Reports failures and recoveries until dropped.
    pub(super) async fn watch(&self, reporter: &Reporter) -> ! {
        let mut rate = FailureRate::default();
        loop {
            tokio::time::sleep(SAMPLE_INTERVAL).await;
            rate.observe(self.records(), self.failed());
            self.is_failing.store(rate.is_failing(), Relaxed);
            let note = rate
                .is_failing()
                .then(|| format!("{MESSAGE}, and errors.tolerance=all skips them"));
            reporter.report_failures(note).await;
        }
    }
}
