//! Faults and administrative actions, and their weights in each scenario.

use Fault::*;

use super::Scenario;

/// A failure or an administrative action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    Kill,
    /// A process is killed between two disk calls. The page cache keeps unsynced writes.
    KillInCall,
    /// One machine loses power.
    Power,
    /// All or half of the machines lose power.
    AllPower,
    /// All machines lose power, and one restarts with an empty disk before the others open their
    /// logs.
    PowerAndDisk,
    /// A machine loses power between two disk calls.
    PowerInCall,
    /// All or half of the machines lose power at the instant of a commit.
    PowerAtCommit,
    /// A group of machines is partitioned from the rest.
    Split,
    /// A machine loses inbound or outbound traffic.
    Cut,
    /// A process is paused and resumed.
    Pause,
    Clock,
    /// A machine restarts with an empty disk.
    LostDisk,
    /// A machine restarts with an old copy of its disk.
    OldDisk,
    /// All machines lose power, and one returns with its logs from a volume snapshot.
    Snapshot,
    /// All machines lose power, and a voter returns with an old copy of its files.
    OldVoter,
    /// All machines lose power, and one returns with damage to its latest writes.
    DamagedTail,
    /// The metadata directory is emptied, but the disk's identity file remains.
    RemovedMetadata,
    /// A stopped broker's partition directories are removed, as the corrupt-log error advises.
    RemovedPartitions,
    /// A follower loses its disk while its message is in flight.
    StaleFollowerRequest,
    FullDisk,
    /// Writes are lost and the next sync fails.
    FailedSync,
    /// Reads fail temporarily.
    FailedReads,
    SlowDisk,
    /// A machine crashes, and restarts with damaged segments.
    DamagedSegments,
    /// All machines crash, and restart with damaged segments.
    AllDamaged,
    /// A broker restarts gracefully.
    Stop,
    Reassign,
    /// A partition loses replicas for a while, possibly all intact ones.
    LowerReplicationFactor,
    /// Leadership moves without a failure.
    Elect,
    /// An unclean leader election is requested.
    Unclean,
    /// The controller resigns.
    Resign,
    /// A topic is deleted and possibly recreated immediately.
    Delete,
    AddPartition,
    /// `min.insync.replicas` changes for a topic, for the cluster, or in the static config.
    MinIsr,
    /// A broker is unregistered and then rejoins.
    Unregister,
    /// The voter set changes.
    Voters,
    /// The feature `transaction.version` is raised or lowered.
    TransactionVersion,
    /// A broker applies metadata late and may miss an entire leader epoch.
    MetadataLag,
    /// A leader's stale controller request is redelivered.
    StaleIsrChange,
    /// Leadership passes briefly to a replica with unreplicated records.
    InterimLeader,
    /// A leader is isolated from its followers and dies as the only ISR member.
    IsolatedLeader,
    /// The group coordinator moves to a broker that is isolated from its followers.
    IsolatedCoordinator,
    /// A follower of an idle, trimmed partition loses its disk, and then fetches slowly.
    IdleReplacement,
    /// A follower in the ELR is unregistered, and its id is reused with an empty disk.
    EligibleReplacement,
    /// A follower loses its disk, and loses the next one while it joins the ISR.
    RepeatedReplacement,
    /// The object store is unreachable for one or all machines.
    StoreOutage,
    /// A backup is created or deleted.
    Backup,
    /// A topic is restored under a new name.
    Restore,
    /// A restored topic is deleted, possibly during its restore.
    DeleteRestored,
    /// An object of the archive becomes missing, corrupt or unreadable.
    DamagedObject,
    /// The clock of one or all machines is an hour off, and is then corrected.
    WrongClock,
    /// A clone of the cluster commits a restore point.
    ClonedCluster,
    /// A leader commits records that only it has, and an unclean election replaces it.
    LostCommittedRecords,
    /// A leader is replaced, and applies that change only seconds later.
    StaleLeader,
    /// A topic config is set or removed.
    TopicConfig,
}

impl Scenario {
    /// Returns relative fault weights. Each scenario mixes in faults that aggravate its main ones.
    pub(super) fn faults(self) -> &'static [(Fault, usize)] {
        match self {
            Scenario::Kills => &[
                (Kill, 8),
                (KillInCall, 2),
                (Elect, 1),
                (MinIsr, 2),
                (IsolatedLeader, 2),
                (Unclean, 1),
            ],
            Scenario::PowerLoss => &[
                (Power, 5),
                (AllPower, 1),
                (PowerAtCommit, 3),
                (SlowDisk, 3),
                (PowerInCall, 3),
                (KillInCall, 3),
                (MetadataLag, 2),
            ],
            Scenario::Partitions => &[(Split, 4), (Cut, 4), (Kill, 1), (MinIsr, 1)],
            Scenario::Pauses => &[(Pause, 8), (Kill, 1)],
            Scenario::Disks => &[
                (LostDisk, 4),
                (OldDisk, 6),
                (RemovedMetadata, 3),
                (RemovedPartitions, 3),
                (StaleFollowerRequest, 4),
                (Unregister, 2),
                (IsolatedLeader, 2),
                (FullDisk, 2),
                (FailedSync, 2),
                (FailedReads, 3),
                (SlowDisk, 2),
                (Power, 2),
                (Kill, 2),
            ],
            Scenario::Replacements => &[
                (IdleReplacement, 3),
                (EligibleReplacement, 3),
                (RepeatedReplacement, 4),
                (LostDisk, 1),
                (Unregister, 1),
            ],
            Scenario::Rollbacks => {
                &[(Snapshot, 4), (OldVoter, 2), (DamagedTail, 4), (Elect, 1), (AllPower, 1)]
            }
            Scenario::Clocks => &[(Clock, 8), (Kill, 2), (Pause, 1)],
            Scenario::RollingRestarts => &[(Stop, 8), (Kill, 1), (MetadataLag, 2), (MinIsr, 2)],
            Scenario::Reassignments => {
                &[(Reassign, 8), (Kill, 2), (Split, 1), (Stop, 1), (MetadataLag, 2)]
            }
            Scenario::Elections => &[
                (Elect, 5),
                (Resign, 3),
                (Voters, 2),
                (Cut, 2),
                (Split, 1),
                (Pause, 1),
                (MetadataLag, 4),
                (StaleIsrChange, 3),
                (InterimLeader, 2),
            ],
            Scenario::Topics => &[
                (Delete, 9),
                (AddPartition, 5),
                (Kill, 5),
                (Power, 1),
                (Split, 2),
                (Pause, 2),
                (Stop, 2),
                (Reassign, 1),
                (MetadataLag, 2),
            ],
            Scenario::Throttles => {
                &[(Reassign, 7), (Kill, 3), (LostDisk, 3), (Split, 1), (Stop, 1)]
            }
            Scenario::AnyLeader => &[(PowerAndDisk, 4), (Power, 2), (AllPower, 1), (Kill, 2)],
            Scenario::Transactions => &[
                (Kill, 6),
                (KillInCall, 2),
                (Elect, 4),
                (Resign, 1),
                (Split, 2),
                (Cut, 3),
                (Pause, 2),
                (Stop, 2),
                (Power, 1),
                (Reassign, 2),
                (InterimLeader, 4),
                (TransactionVersion, 1),
                (MetadataLag, 2),
            ],
            Scenario::Groups | Scenario::StreamsGroups => &[
                (Kill, 2),
                (Elect, 5),
                (InterimLeader, 6),
                (IsolatedCoordinator, 3),
                (Split, 1),
                (Cut, 1),
                (Pause, 1),
                (Power, 1),
                (MetadataLag, 1),
            ],
            Scenario::Queues => &[
                (Kill, 5),
                (KillInCall, 2),
                (Elect, 4),
                (Split, 3),
                (Cut, 2),
                (Pause, 2),
                (Stop, 1),
                (Power, 2),
                (Reassign, 1),
                (InterimLeader, 3),
                (MetadataLag, 2),
                (StaleLeader, 3),
                (Unclean, 1),
                (LostCommittedRecords, 5),
            ],
            Scenario::Imports => &[
                (Kill, 4),
                (KillInCall, 2),
                (Elect, 2),
                (Split, 2),
                (Stop, 2),
                (Power, 2),
                (Reassign, 1),
                (InterimLeader, 2),
            ],
            Scenario::Everything => &[
                (Kill, 3),
                (KillInCall, 2),
                (Power, 2),
                (AllPower, 1),
                (PowerInCall, 2),
                (PowerAtCommit, 1),
                (Split, 3),
                (Cut, 3),
                (Pause, 3),
                (Clock, 2),
                (LostDisk, 1),
                (OldDisk, 1),
                (RemovedMetadata, 1),
                (RemovedPartitions, 1),
                (StaleFollowerRequest, 1),
                (FullDisk, 1),
                (FailedSync, 1),
                (FailedReads, 1),
                (SlowDisk, 1),
                (Stop, 2),
                (Reassign, 4),
                (Elect, 2),
                (Unclean, 1),
                (Resign, 1),
                (Delete, 2),
                (AddPartition, 1),
                (MinIsr, 2),
                (Unregister, 1),
                (Voters, 1),
                (MetadataLag, 2),
                (StaleIsrChange, 1),
                (InterimLeader, 1),
                (IsolatedLeader, 1),
            ],
            Scenario::Damage => &[
                (DamagedSegments, 4),
                (AllDamaged, 1),
                (PowerInCall, 2),
                (Elect, 1),
                (LowerReplicationFactor, 2),
            ],
            Scenario::Tiering => &[
                (Kill, 2),
                (KillInCall, 2),
                (Power, 1),
                (AllPower, 1),
                (PowerInCall, 2),
                (Split, 1),
                (Pause, 2),
                (Stop, 1),
                (LostDisk, 3),
                (FullDisk, 1),
                (Reassign, 5),
                (Elect, 2),
                (StoreOutage, 3),
                (Backup, 3),
                (Restore, 3),
                (DeleteRestored, 1),
            ],
            Scenario::RestorePoints => &[
                (Kill, 1),
                (Split, 1),
                (Cut, 1),
                (Elect, 3),
                (Resign, 2),
                (InterimLeader, 1),
                (MetadataLag, 1),
                (StaleLeader, 2),
                (StoreOutage, 2),
                (Backup, 4),
                (Restore, 1),
            ],
            Scenario::DamagedArchive => &[
                (DamagedObject, 8),
                (Backup, 6),
                (WrongClock, 3),
                (ClonedCluster, 2),
                (Kill, 1),
                (AllPower, 1),
                (Elect, 1),
                (Resign, 1),
                (StoreOutage, 1),
            ],
            Scenario::Standby => &[
                (Kill, 3),
                (KillInCall, 2),
                (Power, 1),
                (AllPower, 1),
                (Split, 2),
                (Pause, 2),
                (Stop, 1),
                (LostDisk, 1),
                (Reassign, 1),
                (Elect, 1),
                (Resign, 1),
                (MetadataLag, 1),
                (StoreOutage, 3),
                (Backup, 2),
                (Delete, 2),
                (AddPartition, 1),
                (TopicConfig, 3),
            ],
            Scenario::UncleanArchive => &[
                (LostCommittedRecords, 6),
                (Kill, 1),
                (Unclean, 1),
                (Elect, 1),
                (Reassign, 1),
                (StoreOutage, 1),
                (Backup, 1),
                (Restore, 1),
            ],
        }
    }

    /// Returns whether the scenario includes any of these faults.
    pub(super) fn has(self, any: &[Fault]) -> bool {
        self.faults().iter().any(|(fault, _)| any.contains(fault))
    }

    /// Returns whether unsynced data may be lost.
    pub(super) fn loses_power(self) -> bool {
        self.has(&[Power, AllPower, PowerAndDisk, PowerInCall])
    }
}
