//! One partition's log on disk, in Apache Kafka's own format, and the directory that holds many of them.
//!
//! - [`disk`]: the seam to files; [`OsDisk`] is the real one.
//! - [`log`]: segments, indexes, append, read, recovery, retention.
//! - [`producers`]: idempotent producers' state; pure but for its snapshots.
//! - [`epochs`]: leader epochs and where they begin.
//! - [`epoch_file`]: which registration of the broker the directory remembers.
//! - [`folder_mark`]: whether the directory is a copy of the one that was written to.
//! - [`failure`]: the failure that ends the directory's writing life.
//! - [`flusher`]: group commit.
//! - [`write_gate`]: whether the directory takes writes, and when a full one is asked again.
//! - [`log_dir`]: the directory: which partitions, how the last shutdown went.
//! - [`checkpoint`]: Kafka's offset checkpoint files.
//!
//! Must not know: the network, tokio, what topics mean.
//!
//! Invariants
//! - What is before a log's recovery point is durable, and stays so whatever is killed. A bad byte there is an
//!   error ([`log::OpenError::Corrupt`]); a bad byte after it is a crash's torn tail and is cut off.
//! - Readers see whole batches only: a segment's length is published after the write.
//! - What a partition holds open is bounded by its disk ([`BoundedDisk`]), not by the number of its segments: logs are opened
//!   with [`Disk::open_kept`], everything else for the moment.
//! - A failed sync is final, for the whole directory: no flush succeeds after it. A full disk is not: the append is undone and
//!   may be tried again.
//! - An error that the system reports to one of several syncs fails them all (`log::syncing`).
//! - A checkpoint speaks of the logs that are open now, never of others that had their names; a partition vanishes from the checkpoints
//!   before its folder does (`log_dir::forget`).
//! - A log makes, writes and removes files by their names only while the folder is its own (`log::shared::InFolder`): another log may have
//!   one of that name later.
//! - A name needs one sync of its folder after it was made, whoever syncs, and gets no second one (`names`).
//! - Kafka's `kafka-dump-log` reads every file that is written here.

pub mod checkpoint;
pub mod disk;
pub mod epoch_file;
pub mod epochs;
pub mod failure;
pub mod flusher;
pub mod folder_mark;
pub mod log;
pub mod log_dir;
mod names;
#[cfg(feature = "planted")]
pub mod planted;
pub mod producers;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod write_gate;

pub use disk::{
    BoundedDisk, Disk, DiskError, DiskFailure, DiskFile, FileIdentity, OpenMode, OsDisk, Reserve,
    ReservedDisk, probe_room,
};
pub use epoch_file::EpochFile;
pub use failure::{LogDirFailure, OnDirFailure};
pub use flusher::{FlushTarget, Flusher};
pub use folder_mark::FolderMark;
pub use log::{Log, LogConfig};
pub use log_dir::{Folder, FutureLog, LogDir, LogDirError};
pub use write_gate::{WriteGate, Writes};

/// Whether this build contains the simulation's planted bugs.
#[doc(hidden)]
pub const HAS_TEST_HOOKS: bool = cfg!(feature = "planted");
