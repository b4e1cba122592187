//! [`Process`]: a broker, voter or observer of the quorum, that runs on a machine.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use protocol::Uuid;
use quorum::MetadataImage;
use quorum::node::QuorumNode;
use storage::{EpochFile, LogDir, Reserve, WriteGate};

use super::calls::PendingCall;
use super::fetcher::Fetcher;
use super::hosted::Hosted;
use super::message::Key;
use super::polls::Poll;
use super::throttle::Rates;
use super::transaction_markers::Marking;
use super::transaction_verify::Verifying;

/// What becomes of a log that could not be opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Offline {
    /// The disk has no room.
    Waits,
    /// There is room again.
    MayOpen,
    /// Its folder is gone, with records, and the controller does not know yet.
    Lost,
    /// It cannot be read. The next process opens it, if it can.
    Unreadable,
}

/// A running broker.
#[derive(Debug)]
pub(super) struct Process {
    pub(super) quorum: QuorumNode,
    pub(super) log_dir: LogDir,
    /// Whether the disk takes writes, as this process has found.
    pub(super) gate: Arc<Mutex<WriteGate>>,
    pub(super) reserve: Arc<Reserve>,
    /// The disk is full, and is looked at now and then.
    pub(super) probing: bool,
    pub(super) epoch_file: EpochFile,
    pub(super) incarnation: Uuid,
    /// `min.insync.replicas` of its own configs.
    pub(super) started_with: usize,
    /// What the folder remembers, -1 for nothing.
    pub(super) previous_epoch: i64,
    /// -1 until it is registered.
    pub(super) broker_epoch: i64,
    /// The newest committed image, and the one that is acted on.
    pub(super) newest: Arc<MetadataImage>,
    pub(super) applied: Arc<MetadataImage>,
    pub(super) applying: bool,
    /// Logs are opened.
    pub(super) opened: bool,
    pub(super) serving: bool,
    /// Wants to stop, since.
    pub(super) stopping: Option<u64>,
    /// When the controller last answered a heartbeat of the stop.
    pub(super) stop_answered: u64,
    pub(super) partitions: BTreeMap<Key, Hosted>,
    /// The partitions that housekeeping has still to look at, as they were when it began.
    pub(super) to_clean: Vec<Key>,
    /// Partitions that have left, and that housekeeping or a flush still holds.
    pub(super) former: BTreeMap<Key, Hosted>,
    /// Partitions whose logs could not be opened.
    pub(super) offline: BTreeMap<Key, Offline>,
    /// Partitions that this process takes no notice of (a mistake on purpose).
    pub(super) unnoticed: BTreeSet<Key>,
    /// Folders that were out of the way when this process had looked through what it found.
    pub(super) strays: Vec<String>,
    pub(super) fetchers: BTreeMap<i32, Fetcher>,
    pub(super) calls: BTreeMap<u64, PendingCall>,
    pub(super) polls: Vec<Poll>,
    /// Markers that coordinators here have sent.
    pub(super) marking: BTreeMap<u64, Marking>,
    /// What waits until a transaction's coordinator has agreed.
    pub(super) verifying: BTreeMap<u64, Verifying>,
    /// How fast followers are filled that are not in sync.
    pub(super) sending: Mutex<Rates>,
    /// How fast this broker's own replicas are.
    pub(super) taking: Mutex<Rates>,
    /// Proposals of in-sync replicas are under way.
    pub(super) altering: bool,
    /// The controller is being told that replicas hold nothing.
    pub(super) withdrawing: bool,
    pub(super) isr_due: bool,
    pub(super) next_id: u64,
}

impl Process {
    pub(super) fn id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id
    }

    /// What the image that is acted on says of a broker, as far as a leader needs it.
    pub(super) fn registration(&self, id: i32) -> Option<replica::Registration> {
        let broker = self.applied.broker(id)?;
        Some(replica::Registration { epoch: broker.epoch, in_service: broker.is_active() })
    }
}
