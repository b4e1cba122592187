//! Scenarios, which select the faults injected in a run.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scenario {
    /// Processes are killed, leaders first.
    Kills,
    /// One, several or all machines lose power.
    PowerLoss,
    /// The network partitions, possibly in one direction, and delays packets and resets
    /// connections.
    Partitions,
    /// Processes pause and resume.
    Pauses,
    /// Disks are lost, replaced by old copies, full, slow; syncs fail.
    Disks,
    /// Followers return with empty disks, some after they were unregistered.
    Replacements,
    /// All machines lose power, and one returns with an older or damaged disk.
    Rollbacks,
    /// Clocks drift and jump.
    Clocks,
    /// Brokers shut down cleanly and restart, one at a time.
    RollingRestarts,
    /// Partitions are reassigned, and reassignments change while in progress.
    Reassignments,
    /// Partition and quorum leaders change without a failure.
    Elections,
    /// One topic is deleted, recreated and expanded while the others stay in use.
    Topics,
    /// Reassignments and disk rebuilds are throttled.
    Throttles,
    /// All machines lose power and one loses its disk, with `unclean.leader.election.enable` set.
    AnyLeader,
    /// Transactional producers crash, stall and fence each other while coordinators and partition
    /// leaders change.
    Transactions,
    /// Members of groups come and go while their coordinator changes.
    Groups,
    /// Coordinators of streams groups crash and fail over.
    StreamsGroups,
    /// A copy with gaps and aborted records is imported while leaders change and lose power.
    Imports,
    /// All faults combined, without an archive.
    Everything,
    /// Replicas of a tiered topic crash, move and lose their disks, while the object store fails.
    Tiering,
    /// Restore points are cut slowly, while leaders, coordinators and the controller change.
    RestorePoints,
    /// Unclean elections lose records that the archive already has.
    UncleanArchive,
    /// Objects are damaged, clocks are wrong, and a clone of the cluster writes restore points.
    DamagedArchive,
    /// A share group works on a queue while its leaders and its share coordinator change.
    Queues,
    /// Segments and indexes are damaged while one or all machines are down, and intact replicas are
    /// removed.
    Damage,
    /// Two clusters switch and fail over, while their machines and stores fail.
    Standby,
}

impl Scenario {
    /// All scenarios.
    pub const ALL: [Scenario; 26] = [
        Scenario::Kills,
        Scenario::PowerLoss,
        Scenario::Partitions,
        Scenario::Pauses,
        Scenario::Disks,
        Scenario::Replacements,
        Scenario::Rollbacks,
        Scenario::Clocks,
        Scenario::RollingRestarts,
        Scenario::Reassignments,
        Scenario::Elections,
        Scenario::Topics,
        Scenario::Throttles,
        Scenario::AnyLeader,
        Scenario::Transactions,
        Scenario::Groups,
        Scenario::StreamsGroups,
        Scenario::Imports,
        Scenario::Everything,
        Scenario::Tiering,
        Scenario::RestorePoints,
        Scenario::UncleanArchive,
        Scenario::DamagedArchive,
        Scenario::Queues,
        Scenario::Damage,
        Scenario::Standby,
    ];

    /// Returns the command-line name.
    pub fn name(self) -> &'static str {
        match self {
            Scenario::Kills => "kills",
            Scenario::PowerLoss => "power-loss",
            Scenario::Partitions => "partitions",
            Scenario::Pauses => "pauses",
            Scenario::Disks => "disks",
            Scenario::Replacements => "replacements",
            Scenario::Rollbacks => "rollbacks",
            Scenario::Clocks => "clocks",
            Scenario::RollingRestarts => "rolling-restarts",
            Scenario::Reassignments => "reassignments",
            Scenario::Elections => "elections",
            Scenario::Topics => "topics",
            Scenario::Throttles => "throttles",
            Scenario::AnyLeader => "any-leader",
            Scenario::Transactions => "transactions",
            Scenario::Groups => "groups",
            Scenario::StreamsGroups => "streams-groups",
            Scenario::Imports => "imports",
            Scenario::Everything => "everything",
            Scenario::Tiering => "tiering",
            Scenario::RestorePoints => "restore-points",
            Scenario::UncleanArchive => "unclean-archive",
            Scenario::DamagedArchive => "damaged-archive",
            Scenario::Queues => "queues",
            Scenario::Damage => "damage",
            Scenario::Standby => "standby",
        }
    }
}
