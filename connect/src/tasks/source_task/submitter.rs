//! Hands a source's records to the producer in runs, and the runs to the committer, in order.

use std::collections::VecDeque;
use std::sync::Arc;

use client::{ProduceError, Producer};
use tokio::sync::{Semaphore, mpsc, watch};

use super::in_flight::{InFlight, record_cost};
use super::pipeline::{Forwarded, Output, Position};
use super::polling::{SourceLoop, Writer};
use crate::api::ConnectError;
use crate::tasks::acknowledgements::Acknowledgements;
use crate::tasks::rejected_record::{Originals, RejectedRecord};
use crate::tasks::sent_run::{Origins, SentRun};
use crate::tasks::supervision::Supervision;
use crate::tasks::tolerance::ErrorHandler;

/// Maximum number of records awaiting the committer.
pub(super) const MAX_UNACKNOWLEDGED: usize = 20_000;

/// Maximum records per run, including skipped ones.
const MAX_RUN_RECORDS: usize = 256;

pub(super) struct Submitter {
    producer: Producer,
    errors: Arc<ErrorHandler>,
    supervision: Supervision,
    in_flight: InFlight,
    origins: Origins,
    originals: Option<Originals>,
    /// Closed runs that the committer does not have yet.
    closed: VecDeque<SentRun>,
    /// From a poll's first dead letter on, the committer gets nothing until the letters are
    /// written.
    has_dead_letters: bool,
    permits: Arc<Semaphore>,
    submit: mpsc::Sender<SentRun>,
    committed: watch::Receiver<u64>,
    acknowledgements: Option<Acknowledgements>,
}

impl Submitter {
    pub(super) fn new(
        task: &SourceLoop,
        producer: Producer,
        submit: mpsc::Sender<SentRun>,
        committed: watch::Receiver<u64>,
    ) -> Submitter {
        Submitter {
            producer,
            errors: Arc::clone(&task.errors),
            supervision: task.supervision.clone(),
            in_flight: InFlight::new(task.supervision.budget.share()),
            origins: Origins::default(),
            originals: task
                .errors
                .active_dead_letters()
                .map(|_| Originals { records: Vec::new(), reporter: task.reporter.clone() }),
            closed: VecDeque::new(),
            has_dead_letters: false,
            permits: Arc::new(Semaphore::new(MAX_UNACKNOWLEDGED)),
            submit,
            committed,
            acknowledgements: task.feedback.acknowledgements.clone(),
        }
    }

    /// Drops records from the first unsent one on, after the loop exits. They remain in the source.
    pub(super) async fn discard_unsent(&mut self) {
        self.close_run();
        self.submit_closed().await;
    }

    /// Closes the committer's input. The returned values must outlive the committer.
    pub(super) fn close(self) -> (Producer, InFlight) {
        (self.producer, self.in_flight)
    }

    async fn send_buffered(&mut self) -> Result<(), ConnectError> {
        while let Some((records, taken)) = self.in_flight.unsent() {
            self.supervision.check_ownership().await;
            let Err(error) = self.producer.send_all(records, taken).await else { break };
            let topic = self.in_flight.skip_one().map_or_default(|record| record.topic);
            if let Err(error) = Box::pin(self.skip_rejected(&topic, &error)).await {
                self.close_run();
                return Err(error);
            }
        }
        Ok(())
    }

    /// Handles the first record that the producer has not taken. If this fails or is cancelled, the
    /// run ends before that record.
    async fn skip_rejected(
        &mut self,
        topic: &str,
        error: &ProduceError,
    ) -> Result<(), ConnectError> {
        let in_run = self.in_flight.taken();
        let Some((batch, in_batch)) = self.origins.locate(in_run) else { return Ok(()) };
        let record = RejectedRecord { topic, batch: &batch, in_batch, in_run };
        record.handle(error, &self.errors, self.originals.as_ref()).await?;
        self.origins.skip_after(in_run);
        if let Some(originals) = &mut self.originals {
            originals.records.remove(in_run);
        }
        Ok(())
    }

    /// The run ends before the first record that the producer has not taken.
    fn close_run(&mut self) {
        if self.origins.records() == 0 {
            return;
        }
        self.origins.truncate_after(self.in_flight.taken());
        let origins = std::mem::take(&mut self.origins);
        let deliveries = self.in_flight.close_run();
        let pending_acks = self.acknowledgements.clone().map(|to| (Arc::clone(&deliveries), to));
        let failures = Box::pin(async move { deliveries.failures().await });
        let originals = self.originals.as_mut().map(|open| Originals {
            records: std::mem::take(&mut open.records),
            reporter: open.reporter.clone(),
        });
        self.closed.push_back(SentRun {
            origins,
            failures,
            originals,
            permits: None,
            pending_acks,
        });
    }

    /// Cancel safe.
    async fn submit_closed(&mut self) {
        while !self.has_dead_letters
            && let Some(records) = self.closed.front().map(|run| run.origins.records())
        {
            let records = u32::try_from(records.min(MAX_UNACKNOWLEDGED)).unwrap_or(u32::MAX);
            let permits = Arc::clone(&self.permits).acquire_many_owned(records).await.ok();
            let slot = self.submit.reserve().await;
            // If the committer has exited, the loop ends too.
            if let (Some(mut run), Ok(slot)) = (self.closed.pop_front(), slot) {
                run.permits = permits;
                slot.send(run);
            }
        }
    }
}

impl Writer for Submitter {
    async fn write(&mut self, output: Output, position: Position<'_>) -> Result<(), ConnectError> {
        let records = position.in_batch..position.in_batch + 1;
        match output {
            Output::Record(record, original) => {
                // The original is assumed to be as large as its converted form.
                let bytes = record_cost(&record) * if original.is_some() { 2 } else { 1 };
                if !self.in_flight.has_capacity_for(bytes) {
                    Box::pin(self.send_pending()).await?;
                    Box::pin(self.in_flight.wait_for_space(bytes)).await;
                }
                self.origins.push(position.batch, records, Some(&record.topic));
                self.in_flight.buffer_record(record, bytes);
                if let (Some(originals), Some(original)) = (&mut self.originals, original) {
                    originals.records.push(*original);
                }
            }
            Output::DeadLetter(letter) => {
                Box::pin(self.send_pending()).await?;
                self.has_dead_letters = true;
                if let Some(letters) = &self.errors.dead_letters {
                    Box::pin(letters.send_dead_letter(*letter)).await?;
                }
                self.origins.push(position.batch, records, None);
            }
            Output::Nothing => self.origins.push(position.batch, records, None),
        }
        if self.origins.records() >= MAX_RUN_RECORDS {
            Box::pin(self.send_pending()).await?;
        }
        Ok(())
    }

    /// A dead letter needs the decoded record.
    fn can_forward(&self) -> bool {
        self.originals.is_none()
    }

    async fn forward(&mut self, batch: Forwarded<'_>) -> Result<(), ConnectError> {
        let topic = &batch.target.topic;
        let taken = self.in_flight.begin_forwarding(batch.cost).await;
        self.origins.push(batch.offsets, 0..batch.count, Some(topic));
        self.supervision.check_ownership().await;
        let sent = self.producer.forward(batch.target, batch.records, taken).await;
        self.close_run();
        // The pipeline has checked the records, so an error here is never tolerable.
        sent.map_err(|error| {
            ConnectError::fatal(format!("cannot produce to the topic {topic}: {error}"))
        })?;
        self.submit_closed().await;
        Ok(())
    }

    async fn send_pending(&mut self) -> Result<(), ConnectError> {
        self.send_buffered().await?;
        self.close_run();
        self.submit_closed().await;
        Ok(())
    }

    async fn end_batch(&mut self) -> Result<(), ConnectError> {
        if let Some(letters) = &self.errors.dead_letters {
            letters.flush().await?;
        }
        self.has_dead_letters = false;
        self.submit_closed().await;
        self.in_flight.release_finished();
        Ok(())
    }

    async fn pause(&mut self) -> Result<(), ConnectError> {
        self.in_flight.wait_for_all().await;
        Ok(())
    }

    fn take_committed(&mut self) -> bool {
        let has_changed = self.committed.has_changed().unwrap_or(false);
        if has_changed {
            self.committed.mark_unchanged();
        }
        has_changed
    }
}
