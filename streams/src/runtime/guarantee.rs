//! Chooses a worker's processing guarantee, and the producers and commit interval for it.
//!
//! State needs transactions. Without them, records from an unfinished commit or a zombie worker can
//! supersede valid ones during compaction. The worker therefore enables them before opening its
//! first task, unless the group or the brokers prevent it. Under an explicit `at_least_once`, they
//! cover only the changelogs.
//!
//! A worker of release 0.1 in the group prevents this, because it reads aborted changelog records
//! as state.

use std::time::Duration;

use client::{
    ClientError, Compression, ProduceError, ProducerConfig, ProducerRecord, TransactionCause,
    TransactionConfig, TransactionError,
};
use protocol::{ErrorCode, Str};

use super::error::SessionError;
use super::non_transactional::NonTransactional;
use super::plan::Plan;
use super::producer_init::InitError;
use super::sender::{Sender, Writer};
use super::thread::{Session, StreamThread};
use super::transactions::Transactions;
use crate::platform::{Instant, Lease, Producer};
use crate::store::buffer_bytes;
use crate::topology::{Guarantee, TRANSACTIONAL_COMMIT_INTERVAL_MS};
use crate::{Failure, Input, Output};

/// Transactions may become available without a rebalance.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// Member name suffix that distinguishes a worker from those of release 0.1.
pub(super) const NAME_SUFFIX: &str = "-2";
const LINGER_MS: u32 = 5;
const BATCH_BYTES: usize = 128 * 1024;
/// Maximum uncompressed record size. The topic's `max.message.bytes` limits the compressed size.
const MAX_RECORD_BYTES: usize = 16 * 1024 * 1024;
/// Transaction timeout beyond the commit interval. A crashed worker blocks readers for this long.
const TRANSACTION_GRACE: Duration = Duration::from_secs(10);
/// Brokers limit the timeout of a transaction (`transaction.max.timeout.ms`).
const MAX_TRANSACTION_INTERVAL: Duration = Duration::from_secs(60);
/// Commits send watermarks and reveal idle writers, so readers wait for them.
const MAX_WATERMARK_INTERVAL: Duration = Duration::from_secs(1);
/// Default of `transaction.max.timeout.ms`.
const MAX_TRANSACTION_TIMEOUT: Duration = Duration::from_secs(900);

/// Names from release 0.1 end with an eight-digit checksum.
fn is_legacy_member(name: &str) -> bool {
    name.rsplit_once('-').is_some_and(|(_, last)| last.len() == 8)
}

impl StreamThread {
    /// Called on each assignment, before opening tasks. Does not block if an earlier attempt
    /// failed.
    pub(super) fn choose_guarantee(&self, session: &mut Session) -> Result<(), SessionError> {
        if self.context.topology.guarantee() != Some(Guarantee::ExactlyOnceV2)
            && !self.context.topology.stores().is_empty()
            && session.sender.state_guarantee() == Guarantee::ExactlyOnceV2
        {
            return self.warn_of_legacy_member();
        }
        if let Some(name) = self.try_transactions(session)? {
            self.warn_no_transactions(&format!(
                "`{name}` is of release 0.1, which reads aborted records as state"
            ));
        }
        if self.cross_session.lock().transactions_unavailable {
            return Ok(());
        }
        let outcome = self.context.wait(session.producer_init.finish())?;
        self.finish_producer_init(session, outcome)
    }

    /// Called between rounds of processing.
    pub(super) fn check_guarantee(&self, session: &mut Session) -> Result<(), SessionError> {
        if session.producer_init.is_running() {
            let outcome = session.producer_init.outcome();
            let ended = self.finish_producer_init(session, outcome);
            return session.ignore_if_partitions_lost(ended);
        }
        if session.guarantee_checked.elapsed() >= CHECK_INTERVAL && session.consumer.is_member() {
            match self.try_transactions(session) {
                Ok(_) => {}
                Err(SessionError::Client(error)) => {
                    tracing::debug!(%error, "the group is described at the next check");
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Tries to enable transactions if the state needs them. Returns any 0.1 worker that prevents
    /// it.
    fn try_transactions(&self, session: &mut Session) -> Result<Option<String>, SessionError> {
        session.guarantee_checked = Instant::now();
        if session.sender.state_guarantee() == Guarantee::ExactlyOnceV2
            || self.context.topology.stores().is_empty()
        {
            return Ok(None);
        }
        let legacy_name = self.context.wait(self.find_legacy_member())??;
        if legacy_name.is_some() {
            session.producer_init.cancel();
        } else if !session.producer_init.is_running() {
            let config = producer_config(&session.plan);
            session.producer_init.start(
                self.context.client.clone(),
                config,
                self.transaction_config(),
            );
        }
        Ok(legacy_name)
    }

    fn finish_producer_init(
        &self,
        session: &mut Session,
        outcome: Option<Result<Transactions, InitError>>,
    ) -> Result<(), SessionError> {
        match outcome {
            Some(Ok(transactions)) if self.context.topology.guarantee().is_some() => {
                session.sender.set_state_transactions(transactions);
            }
            Some(Ok(transactions)) => {
                self.commit_before_change(session, "the app has state")?;
                self.context.shared_status.set_guarantee(Guarantee::ExactlyOnceV2);
                session.sender =
                    self.sender_with(&session.plan, Writer::Transactional(transactions));
            }
            Some(Err(error)) => {
                self.cross_session.lock().transactions_unavailable = true;
                self.warn_no_transactions(&error.to_string());
            }
            None => {}
        }
        Ok(())
    }

    /// Enables transactions for a task that requires them.
    pub(super) fn change_to_transactions(
        &self,
        session: &mut Session,
        reason: &str,
    ) -> Result<(), SessionError> {
        session.producer_init.cancel();
        self.context.shared_status.set_guarantee(Guarantee::ExactlyOnceV2);
        self.commit_before_change(session, reason)?;
        session.sender = self.new_sender(&session.plan, session.consumer.lease())?;
        Ok(())
    }

    /// Commits pending work and leaves the tasks running.
    fn commit_before_change(
        &self,
        session: &mut Session,
        reason: &str,
    ) -> Result<(), SessionError> {
        let app = &self.context.application_id;
        let guarantee = Guarantee::ExactlyOnceV2;
        tracing::info!(%app, %guarantee, reason, "the worker changes to transactions");
        self.context.wait(session.sender.flush())??;
        self.handle_rejected(session)?;
        self.commit(session)
    }

    fn warn_no_transactions(&self, reason: &str) {
        tracing::warn!(app = %self.context.application_id, reason, "the worker runs without transactions for now: state can become wrong if a changelog is \
         compacted after a crash");
    }

    async fn legacy_members(&self) -> Result<Vec<String>, ClientError> {
        let group = self.context.admin.describe_group(&self.context.application_id).await?;
        let names = group.members.iter().filter_map(|member| member.instance_id.as_deref());
        Ok(names.filter(|name| is_legacy_member(name)).map(str::to_owned).collect())
    }

    pub(super) async fn find_legacy_member(&self) -> Result<Option<String>, ClientError> {
        Ok(self.legacy_members().await?.pop())
    }

    /// The name under which the last worker in this state directory may still be in a classic
    /// group.
    pub(super) fn previous_name(&self) -> Result<String, SessionError> {
        let names = self.context.wait(self.legacy_members())?.unwrap_or_default();
        let legacy_name = self.instance_id.strip_suffix(NAME_SUFFIX);
        let found = names.into_iter().find(|name| Some(name.as_str()) == legacy_name);
        Ok(found.unwrap_or_else(|| self.instance_id.clone()))
    }

    /// Warns if a 0.1 worker has joined while this one uses transactions.
    pub(super) fn warn_of_legacy_member(&self) -> Result<(), SessionError> {
        let Ok(name) = self.context.wait(self.find_legacy_member())? else { return Ok(()) };
        let warning = name.map(|name| {
            format!(
                "`{name}` is of release 0.1, and may read aborted changelog records as state: stop it, delete its state \
                 directory and upgrade it"
            )
        });
        if let Some(warning) = &warning {
            tracing::error!(app = %self.context.application_id, "{warning}");
        }
        self.context.shared_status.set_group_warning(warning);
        Ok(())
    }

    pub(super) fn commit_interval(&self, guarantee: Guarantee) -> Duration {
        match guarantee {
            Guarantee::AtLeastOnce if self.context.topology.has_watermarks() => {
                self.commit_interval.min(MAX_WATERMARK_INTERVAL)
            }
            Guarantee::AtLeastOnce => self.commit_interval,
            // The interval was configured without transactions, when commits do not delay readers.
            Guarantee::ExactlyOnceV2 if self.context.topology.initial_guarantee() != guarantee => {
                self.commit_interval.min(Duration::from_millis(TRANSACTIONAL_COMMIT_INTERVAL_MS))
            }
            Guarantee::ExactlyOnceV2 => self.commit_interval.min(MAX_TRANSACTION_INTERVAL),
        }
    }

    fn transaction_timeout(&self) -> Duration {
        let first = self.commit_interval(Guarantee::ExactlyOnceV2) + TRANSACTION_GRACE;
        let factor = 2_u32.saturating_pow(self.cross_session.lock().timeout_doublings);
        first.saturating_mul(factor).min(MAX_TRANSACTION_TIMEOUT)
    }

    /// Raises the transaction timeout after a failed session.
    pub(super) fn raise_timeout(&self, sender: &Sender) {
        let timeout = self.transaction_timeout();
        if self.context.topology.may_raise_transaction_timeout()
            && timeout < MAX_TRANSACTION_TIMEOUT
            && sender.state_transactions().is_some_and(|open| open.is_open_longer_than(timeout))
        {
            self.cross_session.lock().timeout_doublings += 1;
            tracing::warn!(app = %self.context.application_id, ?timeout,
                "a transaction took longer than its timeout, which is doubled");
        }
    }

    /// Reverts the last doubling if the brokers reject it.
    fn lower_timeout(&self, error: &TransactionError) {
        if let TransactionError::Fatal(TransactionCause::Client(error)) = error
            && error.code() == Some(ErrorCode::INVALID_TRANSACTION_TIMEOUT)
        {
            let mut cross_session = self.cross_session.lock();
            cross_session.timeout_doublings = cross_session.timeout_doublings.saturating_sub(1);
        }
    }

    pub(super) fn transaction_config(&self) -> TransactionConfig {
        let mut config = TransactionConfig::new(self.name());
        config.transaction_timeout_ms =
            self.transaction_timeout().as_millis().try_into().unwrap_or(u32::MAX);
        config
    }

    /// Creates a sender for the current guarantee, ending any transaction that this worker left
    /// open.
    pub(super) fn new_sender(&self, plan: &Plan, lease: Lease) -> Result<Sender, SessionError> {
        let client = &self.context.client;
        let writer = match self.context.shared_status.guarantee() {
            Guarantee::AtLeastOnce => {
                let handler = self.context.topology.error_handlers().production;
                Writer::NonTransactional(NonTransactional::new(
                    client,
                    producer_config(plan),
                    lease,
                    handler,
                ))
            }
            Guarantee::ExactlyOnceV2 => {
                let init =
                    Transactions::init(client, producer_config(plan), self.transaction_config());
                let transactions = self.context.wait(init)?;
                Writer::Transactional(transactions.inspect_err(|error| self.lower_timeout(error))?)
            }
        };
        Ok(self.sender_with(plan, writer))
    }

    pub(super) fn sender_with(&self, plan: &Plan, writer: Writer) -> Sender {
        // No lease is needed, because changelog readers ignore stale writes.
        Sender::new(writer, Producer::until_failure(&self.context.client, producer_config(plan)))
    }
}

fn producer_config(plan: &Plan) -> ProducerConfig {
    let defaults = ProducerConfig::default();
    ProducerConfig {
        linger_ms: LINGER_MS,
        batch_size_bytes: BATCH_BYTES.min(plan.max_batch_bytes),
        compression: Compression::Lz4,
        delivery_timeout_ms: u32::MAX,
        max_request_bytes: MAX_RECORD_BYTES,
        // The producer rejects a record that exceeds its buffer.
        buffer_bytes: buffer_bytes(defaults.buffer_bytes).max(MAX_RECORD_BYTES),
        ..defaults
    }
}

#[inline]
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

/// Builds the failure for an input whose result `topic` rejected.
pub(super) fn rejected(topic: &Str, input: &Input, error: &ProduceError) -> Failure {
    let message = format!("the topic `{topic}` rejected its result: {error}");
    Failure { step: topic.clone(), message, input: input.clone() }
}
