//! Hands a source's records to the producer in runs, and the runs to the committer, in order.

use std::collections::VecDeque;
use std::sync::Arc;

use client::Producer;
use tokio::sync::{Semaphore, mpsc, watch};

use super::in_flight::{InFlight, cost_of};
use super::pipeline::{Output, Prepared};
use super::polling::{Polling, Writer};
use crate::api::ConnectError;
use crate::runtime::acknowledgements::Acknowledgements;
use crate::runtime::sent_run::{Origin, SentRun};
use crate::runtime::supervision::Supervision;
use crate::runtime::tolerance::ErrorHandler;

/// Maximum number of records awaiting the committer.
pub(super) const MAX_UNACKNOWLEDGED: usize = 20_000;

/// Maximum records per run, including skipped ones.
const MAX_RUN_RECORDS: usize = 256;

pub(super) struct Submitter {
    producer: Producer,
    errors: Arc<ErrorHandler>,
    supervision: Supervision,
    in_flight: InFlight,
    origins: Vec<Origin>,
    /// Closed runs that the committer does not have yet.
    closed: VecDeque<SentRun>,
    /// From a poll's first dead letter on, the committer gets nothing until the letters are
    /// written.
    has_letters: bool,
    places: Arc<Semaphore>,
    submit: mpsc::Sender<SentRun>,
    committed: watch::Receiver<u64>,
    acknowledgements: Option<Acknowledgements>,
}

impl Submitter {
    pub(super) fn new(
        task: &Polling,
        producer: Producer,
        submit: mpsc::Sender<SentRun>,
        committed: watch::Receiver<u64>,
    ) -> Submitter {
        Submitter {
            producer,
            errors: Arc::clone(&task.errors),
            supervision: task.supervision.clone(),
            in_flight: InFlight::new(task.supervision.budget.share()),
            origins: Vec::new(),
            closed: VecDeque::new(),
            has_letters: false,
            places: Arc::new(Semaphore::new(MAX_UNACKNOWLEDGED)),
            submit,
            committed,
            acknowledgements: task.feedback.acknowledgements.clone(),
        }
    }

    /// Drops records from the first unsent one on, after the loop exits. They remain in the source.
    pub(super) async fn give_up_unsent(&mut self) {
        self.close_run();
        self.submit_closed().await;
    }

    /// Closes the committer's input. The returned values must outlive the committer.
    pub(super) fn close(self) -> (Producer, InFlight) {
        (self.producer, self.in_flight)
    }

    /// Returns the index in `origins` of the first record still to be sent.
    fn first_unsent(&self) -> Option<usize> {
        let to_send = self.origins.iter().enumerate().filter(|(_, origin)| origin.is_sent);
        to_send.map(|(index, _)| index).nth(self.in_flight.taken())
    }

    async fn send_gathered(&mut self) -> Result<(), ConnectError> {
        while let Some((records, taken)) = self.in_flight.unsent() {
            self.supervision.check_ownership().await;
            let Err(error) = self.producer.send_all(records, taken).await else { break };
            let refused = self.first_unsent();
            let topic = self.in_flight.skip_one().map(|record| record.topic).unwrap_or_default();
            if let Err(error) = self.errors.not_produced(&topic, &error) {
                self.close_run();
                return Err(error);
            }
            if let Some(origin) = refused.and_then(|index| self.origins.get_mut(index)) {
                origin.is_sent = false;
            }
        }
        Ok(())
    }

    /// The run ends before the first record that the producer has not taken.
    fn close_run(&mut self) {
        if self.origins.is_empty() {
            return;
        }
        self.origins.truncate(self.first_unsent().unwrap_or(usize::MAX));
        let next = Vec::with_capacity(self.origins.len());
        let origins = std::mem::replace(&mut self.origins, next);
        let (deliveries, records) = self.in_flight.close_run();
        let topics = records.map(|record| record.topic).collect();
        let to_acknowledge = self.acknowledgements.clone().map(|to| (Arc::clone(&deliveries), to));
        let failures = Box::pin(async move { deliveries.failures().await });
        self.closed.push_back(SentRun { origins, topics, failures, places: None, to_acknowledge });
    }

    /// Cancel safe.
    async fn submit_closed(&mut self) {
        while !self.has_letters
            && let Some(records) = self.closed.front().map(|run| run.origins.len())
        {
            let records = u32::try_from(records).unwrap_or(u32::MAX);
            let places = Arc::clone(&self.places).acquire_many_owned(records).await.ok();
            let slot = self.submit.reserve().await;
            // If the committer has exited, the loop ends too.
            if let (Some(mut run), Ok(slot)) = (self.closed.pop_front(), slot) {
                run.places = places;
                slot.send(run);
            }
        }
    }
}

impl Writer for Submitter {
    async fn write(&mut self, _index: usize, record: Prepared) -> Result<(), ConnectError> {
        let Prepared { output, partition, offset } = record;
        let is_sent = matches!(output, Output::Record(_));
        match output {
            Output::Record(record) => {
                let bytes = cost_of(&record);
                if !self.in_flight.fits(bytes) {
                    Box::pin(self.hand_over()).await?;
                    Box::pin(self.in_flight.wait_for_space(bytes)).await;
                }
                self.in_flight.gather(record, bytes);
            }
            Output::Letter(letter) => {
                Box::pin(self.hand_over()).await?;
                self.has_letters = true;
                if let Some(letters) = &self.errors.dead_letters {
                    Box::pin(letters.send_letter(*letter)).await?;
                }
            }
            Output::Nothing => {}
        }
        self.origins.push(Origin { partition, offset, is_sent });
        if self.origins.len() >= MAX_RUN_RECORDS {
            Box::pin(self.hand_over()).await?;
        }
        Ok(())
    }

    async fn hand_over(&mut self) -> Result<(), ConnectError> {
        self.send_gathered().await?;
        self.close_run();
        self.submit_closed().await;
        Ok(())
    }

    async fn end_batch(&mut self) -> Result<(), ConnectError> {
        if let Some(letters) = &self.errors.dead_letters {
            letters.flush().await?;
        }
        self.has_letters = false;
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
