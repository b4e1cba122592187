//! Runs a coordinator for each `__transaction_state` partition that this broker leads: loads its
//! state, handles requests and appends records.

use std::collections::VecDeque;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use planted_bugs::planted;
use protocol::messages::list_transactions_response::TransactionState as Listed;
use protocol::messages::{ListTransactionsRequest, describe_transactions_response as described};
use protocol::records::{Batch, BatchBuilder, Compression};
use protocol::{ErrorCode, Str};
use quorum::MetadataImage;
use tokio::sync::{oneshot, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use transactions::coordinator::{AddPartitions, End, Write};
use transactions::transaction::Initialize;
use transactions::{
    Answer, Now, Producer, Replay, ReplayError, Settings, TRANSACTIONS_TOPIC, TopicPartition,
    TransactionVersion,
};

use super::channels::ChannelPool;
use super::client::CoordinatorClient;
use super::features::version;
use super::hold::CommitHold;
use super::markers::QueuedMarkers;
use super::queues::NodeQueues;
use super::verify::Verification;
use crate::clock::Clock;
use crate::config::{BrokerKey, Configs, keys};
use crate::image_cell::ImageCell;
use crate::internal_topics::load::{self, LoadError, Replayer, Retries};
use crate::internal_topics::log::{Committed, CoordinatorLog};
use crate::internal_topics::slots::{self, SlotState, Slots};
use crate::metrics::Metrics;

/// A request's response channel.
pub(super) type ReplySender = oneshot::Sender<Answer>;
pub(super) type Coordinator = transactions::Coordinator<ReplySender>;
pub(super) type Output = transactions::Output<ReplySender>;
pub(super) type Slot = slots::Slot<ActiveCoordinator>;

/// The coordinator of a partition that is led here.
#[derive(Debug)]
pub(super) struct ActiveCoordinator {
    pub(super) coordinator: Coordinator,
    /// The next wakeup, in monotonic time.
    wake_at: watch::Sender<u64>,
}

/// A queued request must expire before a broker's call times out, so that the broker retries it.
const MAX_QUEUE_WAIT_MS: u64 = 1_000;

/// Handling of a request whose transactional id is completing a transaction or has a pending write.
#[derive(Debug, Clone, Copy)]
pub(crate) enum WhenBusy {
    /// Wait for up to `add.partitions.to.txn.retry.backoff.max.ms`.
    Wait,
    /// Respond with CONCURRENT_TRANSACTIONS immediately.
    Reject,
}

/// The transaction coordinator; clones share it.
#[derive(Debug, Clone)]
pub(crate) struct TransactionCoordinator {
    pub(super) inner: Arc<Inner>,
}

#[derive(Debug)]
pub(super) struct Inner {
    pub(super) settings: Settings,
    /// `transaction.state.log.load.buffer.size`
    pub(super) load_bytes: usize,
    /// `request.timeout.ms`: how long a request waits for its write.
    pub(super) write_timeout: Duration,
    /// How long adding partitions waits for a busy transactional id.
    pub(super) max_add_wait_ms: u64,
    pub(super) log: Arc<dyn CoordinatorLog>,
    pub(super) clock: Arc<dyn Clock>,
    image: Arc<ImageCell>,
    pub(super) metrics: Arc<Metrics>,
    pub(super) client: Box<dyn CoordinatorClient>,
    pub(super) slots: Slots<ActiveCoordinator>,
    /// The finalized level of `transaction.version` that the coordinators know.
    level: Mutex<TransactionVersion>,
    pub(super) markers: NodeQueues<QueuedMarkers>,
    pub(super) verifications: NodeQueues<Verification>,
    pub(super) channels: Arc<ChannelPool>,
    pub(super) hold: CommitHold,
    tasks: TaskTracker,
    stop: CancellationToken,
}

impl TransactionCoordinator {
    /// Creates a coordinator for the partitions this broker leads. Idle until
    /// [`TransactionCoordinator::start`].
    pub(crate) fn new(
        node_id: i32,
        configs: &Configs,
        log: Arc<dyn CoordinatorLog>,
        clock: Arc<dyn Clock>,
        (image, metrics): (Arc<ImageCell>, Arc<Metrics>),
        client: Box<dyn CoordinatorClient>,
        (tasks, stop): (TaskTracker, CancellationToken),
    ) -> Self {
        let long = |key: BrokerKey<i64>| configs.static_value(key);
        let non_negative = |key: BrokerKey<i64>| u64::try_from(long(key)).unwrap_or(0);
        let inner = Inner {
            settings: Settings {
                max_timeout_ms: i32::try_from(long(keys::TRANSACTION_MAX_TIMEOUT_MS))
                    .unwrap_or(i32::MAX),
                id_expiration_ms: long(keys::TRANSACTIONAL_ID_EXPIRATION_MS),
                abort_interval_ms: non_negative(
                    keys::TRANSACTION_ABORT_TIMED_OUT_TRANSACTION_CLEANUP_INTERVAL_MS,
                ),
                expiration_interval_ms: non_negative(
                    keys::TRANSACTION_REMOVE_EXPIRED_TRANSACTION_CLEANUP_INTERVAL_MS,
                ),
            },
            load_bytes: usize::try_from(long(keys::TRANSACTION_STATE_LOG_LOAD_BUFFER_SIZE))
                .unwrap_or(usize::MAX),
            write_timeout: Duration::from_millis(non_negative(keys::REQUEST_TIMEOUT_MS)),
            max_add_wait_ms: non_negative(keys::ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MAX_MS)
                .min(non_negative(keys::REQUEST_TIMEOUT_MS)),
            log,
            clock,
            image,
            metrics,
            client,
            slots: Slots::new(TRANSACTIONS_TOPIC, node_id),
            level: Mutex::default(),
            markers: NodeQueues::default(),
            verifications: NodeQueues::default(),
            channels: Arc::default(),
            hold: CommitHold::default(),
            tasks,
            stop,
        };
        Self { inner: Arc::new(inner) }
    }

    /// Begins to load transactional ids. Call it within the runtime.
    pub(crate) fn start(&self) {
        let inner = &self.inner;
        inner.apply_image(&inner.image());
        inner.spawn(Arc::clone(inner).watch_metadata());
    }

    /// Starts a task that completes even if the caller is cancelled. The receiver fails during
    /// shutdown.
    pub(crate) fn finish<T: Send + 'static>(
        &self,
        task: impl Future<Output = T> + Send + 'static,
    ) -> oneshot::Receiver<T> {
        let (done, result) = oneshot::channel();
        self.inner.spawn(async move { drop(done.send(task.await)) });
        result
    }

    /// Returns whether every partition has finished its first load attempt.
    pub(crate) fn is_loaded(&self) -> bool {
        self.inner.slots.all_loaded()
    }

    /// Sends a request to a transactional id's coordinator and waits for the response.
    async fn submit(
        &self,
        transactional_id: &str,
        request: impl FnOnce(&mut Coordinator, ReplySender, Now) -> Vec<Output>,
    ) -> Result<Answer, ErrorCode> {
        let inner = &self.inner;
        let (reply_to, response) = oneshot::channel();
        let slot = inner.slot(transactional_id)?;
        inner.drive(&slot, |coordinator, now| request(coordinator, reply_to, now))?;
        response.await.map_err(|_| ErrorCode::NOT_COORDINATOR)
    }

    /// Handles InitProducerId for a transactional id.
    ///
    /// # Errors
    /// If the request is rejected.
    pub(crate) async fn init_producer_id(
        &self,
        id: &Str,
        request: Initialize,
    ) -> Result<Producer, ErrorCode> {
        match self
            .submit(id, |coordinator, reply_to, now| {
                coordinator.init_producer_id(id, request, reply_to, now)
            })
            .await?
        {
            Answer::Initialized(producer) => producer,
            _ => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
        }
    }

    /// Adds partitions to the transaction of a producer.
    ///
    /// # Errors
    /// If the request is rejected. No partition is added.
    pub(crate) async fn add_partitions(
        &self,
        id: &Str,
        producer: Producer,
        partitions: &[TopicPartition],
        version: TransactionVersion,
        when_busy: WhenBusy,
    ) -> Result<(), ErrorCode> {
        let max_wait_ms = match when_busy {
            WhenBusy::Wait => self.inner.max_add_wait_ms.min(MAX_QUEUE_WAIT_MS),
            WhenBusy::Reject => 0,
        };
        let request = AddPartitions { producer, partitions, version, max_wait_ms };
        let pending = self.submit(id, |coordinator, reply_to, now| {
            coordinator.add_partitions_or_wait(id, request, reply_to, now)
        });
        match pending.await? {
            Answer::Added(added) => added,
            _ => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
        }
    }

    /// Verifies that partitions are in the producer's transaction. Returns one code each.
    pub(crate) fn verify_partitions(
        &self,
        id: &Str,
        producer: Producer,
        partitions: &[TopicPartition],
    ) -> Vec<ErrorCode> {
        let verified = self.inner.slot(id).and_then(|slot| {
            slot.with(|active| active.coordinator.verify_partitions(id, producer, partitions))
        });
        verified.unwrap_or_else(|error| vec![error; partitions.len()])
    }

    /// Commits or aborts a transaction. Returns the producer's new id and epoch, if bumped.
    ///
    /// # Errors
    /// If the request is rejected.
    pub(crate) async fn end(&self, id: &Str, end: End) -> Result<Option<Producer>, ErrorCode> {
        let hold = &self.inner.hold;
        loop {
            let mut is_held = false;
            let mut is_rejected = false;
            // The slot's lock orders this check with a drain.
            let response = self.submit(id, |coordinator, reply_to, now| {
                is_held = end.commit && hold.is_active(now.monotonic_ms);
                planted!(CommitsNotHeld, is_held = false);
                is_rejected = end.commit && self.inner.image().is_read_only();
                planted!(CommitAcceptedWhileDemoting, is_rejected = false);
                if is_held || is_rejected {
                    Vec::new()
                } else {
                    coordinator.end(id, end, reply_to, now)
                }
            });
            match response.await {
                _ if is_rejected => return Err(ErrorCode::COORDINATOR_NOT_AVAILABLE),
                _ if is_held => hold.ended(&*self.inner.clock).await,
                Ok(Answer::Ended(ended)) => return ended,
                Ok(_) => return Err(ErrorCode::UNKNOWN_SERVER_ERROR),
                Err(error) => return Err(error),
            }
        }
    }

    pub(crate) fn describe(&self, id: &Str) -> described::TransactionState {
        let slot = self.inner.slot(id);
        let state = slot.and_then(|slot| slot.with(|active| active.coordinator.describe(id)));
        state.unwrap_or_else(|error| described::TransactionState {
            error_code: error.0,
            transactional_id: id.clone(),
            ..Default::default()
        })
    }

    /// Lists the transactional ids coordinated here that match the filters.
    ///
    /// # Errors
    /// COORDINATOR_LOAD_IN_PROGRESS if this list or the cluster-wide one may be incomplete.
    /// `kafka-transactions find-hanging` reports an unlisted producer's transactions as hanging, so
    /// a user might abort one whose commit was acknowledged.
    pub(crate) fn list(
        &self,
        filters: &ListTransactionsRequest,
        matches: impl Fn(&str) -> bool,
    ) -> Result<Vec<Listed>, ErrorCode> {
        let image = self.inner.image();
        self.inner.apply_image(&image);
        if !self.inner.slots.all_have_leaders(&image) {
            return Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
        }
        let mut listed = Vec::new();
        let now = self.inner.now();
        for slot in self.inner.slots.all() {
            match slot.with(|active| active.coordinator.list(filters, &matches, now)) {
                Ok(entries) => listed.extend(entries),
                Err(ErrorCode::NOT_COORDINATOR) => {}
                Err(error) => return Err(error),
            }
        }
        listed.sort_by(|a, b| a.transactional_id.cmp(&b.transactional_id));
        Ok(listed)
    }
}

/// Time after which a slow load is marked as failing.
const TIMEOUT: Duration = Duration::from_secs(5);

impl Replayer for Replay {
    type Error = ReplayError;

    fn batch(&mut self, batch: &Batch) -> Vec<ReplayError> {
        Replay::batch(self, batch)
    }
}

/// Delay before rechecking the commit after a disk error.
const COMMIT_RETRY_DELAY: Duration = Duration::from_secs(1);

impl Inner {
    pub(super) fn now(&self) -> Now {
        Now { monotonic_ms: self.clock.monotonic_ms(), wall_ms: self.clock.now_ms() }
    }

    pub(super) fn image(&self) -> Arc<MetadataImage> {
        self.image.load()
    }

    /// Runs a task until it ends or the broker stops.
    pub(super) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let stop = self.stop.clone();
        self.tasks.spawn(async move {
            stop.run_until_cancelled(task).await;
        });
    }

    async fn watch_metadata(self: Arc<Self>) {
        loop {
            let published = self.image.published();
            self.apply_image(&self.image());
            published.await;
        }
    }

    /// Applies the image's leadership changes.
    pub(super) fn apply_image(self: &Arc<Self>, image: &MetadataImage) {
        let Some(changes) = self.slots.apply_image(image) else { return };
        for active in changes.resigned {
            for output in active.coordinator.resign() {
                if let Output::Answer(reply_to, response) = output {
                    reply_to.send(response).ok();
                }
            }
        }
        for slot in changes.elected {
            self.spawn(Arc::clone(self).load(slot));
        }
        let mut level = self.level.lock();
        // Another thread may have followed a later image meanwhile.
        let cluster_version = version(&self.image());
        if *level != cluster_version {
            *level = cluster_version;
            for slot in self.slots.all() {
                // A loading partition picks up the level when it is ready.
                slot.with(|active| active.coordinator.finalize(cluster_version)).ok();
            }
        }
    }

    /// The slot of a transactional id.
    ///
    /// # Errors
    /// INVALID_REQUEST without an id; COORDINATOR_NOT_AVAILABLE before there is a topic;
    /// NOT_COORDINATOR.
    pub(super) fn slot(self: &Arc<Self>, transactional_id: &str) -> Result<Arc<Slot>, ErrorCode> {
        if transactional_id.is_empty() {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        let image = self.image();
        // The client that created the topic may arrive before the background task applies the
        // image.
        self.apply_image(&image);
        self.slots.for_key(&image, transactional_id)
    }

    /// Starts a coordinator from the loaded state.
    pub(super) fn serve(self: &Arc<Self>, slot: &Arc<Slot>, replay: Replay) {
        planted!(TransactionsNotLoaded, replay => Replay::default());
        let epoch = slot.leadership.epoch;
        let cluster_version = version(&self.image());
        let (mut coordinator, outputs) =
            Coordinator::new(replay, epoch, cluster_version, self.settings, self.now());
        let mut state = slot.state.lock();
        if matches!(*state, SlotState::Resigned) {
            return;
        }
        // The level may have changed during loading.
        coordinator.finalize(version(&self.image()));
        let (wake_at, woken) = watch::channel(u64::MAX);
        self.spawn(Arc::clone(self).run_timer(Arc::clone(slot), woken));
        let mut active = ActiveCoordinator { coordinator, wake_at };
        planted!(MarkersNotResumed, mut outputs => outputs.retain(|o| !matches!(o, Output::Mark(_))));
        self.execute(slot, &mut active, outputs);
        *state = SlotState::Ready(active);
    }

    /// Runs a closure on a slot's coordinator and executes its outputs.
    ///
    /// # Errors
    /// As [`slots::Slot::with`].
    pub(super) fn drive(
        self: &Arc<Self>,
        slot: &Arc<Slot>,
        f: impl FnOnce(&mut Coordinator, Now) -> Vec<Output>,
    ) -> Result<(), ErrorCode> {
        slot.with(|active| {
            let outputs = f(&mut active.coordinator, self.now());
            self.execute(slot, active, outputs);
        })
    }

    /// Executes a coordinator's outputs and any follow-ups, under the slot lock.
    fn execute(
        self: &Arc<Self>,
        slot: &Arc<Slot>,
        active: &mut ActiveCoordinator,
        outputs: Vec<Output>,
    ) {
        let coordinator = &mut active.coordinator;
        let mut outputs = VecDeque::from(outputs);
        while let Some(output) = outputs.pop_front() {
            match output {
                Output::Append(write) => {
                    let base_offset = self.append(slot, &write);
                    outputs.extend(coordinator.appended(&write, base_offset, self.now()));
                }
                // The client may have disconnected.
                Output::Answer(reply_to, response) => drop(reply_to.send(response)),
                Output::Mark(markers) => {
                    let markers = Arc::new(markers);
                    let immediate = self.send_markers(slot, &markers);
                    if !immediate.is_empty() {
                        outputs.extend(coordinator.marked(&markers, immediate, self.now()));
                    }
                }
                Output::NewProducerId(number) => {
                    self.spawn(Arc::clone(self).get_producer_id(Arc::clone(slot), number));
                }
                Output::WakeAt(at_ms) => drop(active.wake_at.send_replace(at_ms)),
            }
        }
    }

    async fn get_producer_id(self: Arc<Self>, slot: Arc<Slot>, number: u64) {
        let producer_id = self.client.producer_id().await;
        // Ignored if leadership was lost.
        self.drive(&slot, |coordinator, now| coordinator.producer_id(number, producer_id, now))
            .ok();
    }

    /// Wakes the coordinator at its latest deadline. Each wakeup sets the next.
    async fn run_timer(self: Arc<Self>, slot: Arc<Slot>, mut wake_at: watch::Receiver<u64>) {
        planted!(TransactionTimersIgnored, return);
        loop {
            let at_ms = *wake_at.borrow_and_update();
            let wait = Duration::from_millis(at_ms.saturating_sub(self.now().monotonic_ms));
            tokio::select! {
                changed = wake_at.changed() => {
                    if changed.is_err() {
                        return;
                    }
                }
                () = tokio::time::sleep(wait) => {
                    self.drive(&slot, Coordinator::wake).ok();
                }
            }
        }
    }

    /// Loads a partition, retrying indefinitely.
    pub(super) async fn load(self: Arc<Self>, slot: Arc<Slot>) {
        let mut retries = Retries::default();
        loop {
            match self.read_committed(&slot).await {
                Ok(replay) => return self.serve(&slot, replay),
                Err(error) if !retries.wait(&slot, "transactional ids", &error).await => return,
                Err(_) => {}
            }
        }
    }

    async fn read_committed(&self, slot: &Slot) -> Result<Replay, LoadError> {
        let partition = slot.leadership.partition;
        let on_timeout = async {
            slot.fail();
            tracing::warn!(
                partition,
                "too few replicas are in sync to commit the previous leader's records; its \
                 transactional ids are unavailable until then"
            );
            Ok(())
        };
        load::wait_until_committed(&*self.log, slot.leadership, TIMEOUT, on_timeout).await?;
        let (replay, skipped) =
            load::read(&self.log, slot.leadership, self.load_bytes, Replay::default()).await?;
        if skipped > 0 {
            self.metrics.skipped_transaction_records.inc_by(skipped);
            tracing::warn!(partition, skipped, "records of transactional ids could not be read");
        }
        Ok(replay)
    }

    /// Appends a batch and returns its base offset. The coordinator is notified on commit, and
    /// earlier on a timeout.
    ///
    /// # Errors
    /// If the append fails. Nothing was written.
    pub(super) fn append(
        self: &Arc<Self>,
        slot: &Arc<Slot>,
        write: &Write,
    ) -> Result<i64, ErrorCode> {
        let now_ms = self.clock.now_ms();
        let mut batch = BatchBuilder::new(Compression::None);
        for (key, value) in &write.records {
            batch
                .append(now_ms, Some(key), value.as_deref(), &[])
                .map_err(|_| ErrorCode::INVALID_REQUEST)?;
        }
        let batch = batch.build().map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
        let appended =
            self.log.append(slot.leadership, batch, None, now_ms).inspect_err(|error| {
                let partition = slot.leadership.partition;
                tracing::debug!(
                    partition,
                    error = error.name(),
                    "failed to write transaction state"
                );
            })?;
        let end_offset = appended.base_offset + write.records.len() as i64;
        let inner = Arc::clone(self);
        let slot = Arc::clone(slot);
        let write = write.id;
        // Spawn a task, so that appended records are applied even if the client disconnects.
        self.spawn(async move {
            let mut committed = appended.committed;
            planted!(OutcomeFinalBeforeCommit, committed = Box::pin(async { Ok(()) }));
            let waited = tokio::time::timeout(inner.write_timeout, &mut committed).await.ok();
            if waited != Some(Ok(())) {
                let error = waited.and_then(Result::err).unwrap_or(ErrorCode::REQUEST_TIMED_OUT);
                inner.drive(&slot, |coordinator, _| coordinator.timed_out(write, error)).ok();
                if !inner.wait_for_late_commit(&slot, waited.is_none().then_some(committed)).await {
                    return;
                }
            }
            inner.drive(&slot, |coordinator, now| coordinator.committed(end_offset, now)).ok();
        });
        Ok(appended.base_offset)
    }

    /// Retries until the whole log is committed. Returns `false` if leadership is lost.
    async fn wait_for_late_commit(&self, slot: &Slot, first: Option<Committed>) -> bool {
        if let Some(committed) = first
            && committed.await.is_ok()
        {
            return true;
        }
        loop {
            tokio::time::sleep(COMMIT_RETRY_DELAY).await;
            if slot.is_resigned() {
                return false;
            }
            if let Ok(committed) = self.log.wait_until_committed(slot.leadership)
                && committed.await.is_ok()
            {
                return true;
            }
        }
    }
}

#[cfg(test)]
mod tests;
