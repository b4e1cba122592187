//! [`Scenario`]: what a run is about.

/// What goes wrong in a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scenario {
    /// Processes are killed, leaders first.
    Kills,
    /// The power fails, of one machine, of several, of all.
    PowerLoss,
    /// The network falls apart, also one way, and loses, delays, reorders and duplicates.
    Partitions,
    /// Processes stand still and go on as if nothing had been.
    Pauses,
    /// Disks are lost, replaced by old copies, full, slow; syncs fail.
    Disks,
    /// Clocks drift and jump.
    Clocks,
    /// One broker after another stops as it should, and comes back.
    RollingRestarts,
    /// Partitions move between brokers, and change their mind.
    Reassignments,
    /// Leaders, of partitions and of the quorum, change without a cause.
    Elections,
    /// A topic is deleted and made anew under the same name, and given more partitions, while
    /// others go on.
    Topics,
    /// Partitions move, and disks are filled anew, at a bounded rate.
    Throttles,
    /// The power fails everywhere, a disk is lost with it, and whoever is there may lead:
    /// `unclean.leader.election.enable`.
    AnyLeader,
    /// Transactional producers die, take one another's place, and are slow, while their
    /// coordinators and partitions change leaders.
    Transactions,
    /// The groups are streams groups, and their coordinators die and change.
    StreamsGroups,
    /// The cluster of [`crate::streams`], which brings its own clients.
    Streams,
    /// All of it.
    Everything,
}

impl Scenario {
    /// All that run by themselves.
    pub const ALL: [Scenario; 15] = [
        Scenario::Kills,
        Scenario::PowerLoss,
        Scenario::Partitions,
        Scenario::Pauses,
        Scenario::Disks,
        Scenario::Clocks,
        Scenario::RollingRestarts,
        Scenario::Reassignments,
        Scenario::Elections,
        Scenario::Topics,
        Scenario::Throttles,
        Scenario::AnyLeader,
        Scenario::Transactions,
        Scenario::StreamsGroups,
        Scenario::Everything,
    ];

    /// As the command line calls it.
    pub fn name(self) -> &'static str {
        match self {
            Scenario::Kills => "kills",
            Scenario::PowerLoss => "power-loss",
            Scenario::Partitions => "partitions",
            Scenario::Pauses => "pauses",
            Scenario::Disks => "disks",
            Scenario::Clocks => "clocks",
            Scenario::RollingRestarts => "rolling-restarts",
            Scenario::Reassignments => "reassignments",
            Scenario::Elections => "elections",
            Scenario::Topics => "topics",
            Scenario::Throttles => "throttles",
            Scenario::AnyLeader => "any-leader",
            Scenario::Transactions => "transactions",
            Scenario::StreamsGroups => "streams-groups",
            Scenario::Streams => "streams",
            Scenario::Everything => "everything",
        }
    }
}
