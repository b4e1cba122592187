//! A cluster's archive in an object store: one set of objects for tiered storage and for backup.
//!
//! Brokers upload immutable objects under unique names. An object takes effect only when a restore
//! [`Point`] names it. The active controller creates each point with a conditional write of the next
//! number, and that is the only commit.
//!
//! | key | content |
//! |---|---|
//! | `owner` | the id of the archive, which the cluster's metadata also holds |
//! | `points/N` | a [`Point`]: the offsets and objects of every partition |
//! | `data/N-….chunk` | a [`Chunk`]: batches of one partition, below the last stable offset |
//! | `data/N-….page` | a part of a [`ChunkList`] |
//! | `data/N-….tail` | a [`Tail`]: one broker's new batches that no chunk has yet |
//! | `data/N-….metadata` | configs, ACLs, credentials and quotas |
//!
//! | module | purpose |
//! |---|---|
//! | `bucket`, `key`, `encoding` | typed access to the objects |
//! | `stores`, `directory` | opens the store of a URL |
//! | `point`, `entry`, `chunk_list`, `chunk`, `tail` | the contents of the objects |
//! | `commit` | builds the next point from the brokers' reports; no I/O |
//! | `lineage`, `head` | recognize the points of another copy of the cluster; continue after those or after damaged ones |
//! | `timeline` | dates and expires points, given clocks that can be wrong |
//! | `scrub`, `counts`, `damage` | find damaged objects, and mark the points that name them |
//! | `history` | finds points by number, time or backup |
//! | `reader`, `verify` | read a partition at a point |
//! | `inventory` | finds lost chunks without reading them |
//! | `mirror`, `writer` | copy an archive to another store; compare the histories of two archives |
//! | `collector` | deletes the objects that no retained point names |
//!
//! Nothing here reads a clock or starts a task, except the directory store.
//!
//! # Invariants
//! - Only point `N` can be the first to name an object under `data/N-`.
//! - A point names only new objects, those of its predecessor, and those of a point that it retains.
//! - The set of retained points only loses members, apart from the newest. A mirror adds a pinned
//!   point only while no sweep runs.
//! - Every read verifies a checksum. A missing or corrupt object is an error that names it.
//! - If a point drops records because a leader lacks them, its predecessor is kept as a backup.
//! - Only a request removes a backup.
//! - The newest point decides which points are retained.

#![doc(hidden)]

mod bucket;
mod chunk;
mod chunk_list;
mod collector;
mod commit;
mod counts;
mod damage;
mod directory;
mod encoding;
mod entry;
mod error;
mod head;
mod history;
mod imported;
mod inventory;
mod key;
mod lineage;
mod mirror;
mod point;
mod reader;
mod scrub;
mod stores;
mod tail;
#[cfg(test)]
mod tests;
mod timeline;
mod verify;
mod writer;

pub use bucket::Bucket;
pub use chunk::{Aborted, Block, Chunk, ChunkBuilder, ChunkIndex, EpochStart, Run};
pub use chunk_list::{AdoptError, ChunkList, Page, Retention};
pub use collector::{SweepError, sweep};
pub use commit::{Commit, PartitionReport, Report, TopicState};
pub use counts::ObjectCounts;
pub use damage::{Damage, MAX_DAMAGE, Object};
pub use directory::DirectoryStore;
pub use entry::{Entry, Rewrite, TailSpan};
pub use error::ArchiveError;
pub use head::Head;
pub use history::{SelectError, Selector, Skipped};
pub use imported::ImportedPrefix;
pub use inventory::lost_chunks;
pub use key::{Key, Kind};
pub use lineage::Lineage;
pub use mirror::{Mirror, MirrorError};
pub use point::{DeletedTopic, Point, Topic, TopicId};
pub use reader::{Piece, PointReader, Unreadable};
pub use scrub::{Condition, Scrub, Scrubbed};
pub use stores::{install_cloud_stores, open_store};
pub use tail::{Tail, TailBuilder};
pub use timeline::{CLOCK_TOLERANCE_MS, Timeline, Times};
pub use verify::{Verified, verify};
pub use writer::Writer;
