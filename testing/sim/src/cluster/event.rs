//! [`Event`] and [`Task`]: what happens, and what a process does by the clock.

use quorum::raft::NoAnswer;

use super::disk_work::Points;
use super::message::{Key, Message};

/// What a process does by the clock.
#[derive(Debug, Clone)]
pub(super) enum Task {
    Apply,
    Flush(Key),
    Flushed(Key),
    Fetch(i32),
    FetchTimeout(i32, u64),
    /// Of the log that is being cut for the answer of this leader: checkpoints are written, and
    /// then it is cut.
    WriteLowered(i32),
    Cut(i32),
    PollTimeout,
    Retry(u64),
    Register,
    Beat,
    /// A heartbeat out of turn.
    ReportWrites,
    /// Looks whether a full disk has room.
    Probe,
    Isr,
    LookAtIsr,
    LookAtIsrOnce,
    Load(Key),
    /// Deadlines of groups, under the leadership of this epoch.
    Groups(Key, i32),
    /// The transactional ids of a partition are read.
    LoadTransactions(Key),
    /// A time that the coordinator of this epoch has named.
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
    /// A disk has room again, and is as fast as it was.
    Repaired(usize),
    Straggler(usize),
    /// A leader dies at the wrong moment.
    Ambushed(usize),
    /// Two machines hear nothing of one another, for so long.
    Cut(usize, usize, u64),
    /// Some lose their leaderships.
    Drain(Vec<i32>),
    /// A broker is taken for gone.
    Unregister(usize),
    /// A broker stops as it should, to be started with other configs.
    Restart(usize),
    /// The administrator asks for voters that no quorum should have.
    WrongVoters,
    /// `min.insync.replicas` of the data is changed.
    Minimum(usize),
    /// A broker is taken for gone for good.
    Leaves(usize),
    /// Where nobody may lead, somebody shall.
    AnyLeader,
    /// The power fails, in half of the machines at least.
    PowerFails,
    /// Who has them instead dies.
    OvertakerDies(usize),
    Heal,
}
