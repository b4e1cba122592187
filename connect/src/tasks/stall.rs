//! Detects busy tasks that make no progress. They stay RUNNING, and their status and a metric
//! report the stall.

use std::time::Duration;

use tokio::time::Instant;

use super::progress::Progress;
use super::reporting::Reporter;

const SAMPLES_PER_TIMEOUT: u32 = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Start,
    Poll,
    Produce,
    Consume,
    Put,
    Flush,
    Commit,
}

impl Step {
    fn describe(self) -> &'static str {
        match self {
            Step::Start => "starting",
            Step::Poll => "reading from the source",
            Step::Produce => "converting records and writing them to Kafka",
            Step::Consume => "reading from Kafka",
            Step::Put => "converting records and writing them to the sink",
            Step::Flush => "flushing the sink",
            Step::Commit => "waiting for Kafka to acknowledge records and offsets",
        }
    }
}

/// A snapshot of a task's progress.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Sample {
    pub(super) step: Option<Step>,
    pub(super) advances: u64,
    pub(super) committed: u64,
    pub(super) has_uncommitted: bool,
    pub(super) commit_interval: Duration,
}

/// Tracks how long a counter has been unchanged despite pending work.
#[derive(Debug, Default)]
struct StallTimer(Option<(u64, Instant)>);

impl StallTimer {
    fn stalled_for(&mut self, has_work: bool, count: u64, now: Instant) -> Duration {
        let unchanged = self.0.filter(|(before, _)| *before == count);
        self.0 = has_work.then(|| unchanged.unwrap_or((count, now)));
        self.0.map_or(Duration::ZERO, |(_, since)| now - since)
    }
}

/// Watches commits as well as steps, since a source keeps polling while records are unacknowledged.
#[derive(Debug, Default)]
struct Detector {
    steps: StallTimer,
    commits: StallTimer,
}

impl Detector {
    /// The step in which the task is stalled.
    fn check(&mut self, sample: Sample, timeout: Duration, now: Instant) -> Option<Step> {
        let steps = self.steps.stalled_for(sample.step.is_some(), sample.advances, now);
        let commits = self.commits.stalled_for(sample.has_uncommitted, sample.committed, now);
        let is_overdue = commits >= timeout.saturating_add(sample.commit_interval);
        match sample.step {
            Some(step) if steps >= timeout => Some(step),
            _ => is_overdue.then_some(Step::Commit),
        }
    }
}

/// Reports stalls and recoveries until dropped.
pub(super) async fn watch(progress: &Progress, reporter: &Reporter, timeout: Duration) -> ! {
    let mut detector = Detector::default();
    loop {
        tokio::time::sleep(timeout / SAMPLES_PER_TIMEOUT).await;
        let step = detector.check(progress.sample(), timeout, Instant::now());
        let note = step.map(|step| {
            format!("stalled: no progress for {timeout:?} or more in {}", step.describe())
        });
        match (&note, progress.is_stalled()) {
            (Some(note), false) => tracing::warn!(task = %reporter.id, "the task is {note}"),
            (None, true) => tracing::info!(task = %reporter.id, "the task makes progress again"),
            _ => {}
        }
        progress.set_stalled(note.is_some());
        reporter.report_stall(note).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stall_requires_pending_work_without_progress() {
        let mut detector = Detector::default();
        let start = Instant::now();
        let seconds = Duration::from_secs;
        let idle = Sample { commit_interval: seconds(5), ..Sample::default() };
        let putting = |advances| Sample { step: Some(Step::Put), advances, ..idle };
        let waiting = |committed| Sample { has_uncommitted: true, committed, ..idle };
        for (second, sample, stalled) in [
            (0, idle, None),
            (100, idle, None),
            (101, putting(0), None),
            (111, putting(0), Some(Step::Put)),
            (112, putting(1), None),
            (200, waiting(0), None),
            (214, waiting(0), None),
            (215, waiting(0), Some(Step::Commit)),
            (216, waiting(1), None),
        ] {
            assert_eq!(
                detector.check(sample, seconds(10), start + seconds(second)),
                stalled,
                "{second}"
            );
        }
    }
}
