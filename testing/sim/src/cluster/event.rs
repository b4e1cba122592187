//! Simulation events and scheduled process tasks.

use quorum::raft::NoAnswer;

use super::disk_work::Points;
use super::message::{Key, Message};

/// A scheduled task of a process.
#[derive(Debug, Clone)]
pub(super) enum Task {
    Apply,
    Flush(Key),
    Flushed(Key),
    Fetch(i32),
    FetchTimeout(i32, u64),
    /// Writes checkpoints before a truncation requested by this leader.
    WriteLowered(i32),
    Cut(i32),
    PollTimeout,
    Retry(u64),
    Register,
    Beat,
    /// An unscheduled heartbeat.
    ReportWrites,
    /// Probes a full disk for free space.
    Probe,
    Isr,
    LookAtIsr,
    LookAtIsrOnce,
    Load(Key),
    /// Group deadlines in this leader epoch.
    Groups(Key, i32),
    LoadTransactions(Key),
    /// A deadline set by the coordinator of this epoch.
    Transactions(Key, i32),
    MarkTimeout(u64),
    VerifyAgain(u64),
    VerifyTimeout(u64),
    Duties,
    Housekeeping,
    CleanNext,
    Compact(Key),
    TakeCompacted(Key),
    WritePoints(Points),
    ProduceTimeout(Key),
}

#[derive(Debug)]
pub(super) enum Event {
    Alarm {
        machine: usize,
        life: u64,
        alarm: u64,
    },
    Arrives {
        from: usize,
        to: usize,
        message: Message,
    },
    QuorumFailed {
        from: usize,
        to: usize,
        id: u64,
        why: NoAnswer,
    },
    Task {
        machine: usize,
        life: u64,
        task: Task,
    },
    Start(usize),
    Client(usize),
    Admin,
    Note,
    Fault,
    /// A disk regains its capacity and speed.
    Repaired(usize),
    Straggler(usize),
    /// A leader crashes at the critical moment.
    Ambushed(usize),
    /// Two machines are disconnected for the given time.
    Cut(usize, usize, u64),
    /// Leadership moves away from these brokers.
    Drain(Vec<i32>),
    /// A broker is unregistered.
    Unregister(usize),
    /// A broker restarts gracefully with new configs.
    Restart(usize),
    /// The administrator requests an invalid voter set.
    WrongVoters,
    /// The data topic's `min.insync.replicas` changes.
    Minimum(usize),
    /// A broker is treated as permanently lost.
    Leaves(usize),
    /// An election is forced for leaderless partitions.
    AnyLeader,
    /// At least half of the machines lose power.
    PowerFails,
    /// The interim leader dies.
    OvertakerDies(usize),
    Heal,
}
