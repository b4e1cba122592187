//! Reads topics for ad-hoc queries, with the client of the user who runs them.
//!
//! A [`Reader`] creates the [`Scans`] of each query, which supply the executor with rows:
//!
//! ```text
//! filter ─ pushdown ─► offsets ─ feed ─► records ─ rows ─┬─► rows of a source
//!                                                        └─ table ─► current rows of a table
//! ```
//!
//! * `topic`: requests for metadata and offsets; `snapshot`: the offsets that one query sees.
//! * `feed`: fetches ranges of offsets; `tail`: follows the end of a topic.
//! * `index`: answers lookups by primary key from memory.
//! * `interrupt`: lets the query's thread wait; `progress`: its counters.
//!
//! # Invariants
//!
//! - A scan returns all committed records up to its snapshot, or fails. It creates no topic.
//! - A query has one snapshot of each topic, however often it scans it.
//! - Compaction never hides a row. If it may have removed one in favour of a record after the
//!   snapshot, the first scan of a table extends the snapshot to that record, and a later one fails.
//! - A predicate is pushed down only if that cannot change the result. Timestamps need not ascend
//!   within a partition, unless the user sets [`Options::max_disorder`].
//! - The memory of a scan is constant, except for the rows of a table, which its budget limits.
//!
//! # Caveats
//!
//! - The partitions of a topic have no common point in time, so a snapshot can have a committed
//!   transaction's records in one partition and not yet in another.

#![doc(hidden)]

mod feed;
mod index;
mod interrupt;
mod progress;
mod pushdown;
mod reader;
mod rows;
mod scans;
mod snapshot;
mod table;
mod table_scan;
mod tail;
mod topic;
mod undecodable;

pub use index::KeyIndexes;
pub use interrupt::{Interrupt, Timeout};
pub use progress::Progress;
pub use reader::{Mask, Reader};
pub use scans::{Change, Options, Scans};
