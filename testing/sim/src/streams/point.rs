//! Where a fault can meet a worker.

/// What a worker does with the brokers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// It takes back what an unfinished commit or a replaced worker has written to a changelog.
    Repair,
    /// It reads input.
    Fetch,
    /// It writes results.
    Results,
    /// It claims its changelogs.
    Claims,
    /// It writes a commit to its changelogs.
    Changelogs,
    /// It adds offsets to its transaction.
    SendOffsets,
    /// It commits its transaction.
    CommitTransaction,
    /// It commits offsets without a transaction.
    CommitOffsets,
}

/// How far it has come with that.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Moment {
    /// It has sent nothing.
    Before,
    /// Requests or their answers are on their way.
    During,
    /// The brokers have done it, and the worker's tasks do not know yet.
    After,
}
