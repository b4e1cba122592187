//! Sends results without transactions.
//!
//! No record may be acknowledged after a failed one, because repartition topic readers treat a gap
//! as already seen. Deliveries therefore never time out, and the first failure stops the producer
//! and ends the session. Only permanently rejected records (too large, or without a key) are
//! skipped, unless the error handler stops the app.

use super::deliveries::{Pending, Wait, written};
use super::error::SessionError;
use super::guarantee::{record, rejected};
use super::results::{Results, chunks};
use crate::platform::{Client, Deliveries, Lease, Producer};
use crate::topology::ErrorHandler;
use crate::{Failure, Input, Output};
use client::{ProduceError, ProducerConfig, RecordMetadata};
use protocol::Str;

#[derive(Debug)]
pub(super) struct NonTransactional {
    lease: Lease,
    producer: Producer,
    /// Continues after a rejected dead letter, which is retried in a reduced form.
    dead_letter_producer: Producer,
    stops_on_rejection: bool,
    /// In-flight results and their topics.
    pub pending: Pending<Str>,
}

impl NonTransactional {
    /// `handler` applies to results that their topic rejects.
    pub(super) fn new(
        client: &Client,
        config: ProducerConfig,
        lease: Lease,
        handler: ErrorHandler,
    ) -> NonTransactional {
        let stops_on_rejection = handler == ErrorHandler::Stop;
        let dead_letter_producer = Producer::leased(client, config.clone(), lease.clone());
        let producer = match stops_on_rejection {
            true => Producer::leased_until_failure(client, config, lease.clone()),
            false => dead_letter_producer.clone(),
        };
        NonTransactional {
            lease,
            producer,
            dead_letter_producer,
            stops_on_rejection,
            pending: Pending::new(),
        }
    }

    pub(super) fn has_ended(&self) -> bool {
        self.lease.has_ended()
    }

    pub(super) async fn send(
        &mut self,
        results: &mut Results,
        skipped: &mut Vec<Failure>,
    ) -> Result<(), SessionError> {
        let mut runs = Vec::new();
        let mut next = 0;
        while let Some(rest) = results.records.get(next..).filter(|rest| !rest.is_empty()) {
            let first = next;
            let mut accepted = Deliveries::default();
            let sent = self.producer.send_all(rest, &mut accepted).await;
            next += accepted.len();
            runs.push((first, accepted));
            if let Err(error) = sent
                && let Some((record, input)) =
                    results.records.get(next).zip(results.causes.of(next))
            {
                skipped.push(self.skip_or_fail(&record.topic, &input, error)?);
                next += 1;
            }
        }
        self.pending.push(results, runs, |record| record.topic);
        self.check(Wait::ForCapacity, skipped).await
    }

    pub(super) async fn flush(&mut self, skipped: &mut Vec<Failure>) -> Result<(), SessionError> {
        // Errors are reported per delivery.
        let _ = self.producer.flush().await;
        self.check(Wait::ForAll, skipped).await
    }

    async fn check(&mut self, wait: Wait, skipped: &mut Vec<Failure>) -> Result<(), SessionError> {
        for (error, topic, input) in self.pending.take_failed(wait).await {
            skipped.push(self.skip_or_fail(&topic, &input, error)?);
        }
        Ok(())
    }

    /// Fails unless the record may be skipped.
    fn skip_or_fail(
        &self,
        topic: &Str,
        input: &Input,
        error: ProduceError,
    ) -> Result<Failure, SessionError> {
        if !error.is_about_record() {
            return Err(error.into());
        }
        let failure = rejected(topic, input, &error);
        if self.stops_on_rejection {
            Err(SessionError::Record(Box::new(failure)))
        } else {
            Ok(failure)
        }
    }

    /// Writes records and returns each one's rejection, if any.
    pub(super) async fn write(
        &mut self,
        outputs: Vec<Output>,
    ) -> Result<Vec<Option<ProduceError>>, ProduceError> {
        let mut sent = Vec::with_capacity(outputs.len());
        for output in outputs {
            sent.push(match self.dead_letter_producer.send(record(output)).await {
                Err(error) if error.is_about_record() => Err(error),
                delivery => Ok(delivery?),
            });
        }
        // Errors are reported per delivery.
        let _ = self.dead_letter_producer.flush().await;
        let mut rejections = Vec::with_capacity(sent.len());
        for delivery in sent {
            let written = match delivery {
                Ok(delivery) => delivery.await.map(|_| ()),
                Err(error) => Err(error),
            };
            rejections.push(match written {
                Err(error) if error.is_about_record() => Some(error),
                written => written.map(|()| None)?,
            });
        }
        Ok(rejections)
    }
}

/// Writes records and returns where each was written.
pub(super) async fn write_all(
    producer: &Producer,
    outputs: impl Iterator<Item = Output>,
) -> Result<Vec<RecordMetadata>, ProduceError> {
    let mut sent = Vec::new();
    for records in chunks(outputs) {
        let mut deliveries = Deliveries::default();
        producer.send_all(&records, &mut deliveries).await?;
        sent.push(deliveries);
    }
    if !sent.is_empty() {
        // Errors are reported per delivery. A partition's first failure has the cause.
        let _ = producer.flush().await;
    }
    written(sent).await
}
