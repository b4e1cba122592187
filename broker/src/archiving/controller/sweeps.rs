//! Runs the collector in the background, and remembers whether it has left expired objects.

use std::sync::Arc;

use archive::SweepError;
use parking_lot::Mutex;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::archiving::settings::Settings;

/// Aborts its sweep when it is dropped.
pub(super) struct Sweeper {
    task: Option<JoinHandle<()>>,
    started_at: Option<Instant>,
    outcome: Arc<Mutex<Outcome>>,
}

#[derive(Default)]
struct Outcome {
    error: Option<String>,
    /// The number of consecutive sweeps that have failed.
    failures: u32,
}

impl Sweeper {
    /// `error` is the previous controller's, which stands until a sweep succeeds.
    pub(super) fn new(error: Option<String>) -> Self {
        let outcome = Arc::new(Mutex::new(Outcome { error, failures: 0 }));
        Self { task: None, started_at: None, outcome }
    }

    /// Returns the error of the last finished sweep.
    pub(super) fn error(&self) -> Option<String> {
        self.outcome.lock().error.clone()
    }

    /// Sets the error of a sweep that another task has run.
    pub(super) fn set_error(&self, error: Option<String>) {
        self.outcome.lock().error = error;
    }

    /// Runs the future of `sweep`, which returns the number of deleted objects.
    pub(super) fn start_if_due<F>(&mut self, settings: &Settings, sweep: impl FnOnce() -> F)
    where
        F: Future<Output = Result<usize, SweepError>> + Send + 'static,
    {
        // A brief outage must not be reported until the next regular sweep.
        let backoff = match self.outcome.lock().failures {
            0 => settings.sweep_interval(),
            failures => settings.interval.saturating_mul(2_u32.saturating_pow(failures)),
        };
        let pause = backoff.min(settings.sweep_interval());
        let is_due = self.started_at.is_none_or(|started_at| started_at.elapsed() >= pause);
        let is_running = self.task.as_ref().is_some_and(|task| !task.is_finished());
        if !is_due || is_running {
            return;
        }
        let sweep = record(sweep(), Arc::clone(&self.outcome));
        self.started_at = Some(Instant::now());
        self.task = Some(tokio::spawn(sweep));
    }
}

impl Drop for Sweeper {
    fn drop(&mut self) {
        if let Some(task) = &self.task {
            task.abort();
        }
    }
}

async fn record(
    sweep: impl Future<Output = Result<usize, SweepError>>,
    outcome: Arc<Mutex<Outcome>>,
) {
    let result = sweep.await;
    let mut outcome = outcome.lock();
    match result {
        Ok(deleted) => {
            tracing::debug!(deleted, "swept the archive");
            *outcome = Outcome::default();
        }
        Err(error) => {
            tracing::warn!(%error, "cannot delete all expired objects of the archive; will retry");
            outcome.error = Some(error.to_string());
            outcome.failures = outcome.failures.saturating_add(1);
        }
    }
}
