//! [`Fault`]: what goes wrong in a run, and what people change meanwhile; and how often, scenario by scenario.

use Fault::*;

use super::Scenario;

/// Something that goes wrong, or that somebody does to the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    /// A process is killed.
    Kill,
    /// A process is killed between two calls on its disk, whose cache keeps what was written and
    /// not synced.
    KillInCall,
    /// The power of one machine fails.
    Power,
    /// The power fails everywhere, or in half of the machines.
    AllPower,
    /// The power fails everywhere, and one machine comes back with an empty disk before the others
    /// have opened their logs.
    PowerAndDisk,
    /// The power fails between two calls on the disk.
    PowerInCall,
    /// A group of machines is on its own.
    Split,
    /// A machine is deaf or mute.
    Cut,
    /// A process stands still, and goes on as if nothing had been.
    Pause,
    /// A clock jumps.
    Clock,
    /// A machine comes back with an empty disk.
    LostDisk,
    /// A machine comes back with an old copy of its disk.
    OldDisk,
    /// Somebody empties the folder of the metadata, and leaves the file that says whose the disk
    /// is.
    EmptiedFolder,
    /// Somebody removes partitions' folders of a broker that is down, as the message about a
    /// corrupt log advises.
    RemovedFolders,
    /// A disk is lost while what its follower said is on its way.
    Ambush,
    /// A disk has hardly any room.
    FullDisk,
    /// What was written does not reach the disk, and the next sync says so.
    FailedSync,
    /// What is on the disk cannot be read for a moment.
    FailedReads,
    /// A disk is slow.
    SlowDisk,
    /// A broker stops as it should, and comes back.
    Stop,
    /// A partition moves.
    Reassign,
    /// Leaderships move without a cause.
    Elect,
    /// Whoever is there may lead, whatever it lacks.
    Unclean,
    /// The controller resigns, or hands over.
    Resign,
    /// A topic is deleted, and perhaps made anew at once.
    Delete,
    /// A topic is given another partition.
    AddPartition,
    /// `min.insync.replicas` is changed: a topic's, the cluster's, or in the files that brokers
    /// read when they start.
    Minimum,
    /// A broker is unregistered, and comes back.
    Unregister,
    /// Other nodes shall vote from now on.
    Voters,
    /// A machine acts late on what it learns of the metadata, as one that has much to open: it may
    /// sleep through all of a leadership.
    Behind,
    /// What a leader asked of the controller arrives once more, when it is long past.
    Echo,
    /// Leadership goes to who has what nobody else has, and goes on.
    Heir,
    /// Followers do not reach a leader, which dies when it is alone in sync.
    Alone,
}

impl Scenario {
    /// How often each fault happens, in relation to the others. Every scenario has some of what
    /// makes its own faults hurt.
    pub(super) fn faults(self) -> &'static [(Fault, u32)] {
        match self {
            Scenario::Kills => {
                &[(Kill, 8), (KillInCall, 2), (Elect, 1), (Minimum, 2), (Alone, 2), (Unclean, 1)]
            }
            Scenario::PowerLoss => {
                &[(Power, 6), (AllPower, 2), (PowerInCall, 3), (KillInCall, 3), (Behind, 2)]
            }
            Scenario::Partitions => &[(Split, 4), (Cut, 4), (Kill, 1), (Minimum, 1)],
            Scenario::Pauses => &[(Pause, 8), (Kill, 1)],
            Scenario::Disks => &[
                (LostDisk, 4),
                (OldDisk, 6),
                (EmptiedFolder, 1),
                (RemovedFolders, 3),
                (Ambush, 4),
                (Unregister, 2),
                (Alone, 2),
                (FullDisk, 2),
                (FailedSync, 2),
                (FailedReads, 3),
                (SlowDisk, 2),
                (Power, 2),
                (Kill, 2),
            ],
            Scenario::Clocks => &[(Clock, 8), (Kill, 2), (Pause, 1)],
            Scenario::RollingRestarts => &[(Stop, 8), (Kill, 1), (Behind, 2), (Minimum, 2)],
            Scenario::Reassignments => {
                &[(Reassign, 8), (Kill, 2), (Split, 1), (Stop, 1), (Behind, 2)]
            }
            Scenario::Elections => &[
                (Elect, 5),
                (Resign, 3),
                (Voters, 2),
                (Cut, 2),
                (Split, 1),
                (Pause, 1),
                (Behind, 4),
                (Echo, 3),
                (Heir, 2),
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
                (Behind, 2),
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
                (Behind, 2),
            ],
            Scenario::StreamsGroups => {
                &[(Kill, 4), (Elect, 5), (Split, 2), (Cut, 2), (Pause, 2), (Power, 1), (Behind, 2)]
            }
            Scenario::Streams => &[
                (Kill, 5),
                (Power, 1),
                (LostDisk, 3),
                (Elect, 3),
                (Split, 1),
                (Pause, 1),
                (Stop, 1),
            ],
            Scenario::Everything => &[
                (Kill, 3),
                (KillInCall, 2),
                (Power, 2),
                (AllPower, 1),
                (PowerInCall, 2),
                (Split, 3),
                (Cut, 3),
                (Pause, 3),
                (Clock, 2),
                (LostDisk, 1),
                (OldDisk, 1),
                (EmptiedFolder, 1),
                (RemovedFolders, 1),
                (Ambush, 1),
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
                (Minimum, 2),
                (Unregister, 1),
                (Voters, 1),
                (Behind, 2),
                (Echo, 1),
                (Heir, 1),
                (Alone, 1),
            ],
        }
    }

    /// Whether one of these happens in it.
    pub(super) fn has(self, any: &[Fault]) -> bool {
        self.faults().iter().any(|(fault, _)| any.contains(fault))
    }

    /// Whether what is not on disks may be lost.
    pub(super) fn loses_power(self) -> bool {
        self.has(&[Power, AllPower, PowerAndDisk, PowerInCall])
    }
}
