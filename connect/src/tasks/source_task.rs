//! Runs a source task: poll → transform → convert → write.
//!
//! ```text
//!  polling ──▶ pipeline ──▶ at_least_once: produces; the committer writes offsets after the acknowledgements
//!                       └─▶ exactly_once:  records and offsets in one transaction
//! ```

mod at_least_once;
pub(super) mod feedback;
pub(super) mod in_flight;
pub(super) mod pipeline;
pub(super) mod polling;
mod submitter;

use std::sync::Arc;
use std::time::Duration;

use client::Producer;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use self::pipeline::Pipeline;
use self::polling::SourceLoop;
use super::conversion::SourceConversion;
use super::progress::Progress;
use super::reporting::Reporter;
use super::supervision::Supervision;
use super::tolerance::ErrorHandler;
use super::topic_creation::TopicCreation;
use crate::api::config::Config;
use crate::api::{ConnectError, SourceTask, SourceTaskContext};
use crate::kafka::OffsetStore;
use crate::settings::reserved::Reserved;
use crate::transforms::Chain;

/// The components of a running source task, with reporter `R`.
pub struct SourceParts<R> {
    pub task: Box<dyn SourceTask>,
    pub config: Arc<Config>,
    pub context: SourceTaskContext,
    pub conversion: SourceConversion,
    pub errors: Arc<ErrorHandler>,
    pub producer: Producer,
    pub topic_creation: TopicCreation,
    pub offsets: OffsetStore,
    pub flush_interval: Duration,
    pub progress: Arc<Progress>,
    pub reporter: R,
    pub paused: watch::Receiver<bool>,
    pub stop: CancellationToken,
}

impl<R> std::fmt::Debug for SourceParts<R> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SourceRun({})", self.errors.id)
    }
}

impl<R: Into<Reporter>> SourceParts<R> {
    /// Runs until it is stopped or fails; then waits for all acknowledgements, and commits.
    ///
    /// # Errors
    /// If the task fails.
    pub async fn run(self) -> Result<(), ConnectError> {
        let supervision = Supervision::unsupervised(Arc::clone(&self.progress));
        let pipeline = Pipeline::new(
            Chain::default(),
            self.conversion,
            self.topic_creation,
            Reserved::default(),
            None,
        );
        let polling = SourceLoop {
            task: self.task,
            config: self.config,
            context: self.context,
            offsets: self.offsets,
            errors: self.errors,
            pipeline,
            reporter: self.reporter.into(),
            supervision,
            feedback: Default::default(),
            paused: self.paused,
            stop: self.stop,
        };
        polling.run_at_least_once(self.producer, self.flush_interval, Duration::MAX).await
    }
}
