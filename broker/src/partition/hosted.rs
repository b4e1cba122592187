use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use parking_lot::{Mutex, RwLock};
use planted_bugs::planted;
use protocol::records::{Batch, TimestampType, TransactionMarker};
use protocol::{ErrorCode, Str, Uuid};
use quorum::image::PartitionImage;
use replica::{Changed, Replica, Rules, ServeError};
use storage::log::{AppendError, Appended};
use storage::producers::{SequenceCheck, Verification};
use storage::{DiskError, Log};
use tokio::sync::Notify;

use super::archived::ArchiveState;
use super::commit::Deferred;
use super::directories::Directory;
use super::flush::Unflushed;
use super::marker_senders::MarkerSenders;
use super::moves::Move;
use super::offset_lookups::OffsetLookups;
use super::registry::assignment;
use super::removed::RemovalScrubs;
use super::sample::Measurements;
use super::settings::TopicSettings;
use super::transactions::sequence_produce_error;
use super::waiters::{CommitWait, FetchWait, PartitionEvent, Subscription, Waiters, Wakeups};
use super::{is_internal, validate};
use crate::platform::observe;
use crate::throttle::{Limits, Marks};
use crate::traffic::PartitionTraffic;

/// A partition replica on this broker.
///
/// One lock covers replica and waiters: an append decides, writes and registers its wait under it.
/// Syncs and cold reads run without it.
#[derive(Debug)]
pub(crate) struct Partition {
    pub(crate) topic: Str,
    pub(crate) topic_id: Uuid,
    pub(crate) index: i32,
    settings: RwLock<Arc<TopicSettings>>,
    /// Whether `import.source` is set. It changes under the lock of `inner`, and before `settings`.
    is_read_only: AtomicBool,
    pub(super) inner: Mutex<Inner>,
    pub(crate) traffic: PartitionTraffic,
    pub(crate) offset_lookups: OffsetLookups,
    /// Locked under the lock of `inner`.
    pub(super) marker_senders: Mutex<MarkerSenders>,
    /// The log directory that has its log. It changes under the lock of `inner`.
    pub(super) directory: RwLock<Arc<Directory>>,
    /// Replication throttles. `is_throttled` is a lock-free check for whether any is set.
    throttle_marks: RwLock<Marks>,
    is_throttled: AtomicBool,
    /// A flush is queued that will include what is appended now.
    pub(super) flush_queued: AtomicBool,
    /// Set when a follower can join the ISR.
    pub(super) isr_expansion_needed: AtomicBool,
    /// Set when a disk read fails, since another replica may be able to serve it.
    pub(super) read_failed: AtomicBool,
    /// Whether every other copy is known to lack some damaged records.
    pub(super) is_unrepairable: AtomicBool,
    /// See [`Partition::suspect`].
    pub(super) suspect_offset: Mutex<Option<i64>>,
    pub(super) removal_scrubs: Mutex<RemovalScrubs>,
    /// Notified when a follower's log start offset changes.
    pub(super) log_start_changed: Notify,
}

#[derive(Debug)]
pub(super) struct Inner {
    #[cfg(all(feature = "simulation", not(test)))]
    key: (Uuid, i32),
    pub(super) replica: Replica,
    pub(super) waiters: Waiters,
    /// Whether there were appends since the last cleanup. Idle partitions release memory.
    pub(super) touched: bool,
    pub(super) unflushed: Unflushed,
    pub(super) deferred: Deferred,
    pub(super) measurements: Measurements,
    /// Whether a flush has begun that will notify the waiters. It may be cleared early.
    pub(super) is_flushing: bool,
    /// The log is being copied to another directory.
    pub(super) active_move: Option<Arc<Move>>,
    pub(super) archive: ArchiveState,
    /// Whether the current disk error has been logged.
    reported: bool,
}

/// The request context of a produced batch.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Produce {
    /// Version of the request.
    pub(crate) version: i16,
    /// Whether the request has a transactional id.
    pub(crate) is_transactional: bool,
    /// Proof that the partition was added to the batch's transaction.
    pub(crate) verification: Option<Verification>,
    /// The error of the producer's first batch, which this batch must not overtake.
    pub(crate) first_batch_error: Option<ErrorCode>,
}

/// A batch that was appended or recognized as a duplicate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Accepted {
    pub(crate) base_offset: i64,
    /// -1 under CreateTime.
    pub(crate) log_append_time_ms: i64,
    pub(crate) log_start_offset: i64,
    /// Records appended; 0 for a duplicate.
    pub(crate) records: u64,
}

/// A rejected batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ProduceError {
    pub(crate) code: ErrorCode,
    pub(crate) message: Option<String>,
    /// Index in the batch and reason, of records that caused it (KIP-467).
    pub(crate) record_errors: Vec<(i32, &'static str)>,
    pub(crate) log_start_offset: i64,
}

impl ProduceError {
    pub(crate) fn new(code: ErrorCode) -> Self {
        Self { code, message: None, record_errors: Vec::new(), log_start_offset: -1 }
    }
}

impl Partition {
    pub(super) fn new(
        (topic, topic_id, index): (Str, Uuid, i32),
        mut replica: Replica,
        settings: Arc<TopicSettings>,
        directory: Arc<Directory>,
    ) -> Self {
        replica.log_mut().set_config(settings.log_config_for((topic_id, index)));
        replica.set_delete_retention(settings.delete_retention_ms());
        observe!(replica(Opened, (topic_id, index), &replica));
        let mut measurements = Measurements::default();
        measurements.followers.update(&replica);
        let archive = ArchiveState {
            is_restoring: settings.is_restoring,
            is_sealed: settings.is_sealed,
            ..Default::default()
        };
        Self {
            topic,
            topic_id,
            index,
            is_read_only: AtomicBool::new(settings.is_importing),
            settings: RwLock::new(settings),
            inner: Mutex::new(Inner {
                #[cfg(all(feature = "simulation", not(test)))]
                key: (topic_id, index),
                replica,
                waiters: Waiters::default(),
                touched: true,
                unflushed: Unflushed::default(),
                deferred: Deferred::default(),
                measurements,
                is_flushing: false,
                active_move: None,
                archive,
                reported: false,
            }),
            traffic: PartitionTraffic::default(),
            offset_lookups: OffsetLookups::default(),
            marker_senders: Mutex::default(),
            directory: RwLock::new(directory),
            throttle_marks: RwLock::default(),
            is_throttled: AtomicBool::new(false),
            flush_queued: AtomicBool::new(false),
            isr_expansion_needed: AtomicBool::new(false),
            read_failed: AtomicBool::new(false),
            is_unrepairable: AtomicBool::new(false),
            suspect_offset: Mutex::new(None),
            removal_scrubs: Mutex::default(),
            log_start_changed: Notify::new(),
        }
    }

    /// Returns the log size in bytes and its lag behind the high watermark.
    pub(crate) fn size_and_lag(&self) -> (u64, i64) {
        let inner = self.inner.lock();
        let log = inner.replica.log();
        let committed = inner.replica.high_watermark().offset;
        (log.size(), (committed - log.end_offset()).max(0))
    }

    /// The log directory that has its log.
    pub(crate) fn directory(&self) -> Arc<Directory> {
        Arc::clone(&self.directory.read())
    }

    pub(super) fn is_writable(&self) -> bool {
        self.directory.read().gate.is_open()
    }

    pub(crate) fn settings(&self) -> Arc<TopicSettings> {
        Arc::clone(&self.settings.read())
    }

    pub(super) fn is_compacted(&self) -> bool {
        self.settings.read().compacted
    }

    /// Appends a client's batch. With acks=all, `wait` completes on commit, and its index
    /// identifies this partition in failures.
    ///
    /// # Errors
    /// [`ProduceError`]; nothing was appended.
    pub(crate) fn append(
        self: &Arc<Self>,
        records: Option<&Bytes>,
        produce: Produce,
        wait: Option<(&Arc<CommitWait>, usize)>,
        now_ms: i64,
    ) -> Result<Accepted, ProduceError> {
        if is_internal(&self.topic) {
            // The current coordinator would miss these records, but the next would load them.
            let message = format!("Only the cluster itself writes to {}.", self.topic);
            let error = ProduceError::new(ErrorCode::INVALID_TOPIC_EXCEPTION);
            return Err(ProduceError { message: Some(message), ..error });
        }
        let settings = self.settings();
        if settings.is_importing {
            return Err(self.import_in_progress());
        }
        let batch = validate::produced(records, &settings, produce, now_ms)?;
        self.append_batch(&batch, settings.timestamp_type, -1, wait, now_ms, |log| {
            // The topic may have become read-only during the validation.
            if self.is_read_only.load(Ordering::Relaxed) {
                return Err(self.import_in_progress());
            }
            if batch.header().has_producer()
                && log.has_incomplete_producers()
                && !self.is_unrepairable.load(Ordering::Relaxed)
            {
                // The batch may be the retry of a damaged one, which only the repair can show.
                return Err(ProduceError::new(self.damage_error()));
            }
            planted!(SequencesIgnored, return Ok(SequenceCheck::Append));
            if let Some(code) = produce.first_batch_error
                && !log.producers().contains(batch.header().producer_id)
            {
                return Err(ProduceError::new(code));
            }
            let checked = log.producers().check_verified(batch.header(), produce.verification);
            checked.map_err(|error| sequence_produce_error(&error))
        })
    }

    /// Appends a batch if `check` accepts it as the next one in the log.
    pub(super) fn append_batch(
        self: &Arc<Self>,
        batch: &Batch,
        timestamp_type: TimestampType,
        leader_epoch: i32,
        wait: Option<(&Arc<CommitWait>, usize)>,
        now_ms: i64,
        check: impl FnOnce(&Log) -> Result<SequenceCheck, ProduceError>,
    ) -> Result<Accepted, ProduceError> {
        let mut inner = self.inner.lock();
        let inner_mut = &mut *inner;
        inner_mut.replica.serve(leader_epoch).map_err(|error| ProduceError::new(error.code()))?;
        let acks = if wait.is_some() { -1 } else { 1 };
        inner_mut.replica.admit(acks).map_err(|error| ProduceError::new(error.code()))?;
        if !self.is_writable() {
            // Clients then look for the new leader, which is elected once the controller is
            // notified.
            return Err(ProduceError::new(ErrorCode::KAFKA_STORAGE_ERROR));
        }
        let log_start_offset = inner_mut.replica.log().start_offset();
        let is_sealed = inner_mut.archive.is_sealed;
        planted!(WriteAcceptedWhileDemoting, is_sealed => false);
        match check(inner_mut.replica.log()) {
            // A commit that was decided before a demotion must still reach its final restore point.
            Ok(SequenceCheck::Append) if is_sealed && !is_commit(batch) => {
                return Err(not_primary());
            }
            Ok(SequenceCheck::Append) => {}
            Ok(SequenceCheck::Duplicate { base_offset, timestamp }) => {
                let end = base_offset + i64::from(batch.header().last_offset_delta) + 1;
                planted!(DuplicateAckedEarly, end => 0);
                if let Some(wait) = wait {
                    inner_mut.wait_for(end, wait);
                }
                // The original append's flush may have failed on a full disk.
                let flush = wait.is_some()
                    && inner_mut.replica.rules().flush_before_ack
                    && inner_mut.replica.needs_flush();
                drop(inner);
                if flush {
                    self.request_flush();
                }
                let log_append_time_ms = append_time(timestamp_type, timestamp);
                return Ok(Accepted {
                    base_offset,
                    log_append_time_ms,
                    log_start_offset,
                    records: 0,
                });
            }
            Err(error) => return Err(ProduceError { log_start_offset, ..error }),
        }
        let append_time_ms = (timestamp_type == TimestampType::LogAppendTime).then_some(now_ms);
        let acks_after_flush = wait.is_some() && inner_mut.replica.rules().flush_before_ack;
        inner_mut.replica.log_mut().set_acks_after_flush(acks_after_flush);
        let (appended, mut changed) = match inner_mut.replica.append(batch, append_time_ms, now_ms)
        {
            Ok(appended) => appended,
            Err(error) => {
                if let AppendError::Disk(error) = &error {
                    inner_mut.report(self, error);
                }
                return Err(append_produce_error(&error, log_start_offset));
            }
        };
        let mut flush = self.is_flush_due(&inner_mut.replica);
        if wait.is_some_and(|(wait, _)| wait.is_deferred()) {
            inner_mut.deferred.flush |= std::mem::take(&mut flush);
            inner_mut.deferred.replication |= std::mem::take(&mut changed.grown);
        }
        let wakeups = inner_mut.appended(&appended, changed, wait);
        drop(inner);
        self.traffic.appended(batch.bytes().len());
        wakeups.wake();
        if flush {
            self.request_flush();
        }
        Ok(Accepted {
            base_offset: appended.base_offset,
            log_append_time_ms: append_time(timestamp_type, appended.max_timestamp),
            log_start_offset,
            records: batch.header().record_count as u64,
        })
    }

    /// Returns a wait for the current log end to be committed in this leader epoch.
    ///
    /// # Errors
    /// If this replica is not the leader in that epoch.
    pub(crate) fn wait_until_committed(
        self: &Arc<Self>,
        leader_epoch: i32,
    ) -> Result<Arc<CommitWait>, ErrorCode> {
        let wait = CommitWait::new();
        let mut inner = self.inner.lock();
        inner.replica.serve(leader_epoch).map_err(ServeError::code)?;
        let end = inner.replica.log().end_offset();
        inner.wait_for(end, (&wait, 0));
        let flush = inner.replica.needs_flush();
        drop(inner);
        if flush {
            self.request_flush();
        }
        Ok(wait)
    }

    /// Registers `wait` for the next event of this kind.
    pub(crate) fn watch(&self, wait: &Arc<FetchWait>, event: PartitionEvent) {
        self.inner.lock().waiters.add_fetch(wait, event);
    }

    /// Subscribes a follower's session to all events until it is dropped.
    pub(crate) fn subscribe(&self, subscription: &Arc<Subscription>) {
        self.inner.lock().waiters.add_session(subscription);
    }

    /// Applies the leader and replicas from the metadata image.
    pub(super) fn assign(&self, partition: &PartitionImage, monotonic_ms: i64) {
        let mut inner = self.inner.lock();
        let assignment = assignment(partition, inner.archive.is_restoring);
        let changed = inner.replica.assign_with_eligible(assignment, &partition.elr, monotonic_ms);
        planted!(ProducersLost if changed.role => inner.replica.log_mut().expire_producers(i64::MAX, 0));
        let wakeups = inner.wakeups_for(changed);
        drop(inner);
        wakeups.wake();
    }

    /// Updates the replication throttles.
    pub(super) fn set_throttles(&self, throttle_marks: Marks) {
        let any = throttle_marks.any();
        if any || self.is_throttled() {
            *self.throttle_marks.write() = throttle_marks;
            self.is_throttled.store(any, Ordering::Release);
        }
    }

    /// Returns whether any replication throttle may apply.
    pub(crate) fn is_throttled(&self) -> bool {
        self.is_throttled.load(Ordering::Acquire)
    }

    /// Returns the throttles for sending to `follower`. ISR members are never throttled.
    pub(crate) fn leader_throttles(&self, follower: i32) -> Limits {
        if !self.is_throttled() {
            return Limits::default();
        }
        let isr = self.isr();
        self.throttle_marks.read().sending(follower, &isr)
    }

    /// Returns the throttles for fetching as a follower. ISR members are never throttled.
    pub(crate) fn follower_throttles(&self, node_id: i32) -> Limits {
        if !self.is_throttled() {
            return Limits::default();
        }
        let isr = self.isr();
        self.throttle_marks.read().taking(node_id, &isr)
    }

    fn isr(&self) -> Arc<[i32]> {
        planted!(InSyncReplicaThrottled, return Arc::default());
        Arc::clone(&self.inner.lock().replica.assignment().isr)
    }

    /// Applies changed topic settings and this partition's `rules`.
    pub(super) fn configure(&self, settings: Arc<TopicSettings>, rules: Rules) {
        let mut inner = self.inner.lock();
        inner.replica.log_mut().set_config(settings.log_config_for((self.topic_id, self.index)));
        inner.replica.set_delete_retention(settings.delete_retention_ms());
        if !rules.flush_before_ack
            && let Err(error) = inner.replica.log_mut().write_buffer()
        {
            // The new rules would acknowledge records that exist only in memory.
            return inner.report(self, &error);
        }
        self.is_read_only.store(settings.is_importing, Ordering::Relaxed);
        inner.archive.is_sealed = settings.is_sealed;
        let changed = inner.replica.set_rules(rules);
        let wakeups = inner.wakeups_for(changed);
        drop(inner);
        *self.settings.write() = settings;
        wakeups.wake();
    }

    /// Fails all waiters after a log directory failure, so that they try another replica.
    pub(super) fn take_offline(&self) {
        let mut inner = self.inner.lock();
        inner.replica.log_mut().fail();
        let wakeups = inner.waiters.fail(ErrorCode::KAFKA_STORAGE_ERROR);
        drop(inner);
        wakeups.wake();
    }

    /// Stops serving and fails all waiters after a topic deletion or reassignment.
    pub(super) fn remove(&self) {
        let mut inner = self.inner.lock();
        let changed = inner.replica.remove();
        let wakeups = inner.wakeups_for(changed);
        drop(inner);
        wakeups.wake();
    }
}

impl Inner {
    /// Logs a disk error once, not per request.
    pub(super) fn report(&mut self, partition: &Partition, error: &DiskError) {
        partition.directory.read().gate.report_error(error);
        if !std::mem::replace(&mut self.reported, true) {
            tracing::error!(%partition, "rejected records: {error}");
        }
    }

    fn appended(
        &mut self,
        appended: &Appended,
        changed: Changed,
        wait: Option<(&Arc<CommitWait>, usize)>,
    ) -> Wakeups {
        self.touched = true;
        self.reported = false;
        if let Some(wait) = wait {
            self.wait_for(appended.end.offset, wait);
        }
        self.wakeups_for(changed)
    }

    pub(super) fn wait_for(&mut self, offset: i64, (wait, part): (&Arc<CommitWait>, usize)) {
        planted!(AckBeforeCommit, offset => 0);
        if self.replica.high_watermark().offset < offset {
            wait.timer.add(self.replica.local_end().offset < offset);
            self.waiters.add_commit(offset, wait, part);
        } else {
            wait.record_committed(part);
        }
    }

    /// Returns the waiters to wake for `changed`.
    pub(super) fn wakeups_for(&mut self, changed: Changed) -> Wakeups {
        observe!(replica(Changed, self.key, &self.replica));
        self.measurements.followers.update(&self.replica);
        if changed.lost {
            planted!(DeposedLeaderAcks, return self.waiters.committed(i64::MAX));
            return self.waiters.fail(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let mut wakeups = Wakeups::default();
        if changed.committed {
            wakeups = self.waiters.committed(self.replica.high_watermark().offset);
        } else if changed.role {
            self.waiters.notify(PartitionEvent::Committed, &mut wakeups);
        }
        if changed.grown || changed.role {
            self.waiters.notify(PartitionEvent::Appended, &mut wakeups);
        }
        wakeups
    }
}

impl std::fmt::Display for Partition {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}-{}", self.topic, self.index)
    }
}

fn is_commit(batch: &Batch) -> bool {
    TransactionMarker::of(batch).is_some_and(|marker| marker.is_commit)
}

/// Returns an error that all producers and coordinators retry, since the demotion may be cancelled.
fn not_primary() -> ProduceError {
    let message = Some("this cluster is becoming a standby; send writes to the primary".to_owned());
    ProduceError { message, ..ProduceError::new(ErrorCode::NOT_ENOUGH_REPLICAS) }
}

fn append_produce_error(error: &AppendError, log_start_offset: i64) -> ProduceError {
    let code = match error {
        AppendError::LargerThanSegment { .. } => ErrorCode::RECORD_LIST_TOO_LARGE,
        AppendError::Disk(_) | AppendError::Failed => ErrorCode::KAFKA_STORAGE_ERROR,
        AppendError::OutOfOrder { .. } => ErrorCode::UNKNOWN_SERVER_ERROR,
    };
    ProduceError { message: Some(error.to_string()), log_start_offset, ..ProduceError::new(code) }
}

fn append_time(timestamp_type: TimestampType, timestamp: i64) -> i64 {
    match timestamp_type {
        TimestampType::CreateTime => -1,
        TimestampType::LogAppendTime => timestamp,
    }
}
