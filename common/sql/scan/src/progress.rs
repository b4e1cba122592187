//! The counters of a query's scans.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::OnceLock;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use parking_lot::Mutex;

/// The progress of a query, which other threads can read while it runs.
#[derive(Debug, Default)]
pub struct Progress {
    records: AtomicU64,
    bytes: AtomicU64,
    offsets_done: AtomicU64,
    offsets_total: AtomicU64,
    skipped: AtomicU64,
    first_skipped: OnceLock<Position>,
    warnings: Mutex<BTreeSet<String>>,
}

/// The position of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

impl Progress {
    /// Returns the number of records that were read, before any filter.
    pub fn records(&self) -> u64 {
        self.records.load(Relaxed)
    }

    /// Returns the uncompressed size of their keys and values.
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Relaxed)
    }

    /// Returns the number of offsets that the scans have passed.
    pub fn offsets_done(&self) -> u64 {
        self.offsets_done.load(Relaxed)
    }

    /// Returns the number of offsets of the scans that have started.
    pub fn offsets_total(&self) -> u64 {
        self.offsets_total.load(Relaxed)
    }

    /// Returns the number of records that were skipped because they cannot be decoded.
    pub fn skipped(&self) -> u64 {
        self.skipped.load(Relaxed)
    }

    pub(crate) fn first_skipped(&self) -> Option<Position> {
        self.first_skipped.get().cloned()
    }

    /// Returns the reasons why the result may not be the one that the user expects.
    pub fn warnings(&self) -> Vec<String> {
        self.skipped_warning().into_iter().chain(self.warnings.lock().iter().cloned()).collect()
    }

    pub fn warn(&self, warning: String) {
        self.warnings.lock().insert(warning);
    }

    fn skipped_warning(&self) -> Option<String> {
        let first = self.first_skipped.get()?;
        Some(match self.skipped() {
            ..=1 => format!("skipped 1 record that cannot be decoded, at {first}"),
            count => {
                format!("skipped {count} records that cannot be decoded, the first at {first}")
            }
        })
    }

    pub(crate) fn add_records(&self, records: u64, bytes: u64) {
        self.records.fetch_add(records, Relaxed);
        self.bytes.fetch_add(bytes, Relaxed);
    }

    pub(crate) fn add_offsets(&self, offsets: u64) {
        self.offsets_total.fetch_add(offsets, Relaxed);
    }

    pub(crate) fn pass_offsets(&self, offsets: u64) {
        self.offsets_done.fetch_add(offsets, Relaxed);
    }

    pub(crate) fn add_skipped(&self, records: u64, first: Position) {
        self.first_skipped.get_or_init(|| first);
        self.skipped.fetch_add(records, Relaxed);
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { topic, partition, offset } = self;
        write!(f, "offset {offset} of partition {partition} of topic \"{topic}\"")
    }
}
