//! A partition's part in transactions: batches of coordinators, markers, verification (KIP-890).

use std::sync::Arc;
use std::time::Duration;

use planted_bugs::planted;
use protocol::ErrorCode;
use protocol::records::{Batch, FIRST_IMPORTED_PRODUCER_ID, TransactionMarker};
use storage::Log;
use storage::producers::{MarkerError, ProducerState, SequenceCheck, SequenceError, Verification};

use super::commit::PendingCommit;
use super::hosted::{Accepted, Partition, ProduceError};
use super::marker_senders::MarkerRequest;
use super::registry::Partitions;
use super::waiters::CommitWait;

/// Longest wait for a marker to be committed: the coordinator sends it again then.
const MARKER_TIMEOUT: Duration = Duration::from_secs(25);

/// A transaction marker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Marker {
    pub(crate) producer_id: i64,
    /// From `transaction_version` 2, one above the epoch of the records.
    pub(crate) producer_epoch: i16,
    /// Leader epoch of the coordinator's partition of `__transaction_state`.
    pub(crate) coordinator_epoch: i32,
    pub(crate) is_commit: bool,
    pub(crate) transaction_version: i8,
}

impl Marker {
    /// Returns whether this could be a copy of the producer's last marker that would end an open transaction.
    fn may_end_next_transaction(&self, log: &Log) -> bool {
        log.producers().states().any(|producer| {
            producer.producer_id == self.producer_id
                && producer.epoch == self.producer_epoch
                && producer.coordinator_epoch == self.coordinator_epoch
                && producer.transaction_start.is_some()
        })
    }
}

impl Partitions {
    /// Appends a marker to a partition led here. Dropping `commit` starts its flush and
    /// replication. The future returns its offset once it is known to be committed. `request` is set
    /// if the marker is from another broker.
    ///
    /// # Errors
    /// If the append fails.
    pub(crate) fn write_marker(
        &self,
        topic: &str,
        partition: i32,
        marker: Marker,
        request: Option<&MarkerRequest>,
        commit: &mut PendingCommit,
    ) -> Result<impl Future<Output = Result<i64, ErrorCode>> + Send + use<>, ErrorCode> {
        let partition = self.get(topic, partition)?;
        let wait = CommitWait::deferred();
        commit.add(&partition);
        let accepted = partition.append_marker(&marker, request, &wait, self.now_ms());
        let offset = accepted.map_err(|error| error.code)?.base_offset;
        Ok(async move {
            planted!(MarkerAckedBeforeCommit, return Ok(offset));
            wait.wait_timeout(MARKER_TIMEOUT).await.all().map(|()| offset)
        })
    }
}

impl Partition {
    /// Starts a verification before the coordinator is queried. The transaction's first append must
    /// present the result. Returns `None` if it is already open here. `supports_epoch_bump` is whether
    /// the producer's epoch is bumped per transaction.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER, INVALID_PRODUCER_EPOCH.
    pub(crate) fn begin_verification(
        &self,
        producer_id: i64,
        producer_epoch: i16,
        base_sequence: i32,
        supports_epoch_bump: bool,
        now_ms: i64,
    ) -> Result<Option<Verification>, ErrorCode> {
        let replica = &mut self.inner.lock().replica;
        replica.serve(-1).map_err(|error| error.code())?;
        let producers = replica.log_mut().producers_mut();
        let batch = (producer_epoch, base_sequence);
        let verification =
            producers.begin_verification(producer_id, batch, supports_epoch_bump, now_ms);
        verification.map_err(|error| sequence_error(&error))
    }

    /// Appends a coordinator's batch with acks=all, fenced by the leader epoch. `wait` completes on
    /// commit. A transactional batch is checked for producer epoch but not sequence.
    ///
    /// # Errors
    /// As for a produce, plus INVALID_PRODUCER_EPOCH, or INVALID_TXN_STATE if the transaction is
    /// neither open nor verified.
    pub(crate) fn append_local(
        self: &Arc<Self>,
        batch: &Batch,
        leader_epoch: i32,
        verification: Option<Verification>,
        wait: &Arc<CommitWait>,
        now_ms: i64,
    ) -> Result<Accepted, ProduceError> {
        let timestamp_type = self.settings().timestamp_type;
        let wait = Some((wait, 0));
        self.append_batch(batch, timestamp_type, leader_epoch, wait, now_ms, |log| {
            let checked = log.producers().check_transaction(batch.header(), verification);
            checked.map(|()| SequenceCheck::Append).map_err(|error| sequence_produce_error(&error))
        })
    }

    /// Appends a marker. `wait` completes on commit.
    fn append_marker(
        self: &Arc<Self>,
        marker: &Marker,
        request: Option<&MarkerRequest>,
        wait: &Arc<CommitWait>,
        now_ms: i64,
    ) -> Result<Accepted, ProduceError> {
        let Marker { producer_id, producer_epoch: epoch, .. } = *marker;
        if producer_id >= FIRST_IMPORTED_PRODUCER_ID && self.settings().accepts_imports() {
            // An imported transaction looks hanging until the copy reaches its marker. Another
            // marker would take the offset of one of the source's records.
            return Err(self.import_in_progress());
        }
        let coordinator_epoch = marker.coordinator_epoch;
        let is_commit = marker.is_commit;
        let record = TransactionMarker { coordinator_epoch, is_commit };
        let batch = record.batch(producer_id, epoch, now_ms).and_then(|batch| Batch::parse(&batch));
        let batch = batch.map_err(|_| ProduceError::new(ErrorCode::UNKNOWN_SERVER_ERROR))?;
        let timestamp_type = self.settings().timestamp_type;
        let wait = Some((wait, 0));
        self.append_batch(&batch, timestamp_type, -1, wait, now_ms, |log| {
            let version = marker.transaction_version;
            let is_trusted = request.is_none_or(|request| {
                self.marker_senders.lock().record(request, log.epochs().latest())
            });
            let checked = log.producers().check_marker(producer_id, epoch, &record, version);
            checked.map_err(|error| marker_produce_error(&error))?;
            if !is_trusted && marker.may_end_next_transaction(log) {
                // A coordinator that is still waiting repeats it on this connection.
                return Err(ProduceError::new(ErrorCode::REQUEST_TIMED_OUT));
            }
            if is_commit && self.settings().is_sealed && !has_open_transaction(log, producer_id) {
                // A repeated marker must not take an offset after the final restore point.
                return Ok(SequenceCheck::Duplicate {
                    base_offset: log.end_offset() - 1,
                    timestamp: now_ms,
                });
            }
            Ok(SequenceCheck::Append)
        })
    }

    /// Returns this replica's producer state.
    pub(crate) fn producers(&self) -> Vec<ProducerState> {
        self.inner.lock().replica.log().producers().states().collect()
    }
}

fn has_open_transaction(log: &Log, producer_id: i64) -> bool {
    let mut producers = log.producers().states();
    producers.any(|it| it.producer_id == producer_id && it.transaction_start.is_some())
}

fn sequence_error(error: &SequenceError) -> ErrorCode {
    match error {
        SequenceError::OldEpoch { .. } => ErrorCode::INVALID_PRODUCER_EPOCH,
        SequenceError::OutOfOrder { .. } => ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
        SequenceError::NoSequence { .. } => ErrorCode::INVALID_RECORD,
        SequenceError::NoTransaction { .. } | SequenceError::OutsideTransaction { .. } => {
            ErrorCode::INVALID_TXN_STATE
        }
    }
}

pub(super) fn sequence_produce_error(error: &SequenceError) -> ProduceError {
    ProduceError { message: Some(error.to_string()), ..ProduceError::new(sequence_error(error)) }
}

fn marker_produce_error(error: &MarkerError) -> ProduceError {
    let code = match error {
        MarkerError::OldEpoch { .. } => ErrorCode::INVALID_PRODUCER_EPOCH,
        MarkerError::OldCoordinator { .. } => ErrorCode::TRANSACTION_COORDINATOR_FENCED,
    };
    ProduceError { message: Some(error.to_string()), ..ProduceError::new(code) }
}
