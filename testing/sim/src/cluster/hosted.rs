//! A hosted replica: appends, reads and operations waiting for a commit.

use std::cell::Cell;

use bytes::{Bytes, BytesMut};
use groups::coordinator::WriteId;
use groups::record::KeyValue;
use protocol::records::{
    Batch, BatchBuilder, BatchHeader, Compression, TransactionMarker, batches,
};
use protocol::{ErrorCode, Segment};
use replica::throttle::Marks;
use replica::{ReadRange, Replica};
use storage::log::{AppendError, Compacted, FlushPlan, Read, ReadError};
use storage::producers::{MarkerError, SequenceCheck, SequenceError, Verification};
use storage::{DiskFailure, WriteGate, Writes};
use transactions::Producer;

use super::coordinator::Coordinator;
use super::message::Key;
use super::transaction_coordinator::Transactions;

#[derive(Debug)]
pub(super) struct Hosted {
    pub(super) topic: String,
    pub(super) replica: Replica,
    pub(super) flush_queued: bool,
    /// Flushes in progress.
    pub(super) flushing: Vec<FlushPlan>,
    pub(super) waits: Vec<CommitWait>,
    pub(super) coordinator: Option<Coordinator>,
    /// Set for partitions of `__transaction_state`.
    pub(super) transactions: Option<Box<Transactions>>,
    pub(super) is_compacted: bool,
    /// A compacted segment waiting to be swapped in.
    pub(super) compacted: Option<Compacted>,
    /// Consecutive failures and the backoff deadline.
    pub(super) failing: (u32, u64),
    pub(super) isr_wanted: bool,
    /// Whether a read has failed since the last check.
    pub(super) read_failed: Cell<bool>,
    /// Replication throttling flags.
    pub(super) marks: Marks,
    /// The leader epoch and its start offset.
    pub(super) led_from: (i32, i64),
}

#[derive(Debug)]
pub(super) enum Appended {
    New { base: i64, end: i64, changed: replica::Changed },
    Duplicate { base: i64, end: i64 },
}

/// Validation before an append, mirroring `broker::partition`.
#[derive(Debug, Clone, Copy)]
pub(super) enum Check {
    /// Checks sequence numbers and transaction verification.
    Client(Option<Verification>),
    /// Checks transaction verification, but not sequence numbers.
    Coordinator(Option<Verification>),
    /// A transaction marker and its transaction version.
    Marker(TransactionMarker, i8),
}

impl Appended {
    pub(super) fn base(&self) -> i64 {
        let (Appended::New { base, .. } | Appended::Duplicate { base, .. }) = self;
        *base
    }
}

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

    /// Admits, sequence-checks and appends a batch, mirroring `broker::partition::hosted`.
    /// `forgetful` plants a bug that drops producer state replicated before this epoch.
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

    /// Like [`Hosted::read`], but serves a request and records any failure.
    pub(super) fn serve_read(
        &self,
        offset: i64,
        max_bytes: usize,
        committed: bool,
    ) -> Result<Bytes, ErrorCode> {
        self.served(self.read(offset, max_bytes, committed))
    }

    /// Serves records of completed transactions and records any failure.
    pub(super) fn serve_read_stable(
        &self,
        offset: i64,
        max_bytes: usize,
    ) -> Result<Bytes, ErrorCode> {
        let range = ReadRange { offset, max_bytes, min_one: true };
        self.served(self.replica.read_stable(&range).and_then(bytes))
    }

    fn served(&self, read: Result<Bytes, ReadError>) -> Result<Bytes, ErrorCode> {
        read.map_err(|error| {
            let failed = matches!(&error, ReadError::Disk(e) if e.failure == DiskFailure::Failed);
            self.read_failed.set(self.read_failed.get() || failed);
            ErrorCode::KAFKA_STORAGE_ERROR
        })
    }

    /// Reads whole batches from `offset` to the log end or the high watermark.
    pub(super) fn read(
        &self,
        offset: i64,
        max_bytes: usize,
        committed: bool,
    ) -> Result<Bytes, ReadError> {
        let range = ReadRange { offset, max_bytes, min_one: true };
        let read = if committed {
            self.replica.read_committed(&range)?
        } else {
            self.replica.read_all(&range)?
        };
        bytes(read)
    }

    /// All whole batches in `[from, to)`.
    pub(super) fn batches(&self, from: i64, to: i64) -> Result<Vec<Batch>, String> {
        let mut found = Vec::new();
        let mut offset = from;
        while offset < to {
            let bytes = self.read(offset, 8_000, false).map_err(|e| e.to_string())?;
            let before = offset;
            for batch in batches(bytes) {
                let Ok(batch) = batch else { break };
                let header = batch.header();
                if header.base_offset >= to {
                    return Ok(found);
                }
                if header.next_offset() > offset {
                    offset = header.next_offset();
                    found.push(batch);
                }
            }
            if offset == before {
                return Err(format!("nothing can be read at {offset}, before {to}"));
            }
        }
        Ok(found)
    }
}

fn bytes(read: Read) -> Result<Bytes, ReadError> {
    let slice = match read {
        Read::Empty => return Ok(Bytes::new()),
        Read::Memory(slice) => slice,
        Read::Cold(cold) => match cold.run(false)? {
            Some(slice) => slice,
            None => return Ok(Bytes::new()),
        },
    };
    let mut out = BytesMut::new();
    for piece in &slice.segments {
        if let Segment::Bytes(bytes) = piece {
            out.extend_from_slice(bytes);
        }
    }
    Ok(out.freeze())
}

/// A batch without a producer.
pub(super) fn record_batch(wall_ms: i64, records: &[KeyValue]) -> Option<Bytes> {
    let mut builder = BatchBuilder::new(Compression::None);
    for (key, value) in records {
        builder.append(wall_ms, Some(key), value.as_deref(), &[]).ok()?;
    }
    builder.build().ok()
}

#[derive(Debug, Clone)]
pub(super) struct CommitWait {
    pub(super) from: usize,
    pub(super) id: u64,
    pub(super) base: i64,
    pub(super) end: i64,
    pub(super) deadline: u64,
    pub(super) what: Waited,
}

#[derive(Debug, Clone)]
pub(super) enum Waited {
    /// A producer's batch. `was_fenced` is set if the producer was already fenced when the leader
    /// appended it.
    Produced {
        was_fenced: Option<Producer>,
    },
    /// Group records written in this coordinator epoch.
    Group {
        epoch: i32,
        write: WriteId,
        commit: Option<Taken>,
    },
    /// Transaction state records written in this coordinator epoch.
    Transaction {
        epoch: i32,
        write: u64,
    },
    Marker {
        producer_id: i64,
        is_commit: bool,
    },
}

/// A member's offset commit, accepted by a coordinator.
#[derive(Debug, Clone, Copy)]
pub(super) struct Taken {
    pub(super) group: usize,
    pub(super) generation: i32,
    pub(super) key: Key,
    pub(super) log_offset: i64,
    pub(super) client: usize,
    pub(super) at: u64,
}
