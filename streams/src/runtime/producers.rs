//! The producers and the commit interval for the guarantee in use.

use super::error::SessionError;
use super::plain::Plain;
use super::plan::Plan;
use super::sender::{Sender, Writer};
use super::thread::StreamThread;
use super::transactions::Transactions;
use crate::topology::{Guarantee, TRANSACTIONAL_COMMIT_INTERVAL_MS};
use crate::{Failure, Input, Output};
use client::{
    Compression, Lease, ProduceError, Producer, ProducerConfig, ProducerRecord, TransactionCause,
    TransactionConfig, TransactionError,
};
use protocol::{ErrorCode, Str};
use std::time::Duration;

const LINGER_MS: u32 = 5;
const BATCH_BYTES: usize = 128 * 1024;
/// Longest record before compression. What the broker takes after it, the topic decides (`max.message.bytes`).
const MAX_RECORD_BYTES: usize = 16 * 1024 * 1024;
/// How much longer than the commit interval a transaction may take. Readers wait so long for one that a lost worker has left open.
const TRANSACTION_GRACE: Duration = Duration::from_secs(10);
/// Brokers limit the timeout of a transaction (`transaction.max.timeout.ms`).
const MAX_TRANSACTION_INTERVAL: Duration = Duration::from_secs(60);
/// The default of that limit.
const MAX_TRANSACTION_TIMEOUT: Duration = Duration::from_secs(900);

impl StreamThread {
    pub(super) fn commit_interval(&self, guarantee: Guarantee) -> Duration {
        match guarantee {
            Guarantee::AtLeastOnce => self.commit_interval,
            // The interval was chosen for a worker whose readers do not wait for its commits.
            Guarantee::ExactlyOnceV2 if self.workshop.topology.initial_guarantee() != guarantee => {
                self.commit_interval.min(Duration::from_millis(TRANSACTIONAL_COMMIT_INTERVAL_MS))
            }
            Guarantee::ExactlyOnceV2 => self.commit_interval.min(MAX_TRANSACTION_INTERVAL),
        }
    }

    fn transaction_timeout(&self) -> Duration {
        let first = self.commit_interval(Guarantee::ExactlyOnceV2) + TRANSACTION_GRACE;
        let factor = 2_u32.saturating_pow(self.carried.lock().timeout_doublings);
        first.saturating_mul(factor).min(MAX_TRANSACTION_TIMEOUT)
    }

    /// Called when a session has failed. An app that has not asked for transactions may have steps that take longer than their timeout.
    pub(super) fn raise_timeout(&self, sender: &Sender) {
        let timeout = self.transaction_timeout();
        if self.workshop.topology.guarantee().is_none()
            && timeout < MAX_TRANSACTION_TIMEOUT
            && sender.transactions().is_some_and(|open| open.is_open_longer_than(timeout))
        {
            self.carried.lock().timeout_doublings += 1;
            tracing::warn!(app = %self.workshop.application_id, ?timeout,
                "a transaction took longer than its timeout, which is doubled");
        }
    }

    /// Takes the last doubling back if the brokers do not allow it.
    fn lower_timeout(&self, error: &TransactionError) {
        if let TransactionError::Fatal(TransactionCause::Client(error)) = error
            && error.code() == Some(ErrorCode::INVALID_TRANSACTION_TIMEOUT)
        {
            let mut carried = self.carried.lock();
            carried.timeout_doublings = carried.timeout_doublings.saturating_sub(1);
        }
    }

    pub(super) fn transaction_config(&self) -> TransactionConfig {
        let mut identity = TransactionConfig::new(self.name());
        identity.transaction_timeout_ms =
            self.transaction_timeout().as_millis().try_into().unwrap_or(u32::MAX);
        identity
    }

    /// A sender for the guarantee in use. With transactions, it ends the one that this worker may have left open.
    pub(super) fn new_sender(&self, plan: &Plan, lease: Lease) -> Result<Sender, SessionError> {
        let client = &self.workshop.client;
        let writer = match self.workshop.board.guarantee() {
            Guarantee::AtLeastOnce => {
                let handler = self.workshop.topology.error_handlers().production;
                Writer::Plain(Plain::new(client, config(plan), lease, handler))
            }
            Guarantee::ExactlyOnceV2 => {
                let init = Transactions::init(client, config(plan), self.transaction_config());
                let made = self.workshop.wait(init)?;
                Writer::Transactional(made.inspect_err(|error| self.lower_timeout(error))?)
            }
        };
        Ok(self.sender_with(plan, writer))
    }

    pub(super) fn sender_with(&self, plan: &Plan, writer: Writer) -> Sender {
        // It needs no lease: readers of changelogs recognise what comes too late.
        Sender::new(writer, Producer::until_failure(&self.workshop.client, config(plan)))
    }
}

pub(super) fn config(plan: &Plan) -> ProducerConfig {
    ProducerConfig {
        linger_ms: LINGER_MS,
        batch_size_bytes: BATCH_BYTES.min(plan.max_batch_bytes),
        compression: Compression::Lz4,
        delivery_timeout_ms: u32::MAX,
        max_request_bytes: MAX_RECORD_BYTES,
        ..ProducerConfig::default()
    }
}

pub(super) fn record(output: Output) -> ProducerRecord {
    ProducerRecord {
        topic: output.topic,
        partition: output.partition,
        key: output.key,
        value: output.value,
        headers: output.headers,
        timestamp_ms: (output.timestamp_ms >= 0).then_some(output.timestamp_ms),
    }
}

/// The failure of an input whose result `topic` refuses.
pub(super) fn refused(topic: &Str, of: &Input, error: &ProduceError) -> Failure {
    let message = format!("the topic `{topic}` does not take its result: {error}");
    Failure { step: topic.clone(), message, input: of.clone() }
}
