//! [`Hosted`]: a partition's replica in a process, and who waits for it.

use std::cell::Cell;

use bytes::Bytes;
use protocol::ErrorCode;
use protocol::records::{Batch, BatchHeader, TransactionMarker};
use replica::Replica;
use replica::throttle::Marks;
use storage::log::{AppendError, Compacted, FlushPlan};
use storage::producers::{MarkerError, SequenceCheck, SequenceError, Verification};
use storage::{WriteGate, Writes};

use super::coordinator::Coordinator;
use super::transaction_coordinator::Transactions;
use super::waits::CommitWait;

/// A partition in a process.
#[derive(Debug)]
pub(super) struct Hosted {
    pub(super) topic: String,
    pub(super) replica: Replica,
    /// A flush is asked for and has not begun.
    pub(super) flush_queued: bool,
    /// Flushes that have begun and are not noted yet.
    pub(super) flushing: Vec<FlushPlan>,
    pub(super) waits: Vec<CommitWait>,
    pub(super) coordinator: Option<Coordinator>,
    /// Of a partition of `__transaction_state`.
    pub(super) transactions: Option<Box<Transactions>>,
    /// Only the newest record of each key has to be there.
    pub(super) is_compacted: bool,
    /// A rewritten segment that waits to take the place of others.
    pub(super) compacted: Option<Compacted>,
    /// Failed in a row, and until when it is left alone.
    pub(super) failing: (u32, u64),
    pub(super) isr_wanted: bool,
    /// The disk has failed a read since this was last looked at.
    pub(super) read_failed: Cell<bool>,
    /// Which of its replication is limited.
    pub(super) marks: Marks,
    /// Under which epoch it leads since which offset.
    pub(super) led_from: (i32, i64),
}

/// What became of a batch.
#[derive(Debug)]
pub(super) enum Appended {
    New { base: i64, end: i64, changed: replica::Changed },
    Duplicate { base: i64, end: i64 },
}

/// What is looked at in a batch before it is appended, as `broker::partition` does.
#[derive(Debug, Clone, Copy)]
pub(super) enum Check {
    /// Sequence numbers, and that the transaction was verified.
    Client(Option<Verification>),
    /// The same without sequence numbers.
    Coordinator(Option<Verification>),
    /// A marker, of the end of a transaction by this version.
    Marker(TransactionMarker, i8),
}

impl Appended {
    /// Offset of the first record.
    pub(super) fn base(&self) -> i64 {
        let (Appended::New { base, .. } | Appended::Duplicate { base, .. }) = self;
        *base
    }
}

impl Hosted {
    pub(super) fn new(topic: String, replica: Replica) -> Self {
        Self {
            topic,
            replica,
            flush_queued: false,
            flushing: Vec::new(),
            waits: Vec::new(),
            coordinator: None,
            transactions: None,
            is_compacted: false,
            compacted: None,
            failing: (0, 0),
            isr_wanted: false,
            read_failed: Cell::new(false),
            marks: Marks::default(),
            led_from: (-1, 0),
        }
    }

    pub(super) fn is_offsets(&self) -> bool {
        self.topic == super::OFFSETS_TOPIC
    }

    pub(super) fn is_transactions(&self) -> bool {
        self.topic == transactions::TRANSACTIONS_TOPIC
    }

    /// As `broker::partition::hosted` does: admitted, its sequence looked at, appended. `forgetful` plants a bug: what was
    /// replicated before this leadership has left no trace of its producers.
    pub(super) fn append(
        &mut self,
        (bytes, check): (&Bytes, Check),
        gate: &mut WriteGate,
        wall_ms: i64,
        forgetful: bool,
    ) -> Result<Appended, ErrorCode> {
        let batch = Batch::parse(bytes).map_err(|_| ErrorCode::CORRUPT_MESSAGE)?;
        self.replica.admit(-1).map_err(replica::ServeError::code)?;
        if gate.writes() != Writes::Open {
            return Err(ErrorCode::KAFKA_STORAGE_ERROR);
        }
        let led_from = self.led_from.1;
        match self.check(batch.header(), check) {
            Ok(SequenceCheck::Append) => {}
            Ok(SequenceCheck::Duplicate { base_offset, .. })
                if forgetful && base_offset < led_from => {}
            Ok(SequenceCheck::Duplicate { base_offset, .. }) => {
                let end = base_offset + i64::from(batch.header().last_offset_delta) + 1;
                return Ok(Appended::Duplicate { base: base_offset, end });
            }
            Err(error) => return Err(error),
        }
        match self.replica.append(&batch, None, wall_ms) {
            Ok((appended, changed)) => {
                let end = self.replica.log().end_offset();
                Ok(Appended::New { base: appended.base_offset, end, changed })
            }
            Err(error) => {
                if let AppendError::Disk(error) = &error {
                    gate.refused(error);
                }
                Err(ErrorCode::KAFKA_STORAGE_ERROR)
            }
        }
    }

    fn check(&self, header: &BatchHeader, check: Check) -> Result<SequenceCheck, ErrorCode> {
        let producers = self.replica.log().producers();
        match check {
            Check::Client(shown) => producers.check_verified(header, shown).map_err(refusal),
            Check::Coordinator(shown) => {
                let checked = producers.check_transaction(header, shown);
                checked.map(|()| SequenceCheck::Append).map_err(refusal)
            }
            Check::Marker(marker, version) => {
                let (id, epoch) = (header.producer_id, header.producer_epoch);
                let checked = producers.check_marker(id, epoch, &marker, version);
                checked.map(|()| SequenceCheck::Append).map_err(|error| match error {
                    MarkerError::OldEpoch { .. } => ErrorCode::INVALID_PRODUCER_EPOCH,
                    MarkerError::OldCoordinator { .. } => ErrorCode::TRANSACTION_COORDINATOR_FENCED,
                })
            }
        }
    }
}

/// What a producer is told whose batch must not be appended.
pub(super) fn refusal(error: SequenceError) -> ErrorCode {
    match error {
        SequenceError::OldEpoch { .. } => ErrorCode::INVALID_PRODUCER_EPOCH,
        SequenceError::OutOfOrder { .. } => ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
        SequenceError::NoSequence { .. } => ErrorCode::INVALID_RECORD,
        SequenceError::NoTransaction { .. } | SequenceError::OutsideTransaction { .. } => {
            ErrorCode::INVALID_TXN_STATE
        }
    }
}
