//! The source task loop, shared by all delivery guarantees.

use std::pin::pin;
use std::sync::Arc;

use futures_util::future::poll_immediate;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::feedback::Feedback;
use super::pipeline::{Forwarded, Output, Pipeline, Position};
use crate::api::config::Config;
use crate::api::{ConnectError, SourceBatch, SourceTask, SourceTaskContext};
use crate::kafka::OffsetStore;
use crate::providers::Redactor;
use crate::tasks::failure::{BACKOFF, wait};
use crate::tasks::problem_writer;
use crate::tasks::reporting::Reporter;
use crate::tasks::stall::Step;
use crate::tasks::supervision::Supervision;
use crate::tasks::tolerance::ErrorHandler;

/// Records between checks for cancellation and chances to yield.
const RECORDS_PER_CHECK: usize = 32;

/// Writes a task's records and commits their offsets.
pub(in crate::tasks) trait Writer {
    /// Called when a poll returns.
    fn begin_batch(&mut self) {}

    /// Writes a record. May be cancelled when the loop ends.
    async fn write(&mut self, output: Output, position: Position<'_>) -> Result<(), ConnectError>;

    /// Returns whether [`Writer::forward`] may be called.
    fn can_forward(&self) -> bool {
        true
    }

    /// Writes encoded records, after [`Writer::send_pending`]. May be cancelled when the loop ends.
    async fn forward(&mut self, batch: Forwarded<'_>) -> Result<(), ConnectError>;

    /// Sends buffered records to the producer. May be cancelled when the loop ends.
    async fn send_pending(&mut self) -> Result<(), ConnectError>;

    /// Called after all of a poll's records were handed over.
    async fn end_batch(&mut self) -> Result<(), ConnectError>;

    /// Called when the task pauses. May be cancelled when the loop ends.
    async fn pause(&mut self) -> Result<(), ConnectError>;

    /// Whether offsets were committed since the last call.
    fn take_committed(&mut self) -> bool;
}

pub(in crate::tasks) struct SourceLoop {
    pub(in crate::tasks) task: Box<dyn SourceTask>,
    pub(in crate::tasks) config: Arc<Config>,
    pub(in crate::tasks) context: SourceTaskContext,
    pub(in crate::tasks) offsets: OffsetStore,
    pub(in crate::tasks) errors: Arc<ErrorHandler>,
    pub(in crate::tasks) pipeline: Pipeline,
    pub(in crate::tasks) reporter: Reporter,
    pub(in crate::tasks) supervision: Supervision,
    pub(in crate::tasks) feedback: Feedback,
    pub(in crate::tasks) paused: watch::Receiver<bool>,
    pub(in crate::tasks) stop: CancellationToken,
}

impl SourceLoop {
    /// Reads the offsets and starts the task. Returns `false` if stopped first.
    pub(in crate::tasks) async fn start(&mut self) -> Result<bool, ConnectError> {
        loop {
            match self.stop.run_until_cancelled(self.offsets.refresh()).await {
                None => return Ok(false),
                Some(Ok(())) => break,
                Some(Err(error)) => {
                    tracing::warn!(task = %self.errors.id, %error, "cannot read the source offsets; trying again");
                    wait(&self.stop, BACKOFF).await;
                }
            }
        }
        self.task.start(self.context.clone(), &self.config).await?;
        self.feedback.acknowledgements = self.task.wants_acknowledgements().then(Default::default);
        self.reporter.running().await;
        Ok(true)
    }

    /// Stops the task. Always called last, even after a failure.
    pub(in crate::tasks) async fn stop(mut self) {
        self.feedback.acknowledge(&mut *self.task);
        self.task.stop().await;
        self.offsets.flush_mirror().await;
    }

    /// Runs until `end` is cancelled or something fails.
    pub(in crate::tasks) async fn run(
        &mut self,
        writer: &mut impl Writer,
        end: &CancellationToken,
    ) -> Result<(), ConnectError> {
        while !end.is_cancelled() {
            self.feedback.exchange(&mut *self.task, &self.supervision.progress);
            if *self.paused.borrow_and_update() {
                end.run_until_cancelled(writer.pause()).await.transpose()?;
                self.supervision.progress.idle();
                tokio::select! {
                    () = end.cancelled() => break,
                    changed = self.paused.changed() => if changed.is_err() { break },
                    () = self.feedback.due() => {}
                }
                continue;
            }
            self.supervision.check_ownership().await;
            self.supervision.progress.begin(Step::Poll);
            if writer.take_committed() {
                self.task.committed().await?;
            }
            match end.run_until_cancelled(self.task.poll_batches()).await {
                None => break,
                Some(Ok(batches)) => self.write(writer, batches, end).await?,
                Some(Err(error)) if error.is_retriable() => {
                    let error = Redactor::current().redact_error(error);
                    tracing::warn!(task = %self.errors.id, %error, "a poll failed; trying again");
                    self.reporter.note(Some(format!("{error}; trying again"))).await;
                    writer.end_batch().await?;
                    wait(end, BACKOFF).await;
                }
                Some(Err(error)) => return Err(error),
            }
        }
        Ok(())
    }

    async fn write(
        &mut self,
        writer: &mut impl Writer,
        batches: Vec<SourceBatch>,
        end: &CancellationToken,
    ) -> Result<(), ConnectError> {
        let progress = Arc::clone(&self.supervision.progress);
        let count = batches.iter().map(SourceBatch::len).sum();
        if count > 0 {
            progress.working();
        }
        progress.begin(Step::Produce);
        writer.begin_batch();
        let has_written_all = tokio::select! {
            biased;
            written = Box::pin(self.write_batches(writer, batches, end)) => written?,
            () = end.cancelled() => false,
        };
        if !has_written_all {
            return Ok(());
        }
        let at_end = self.task.at_end();
        if at_end && count == 0 {
            // No commit may follow, and an idle connector's status must list its problems.
            Box::pin(problem_writer::save_before_commit()).await;
        }
        progress.polled(count, at_end);
        progress.begin(Step::Commit);
        writer.end_batch().await?;
        if count == 0 && self.task.is_waiting_for_source() {
            progress.begin(Step::Poll);
        } else {
            progress.idle();
        }
        self.reporter.note(self.task.note()).await;
        Ok(())
    }

    /// Returns `false` if `end` was cancelled first. Large futures are boxed, because unoptimised
    /// builds copy them on the stack of every caller.
    async fn write_batches(
        &mut self,
        writer: &mut impl Writer,
        batches: Vec<SourceBatch>,
        end: &CancellationToken,
    ) -> Result<bool, ConnectError> {
        let pipeline = &mut self.pipeline;
        let reporter = &self.reporter;
        let progress = &self.supervision.progress;
        let mut in_poll = 0_usize;
        for batch in batches.into_iter().filter(|batch| !batch.is_empty()) {
            if writer.can_forward()
                && let Some(forwarded) = pipeline.as_forwarded(&batch)
            {
                in_poll += forwarded.count;
                Box::pin(writer.send_pending()).await?;
                Box::pin(pipeline.track_topic(&forwarded.target.topic, reporter)).await?;
                Box::pin(writer.forward(forwarded)).await?;
                progress.advance();
                continue;
            }
            let (records, offsets) = batch.into_records();
            for (in_batch, mut record) in records.into_iter().enumerate() {
                if in_poll.is_multiple_of(RECORDS_PER_CHECK) {
                    // Stopping between records ensures that every sent record's offset is
                    // committed.
                    if end.is_cancelled() {
                        return Ok(false);
                    }
                    // Yield, so that a large poll does not starve other tasks.
                    tokio::task::coop::consume_budget().await;
                }
                let position = Position { batch: &offsets, in_batch, in_poll };
                let mut preparing = pin!(pipeline.prepare(&mut record, position, reporter));
                let output = match poll_immediate(&mut preparing).await {
                    Some(Ok(output)) => output,
                    // Earlier records are written without waiting for this one, even if it fails.
                    Some(Err(error)) => {
                        return Box::pin(writer.send_pending()).await.and(Err(error));
                    }
                    None => {
                        let preparing = async { Ok(preparing.await) };
                        tokio::try_join!(Box::pin(writer.send_pending()), preparing)?.1?
                    }
                };
                writer.write(output, position).await?;
                progress.advance();
                in_poll += 1;
            }
        }
        Box::pin(writer.send_pending()).await?;
        Ok(true)
    }
}
