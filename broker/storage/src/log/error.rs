use std::path::PathBuf;

use protocol::records::RecordsError;
use thiserror::Error;

use crate::DiskError;

/// An error opening a log.
#[derive(Debug, Error)]
pub enum OpenError {
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// Previously durable data is corrupt.
    #[error(
        "segment {} is damaged or outdated at byte {position}: {reason}; only its partition stays \
         offline. Stop the broker and run `vltava repair`. If an older copy has replaced the \
         partition's directory, move the original back instead",
        path.display()
    )]
    Corrupt {
        /// The segment's `.log` file.
        path: PathBuf,
        /// Where the bad batch begins.
        position: u64,
        reason: String,
    },
}

/// An error appending a batch.
#[derive(Debug, Error)]
pub enum AppendError {
    /// A disk operation failed. `DiskFailure::Full` leaves the log unchanged. After any other
    /// failure it rejects appends.
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error("a batch of {size} bytes does not fit into a segment of {limit}")]
    LargerThanSegment {
        /// Bytes of the batch.
        size: usize,
        /// `segment.bytes`.
        limit: u32,
    },
    /// An earlier write or sync failed.
    #[error("the log rejects writes after an earlier disk error")]
    Failed,
    /// A follower's batch does not continue the log.
    #[error("a batch with base offset {base_offset} cannot follow offset {end_offset}")]
    OutOfOrder { base_offset: i64, end_offset: i64 },
}

/// An error reading a log.
#[derive(Debug, Error)]
pub enum ReadError {
    /// The offset is not between log start and log end.
    #[error("offset {offset} is not within {start} to {end}")]
    OutOfRange {
        offset: i64,
        /// Log start offset.
        start: i64,
        /// Log end offset.
        end: i64,
    },
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The data on disk is not a valid batch.
    #[error("segment {} is corrupt at byte {position}: {reason}", path.display())]
    Corrupt {
        /// The segment's `.log` file.
        path: PathBuf,
        /// Where the bad batch begins.
        position: u64,
        reason: RecordsError,
    },
}
