//! Bugs made on purpose, to see that the simulation finds them.

use std::cell::Cell;

/// A sync of a log's first flush.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FirstSync {
    /// Of the log's folder: the names of its files.
    FileNames,
    /// Of the file that says which topic the folder belongs to.
    TopicId,
    /// Of the log directory: the folder's own name.
    FolderName,
}

/// What a log forgets of its transactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Forgotten {
    /// After a crash: which were aborted by the markers that were not flushed.
    AbortedInTail,
    /// In the snapshots of its producers: which are running.
    Running,
    /// When it is truncated: that a transaction is not aborted any more whose marker goes.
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

/// Whether logs that this thread opens from now on take what was not flushed as it is, without a look at its CRCs. A disk may have
/// written the end of a batch, and not its middle.
pub fn trust_tails(trust: bool) {
    TRUSTS_TAILS.set(trust);
}

pub(crate) fn trusts_tails() -> bool {
    TRUSTS_TAILS.get()
}

/// Whether logs of this thread go on to change files by their names when they have left their folders, which may be other logs' by
/// then.
pub fn ignore_leaving(ignore: bool) {
    IGNORES_LEAVING.set(ignore);
}

pub(crate) fn ignores_leaving() -> bool {
    IGNORES_LEAVING.get()
}

/// Whether this thread leaves partitions in the checkpoint files whose folders it removes. The next checkpoint is without them.
pub fn keep_entries(keep: bool) {
    KEEPS_ENTRIES.set(keep);
}

pub(crate) fn keeps_entries() -> bool {
    KEEPS_ENTRIES.get()
}

/// Whether this thread lets compacted segments take the place of others before they are durable.
pub fn trust_compaction(trust: bool) {
    TRUSTS_COMPACTION.set(trust);
}

pub(crate) fn trusts_compaction() -> bool {
    TRUSTS_COMPACTION.get()
}

/// Which sync this thread leaves out when it makes a log durable for the first time.
pub fn leave_out(sync: Option<FirstSync>) {
    LEFT_OUT.set(sync);
}

pub(crate) fn leaves_out(sync: FirstSync) -> bool {
    LEFT_OUT.get() == Some(sync)
}

/// What logs of this thread forget of their transactions.
pub fn forget(what: Option<Forgotten>) {
    FORGOTTEN.set(what);
}

pub(crate) fn forgets(what: Forgotten) -> bool {
    FORGOTTEN.get() == Some(what)
}
