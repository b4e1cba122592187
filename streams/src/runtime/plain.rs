//! Sends results without transactions.
//!
//! Nothing may be acknowledged behind a record that was not: who reads a repartition topic takes a gap for records it
//! has seen. So deliveries do not time out, the producer writes nothing behind a failure, and the first failure ends the
//! session, with the producer. Only a record that its topic will never take (it is too large, or lacks a key) is left
//! out, unless the error handler says to stop.

use super::deliveries::{Pending, Wait};
use super::error::SessionError;
use super::guarantee::{record, refused};
use super::results::Results;
use crate::topology::ErrorHandler;
use crate::{Failure, Input, Output};
use client::{Client, Deliveries, Lease, ProduceError, Producer, ProducerConfig, RecordMetadata};
use protocol::Str;

#[derive(Debug)]
pub(super) struct Plain {
    lease: Lease,
    producer: Producer,
    /// Goes on behind a letter that is refused, which is written in another form.
    letters: Producer,
    stops: bool,
    /// Each with its topic.
    pending: Pending<Str>,
}

impl Plain {
    /// `handler` is that for results which their topic refuses.
    pub(super) fn new(
        client: &Client,
        config: ProducerConfig,
        lease: Lease,
        handler: ErrorHandler,
    ) -> Plain {
        let stops = handler == ErrorHandler::Stop;
        let letters = Producer::leased(client, config.clone(), lease.clone());
        let producer = match stops {
            true => Producer::leased_until_failure(client, config, lease.clone()),
            false => letters.clone(),
        };
        Plain { lease, producer, letters, stops, pending: Pending::new() }
    }

    pub(super) fn has_ended(&self) -> bool {
        self.lease.has_ended()
    }

    pub(super) async fn send(
        &mut self,
        results: &mut Results,
        left_out: &mut Vec<Failure>,
    ) -> Result<(), SessionError> {
        let (mut runs, mut next) = (Vec::new(), 0);
        while let Some(rest) = results.records.get(next..).filter(|rest| !rest.is_empty()) {
            let (first, mut taken) = (next, Deliveries::default());
            let sent = self.producer.send_all(rest, &mut taken).await;
            next += taken.len();
            runs.push((first, taken));
            if let Err(error) = sent
                && let Some((record, of)) = results.records.get(next).zip(results.causes.of(next))
            {
                left_out.push(self.leave_out(&record.topic, of, error)?);
                next += 1;
            }
        }
        self.pending.push(results, runs, |record| record.topic);
        self.check(Wait::ForRoom, left_out).await
    }

    pub(super) async fn flush(&mut self, left_out: &mut Vec<Failure>) -> Result<(), SessionError> {
        // Each delivery says what became of it.
        let _ = self.producer.flush().await;
        self.check(Wait::ForAll, left_out).await
    }

    async fn check(&mut self, wait: Wait, left_out: &mut Vec<Failure>) -> Result<(), SessionError> {
        for (error, topic, of) in self.pending.take_failed(wait).await {
            left_out.push(self.leave_out(&topic, &of, error)?);
        }
        Ok(())
    }

    /// Fails unless the worker may go on without the record.
    fn leave_out(
        &self,
        topic: &Str,
        of: &Input,
        error: ProduceError,
    ) -> Result<Failure, SessionError> {
        if !error.is_about_record() {
            return Err(error.into());
        }
        let failure = refused(topic, of, &error);
        if self.stops { Err(SessionError::Record(Box::new(failure))) } else { Ok(failure) }
    }

    /// Writes records and waits for them. Gives for each why its topic refuses it, if it does.
    pub(super) async fn write(
        &mut self,
        outputs: Vec<Output>,
    ) -> Result<Vec<Option<ProduceError>>, ProduceError> {
        let mut sent = Vec::with_capacity(outputs.len());
        for output in outputs {
            sent.push(match self.letters.send(record(output)).await {
                Err(error) if error.is_about_record() => Err(error),
                delivery => Ok(delivery?),
            });
        }
        // Each delivery says what became of it.
        let _ = self.letters.flush().await;
        let mut refusals = Vec::with_capacity(sent.len());
        for delivery in sent {
            let written = match delivery {
                Ok(delivery) => delivery.await.map(|_| ()),
                Err(error) => Err(error),
            };
            refusals.push(match written {
                Err(error) if error.is_about_record() => Some(error),
                written => written.map(|()| None)?,
            });
        }
        Ok(refusals)
    }
}

/// Writes records and returns where each was written.
pub(super) async fn write_all(
    producer: &Producer,
    outputs: Vec<Output>,
) -> Result<Vec<RecordMetadata>, ProduceError> {
    let records: Vec<_> = outputs.into_iter().map(record).collect();
    let mut deliveries = Deliveries::default();
    producer.send_all(&records, &mut deliveries).await?;
    if !deliveries.is_empty() {
        // The deliveries say what failed, and the first one of a partition says why.
        let _ = producer.flush().await;
    }
    deliveries.written().await
}
