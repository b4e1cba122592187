//! [`Channel`]: which of the connections to a peer a request takes.

/// The purpose of a connection. Channels do not block each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Channel {
    /// Short requests: to the controller, between coordinators.
    Control,
    /// Quorum votes and leadership announcements.
    Votes,
    /// Heartbeats: nothing that takes long may make a broker seem dead.
    Heartbeat,
    /// Requests on which an older node would close the connection.
    Traffic,
    /// Committed offsets for the lag metrics, which can be large.
    Lag,
    /// Forwarded client requests, which can be slow.
    Forwarded,
    /// Transaction markers, which wait for replication.
    Markers,
    /// Transaction verification, which producers wait for.
    Verification,
    /// One request that adds partitions to a transaction and may wait, by its index in a pool.
    AddPartitions(u8),
    /// Pipelined requests to share coordinators, by their index in a pool.
    ShareState(u8),
    /// The dead letters of share groups, which wait for replication.
    DeadLetters,
    /// The controller's requests for restore points, which wait for uploads.
    Archive,
    /// Fetches for the repair of damaged records, which read from the disk.
    Repair,
    /// The state of logs without a leader, for the controller.
    Elections,
    /// Requests for the end of the metadata log, whose short timeout closes the connection.
    CatchUp,
    /// Metadata log fetches.
    Quorum,
    /// The fetches of one of this broker's fetchers, by its number.
    Replication(u16),
}

impl Channel {
    /// Returns whether responses identify their sender, which address discovery requires.
    pub(super) fn identifies_responder(self) -> bool {
        matches!(self, Self::Votes | Self::Quorum)
    }
}
