//! Deliberate storage bugs that the simulation must detect.

use std::cell::Cell;

/// A sync of a log's first flush.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FirstSync {
    /// The partition directory's entries.
    FileNames,
    /// The topic id file.
    TopicId,
    /// The partition's entry in the log directory.
    FolderName,
}

/// Transaction state that a log loses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Forgotten {
    /// Aborts in the unflushed tail, after a crash.
    AbortedInTail,
    /// Open transactions, in producer snapshots.
    Running,
    /// The reopening of a transaction whose abort marker is truncated.
    Truncated,
}

thread_local! {
    static FORGOTTEN: Cell<Option<Forgotten>> = const { Cell::new(None) };
    static LEFT_OUT: Cell<Option<FirstSync>> = const { Cell::new(None) };
    static TRUSTS_TAILS: Cell<bool> = const { Cell::new(false) };
    static IGNORES_LEAVING: Cell<bool> = const { Cell::new(false) };
    static TRUSTS_COMPACTION: Cell<bool> = const { Cell::new(false) };
    static KEEPS_ENTRIES: Cell<bool> = const { Cell::new(false) };
}

/// Makes logs opened on this thread skip the CRC check of their unflushed tail, where a batch may
/// be torn in the middle.
pub fn trust_tails(trust: bool) {
    TRUSTS_TAILS.set(trust);
}

pub(crate) fn trusts_tails() -> bool {
    TRUSTS_TAILS.get()
}

/// Makes this thread's logs keep modifying directories they have released, which other logs may now
/// own.
pub fn ignore_leaving(ignore: bool) {
    IGNORES_LEAVING.set(ignore);
}

pub(crate) fn ignores_leaving() -> bool {
    IGNORES_LEAVING.get()
}

/// Makes this thread keep removed partitions in the checkpoint files until the next checkpoint.
pub fn keep_entries(keep: bool) {
    KEEPS_ENTRIES.set(keep);
}

pub(crate) fn keeps_entries() -> bool {
    KEEPS_ENTRIES.get()
}

/// Makes this thread swap in compacted segments before they are durable.
pub fn trust_compaction(trust: bool) {
    TRUSTS_COMPACTION.set(trust);
}

pub(crate) fn trusts_compaction() -> bool {
    TRUSTS_COMPACTION.get()
}

/// Makes this thread skip one sync of a log's first flush.
pub fn leave_out(sync: Option<FirstSync>) {
    LEFT_OUT.set(sync);
}

pub(crate) fn leaves_out(sync: FirstSync) -> bool {
    LEFT_OUT.get() == Some(sync)
}

/// Makes this thread's logs lose the given transaction state.
pub fn forget(what: Option<Forgotten>) {
    FORGOTTEN.set(what);
}

pub(crate) fn forgets(what: Forgotten) -> bool {
    FORGOTTEN.get() == Some(what)
}
