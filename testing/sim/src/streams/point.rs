//! Fault injection points in a worker.

/// A worker's interaction with the brokers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// Reverting changelog writes of an unfinished commit or a replaced worker.
    Repair,
    Fetch,
    /// Writing results.
    Results,
    Claims,
    /// Writing a commit to the changelogs.
    Changelogs,
    /// Adding offsets to the transaction.
    SendOffsets,
    CommitTransaction,
    /// Committing offsets without a transaction.
    CommitOffsets,
}

/// Progress within a stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Moment {
    /// No request has been sent.
    Before,
    /// Requests or responses are in flight.
    During,
    /// The brokers have completed the requests, but the tasks have not been notified.
    After,
}
