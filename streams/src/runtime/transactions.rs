//! Sends results, dead letters, changelog records and offsets in transactions.
//!
//! A transaction begins with its first record. Any failure ends the session, except a record
//! rejected by its topic. That is noted in [`Rejections`], and the transaction is retried without it.

use super::deliveries::{Failed, Pending, Wait, written};
use super::error::SessionError;
use super::guarantee::rejected;
use super::rejections::{Fingerprint, Rejections, SentRecord, fingerprint};
use super::results::{Results, chunks};
use crate::platform::{Client, Deliveries, GroupMetadata, Instant, TransactionalProducer};
use crate::{Failure, Input, Output};
use client::{
    ProduceError, ProducerConfig, ProducerRecord, RecordMetadata, TopicPartition, TransactionCause,
    TransactionConfig, TransactionError,
};
use std::time::Duration;

#[derive(Debug)]
pub(super) struct Transactions {
    producer: TransactionalProducer,
    /// When the open transaction began.
    started_at: Option<Instant>,
    /// Dead letters have no fingerprint.
    pub pending: Pending<Option<Fingerprint>>,
    pub rejections: Rejections,
}

/// Retries a call until its outcome is known.
async fn retry_until_resolved(
    call: impl AsyncFn() -> Result<(), TransactionError>,
) -> Result<(), TransactionError> {
    loop {
        match call().await {
            Err(error) if error.is_retriable() => tracing::warn!(%error, "retrying"),
            outcome => return outcome,
        }
    }
}

/// Returns the record rejection that failed the transaction, if any.
fn rejection(error: &TransactionError) -> Option<ProduceError> {
    let TransactionError::Abortable(TransactionCause::Produce(error)) = error else { return None };
    error.is_about_record().then(|| (**error).clone())
}

impl Transactions {
    pub(super) async fn init(
        client: &Client,
        config: ProducerConfig,
        transaction_config: TransactionConfig,
    ) -> Result<Transactions, TransactionError> {
        let producer = TransactionalProducer::new(client, config, transaction_config);
        producer.init_transactions().await?;
        let pending = Pending::new();
        let rejections = Rejections::default();
        Ok(Transactions { producer, started_at: None, pending, rejections })
    }

    pub(super) fn is_open(&self) -> bool {
        self.started_at.is_some()
    }

    pub(super) fn is_open_longer_than(&self, limit: Duration) -> bool {
        self.started_at.is_some_and(|started_at| started_at.elapsed() > limit)
    }

    async fn begin(&mut self) -> Result<(), TransactionError> {
        if !self.is_open() {
            retry_until_resolved(async || self.producer.begin_transaction().await).await?;
            self.started_at = Some(Instant::now());
        }
        Ok(())
    }

    pub(super) async fn send(
        &mut self,
        results: &mut Results,
        skipped: &mut Vec<Failure>,
    ) -> Result<(), SessionError> {
        if !self.rejections.is_empty() {
            let is_batch = results.causes.is_batch();
            results.retain(|record, input| {
                let error =
                    self.rejections.for_result(&SentRecord::new(Some(fingerprint(record)), input));
                if let Some(error) = error {
                    let mut failure = rejected(&record.topic, input, error);
                    // No single record has caused this result, so its dead letter has the result.
                    if is_batch && input.offset < 0 {
                        failure.input.key.clone_from(&record.key);
                        failure.input.value.clone_from(&record.value);
                    }
                    skipped.push(failure);
                }
                error.is_none()
            });
        }
        self.take(results, |record| Some(fingerprint(record))).await?;
        self.check(Wait::ForCapacity).await
    }

    /// A rejected dead letter fails the transaction instead of being returned.
    pub(super) async fn send_dead_letters(
        &mut self,
        letters: Vec<(Output, &Input)>,
    ) -> Result<Vec<Option<ProduceError>>, SessionError> {
        let mut results = Results::default();
        for (letter, input) in letters {
            results.add(&mut vec![letter], input.clone());
        }
        self.take(&mut results, |_| None).await?;
        Ok(Vec::new())
    }

    async fn take(
        &mut self,
        results: &mut Results,
        keep: impl Fn(&ProducerRecord) -> Option<Fingerprint>,
    ) -> Result<(), SessionError> {
        if results.records.is_empty() {
            *results = Results::default();
            return Ok(());
        }
        self.begin().await?;
        let mut accepted = Deliveries::default();
        let sent = self.producer.send_all(&results.records, &mut accepted).await;
        let failed = sent.as_ref().err().and_then(rejection).and_then(|error| {
            let record = results.records.get(accepted.len())?;
            let input = results.causes.of(accepted.len())?;
            Some((error, keep(record), input.into_owned()))
        });
        self.pending.push(results, vec![(0, accepted)], |record| keep(&record));
        let Some(failed) = failed else { return Ok(sent?) };
        // Flush first, since the rejection may belong to an earlier record.
        self.flush().await?;
        self.record(vec![failed])
    }

    fn record(&mut self, rejected: Vec<Failed<Option<Fingerprint>>>) -> Result<(), SessionError> {
        let sent = |(error, result, input)| (error, SentRecord::new(result, &input));
        self.rejections.record(rejected.into_iter().map(sent).collect());
        Err(SessionError::RejectedInTransaction)
    }

    pub(super) async fn flush(&mut self) -> Result<(), SessionError> {
        // Errors are reported per delivery.
        let _ = self.producer.flush().await;
        self.check(Wait::ForAll).await
    }

    async fn check(&mut self, wait: Wait) -> Result<(), SessionError> {
        let mut rejected = self.pending.take_failed(wait).await;
        let Some(first) = rejected.first() else { return Ok(()) };
        let cause = TransactionError::Abortable(first.0.clone().into());
        let _ = self.producer.flush().await;
        rejected.extend(self.pending.take_failed(Wait::ForAll).await);
        rejected.retain(|(error, ..)| error.is_about_record());
        if rejected.is_empty() { Err(cause.into()) } else { self.record(rejected) }
    }

    pub(super) async fn write_changelogs(
        &mut self,
        outputs: impl Iterator<Item = Output>,
    ) -> Result<Vec<RecordMetadata>, SessionError> {
        let to_session_error =
            |error| rejection(&error).map_or(error.into(), SessionError::ChangelogRejected);
        let mut sent = Vec::new();
        for records in chunks(outputs) {
            self.begin().await?;
            let mut deliveries = Deliveries::default();
            self.producer.send_all(&records, &mut deliveries).await.map_err(to_session_error)?;
            sent.push(deliveries);
        }
        self.producer.flush().await.map_err(to_session_error)?;
        written(sent).await.map_err(SessionError::of_changelog)
    }

    pub(super) async fn send_offsets(
        &mut self,
        offsets: &[(TopicPartition, i64)],
        group: &GroupMetadata,
    ) -> Result<(), TransactionError> {
        self.begin().await?;
        self.producer.send_offsets_to_transaction(offsets, group).await
    }

    pub(super) async fn commit(&mut self) -> Result<(), TransactionError> {
        retry_until_resolved(async || self.producer.commit_transaction().await).await?;
        self.started_at = None;
        Ok(())
    }

    pub(super) async fn abort(&mut self) -> Result<(), TransactionError> {
        if self.started_at.take().is_some() {
            self.pending = Pending::new();
            self.rejections.on_abort();
            retry_until_resolved(async || self.producer.abort_transaction().await).await?;
        }
        Ok(())
    }
}
