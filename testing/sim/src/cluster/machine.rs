//! [`Machine`]: a disk and clocks, and the process that runs on it.

use std::collections::BTreeSet;

use protocol::Uuid;
use quorum::identity::{Identity, IdentityError};
use quorum::node::Founding;
use quorum::raft::Voter;

use super::holders::Ends;
use super::node::CLUSTER_ID;
use super::process::Process;
use crate::clock::MachineClock;
use crate::seams::Seeded;
use sim_disk::{SimDisk, data_dir};

/// 2026, in milliseconds since 1970.
const WALL_MS: i64 = 1_780_000_000_000;

/// A machine with its disk and clocks.
#[derive(Debug)]
pub(super) struct Machine {
    pub(super) id: usize,
    pub(super) directory_id: Uuid,
    pub(super) disk: SimDisk,
    /// A copy of the disk that an administrator has made.
    pub(super) backup: Option<SimDisk>,
    /// `None` while it is down.
    pub(super) process: Option<Process>,
    /// Where the logs ended that its last process had open.
    pub(super) ends: Ends,
    /// Raised by every start: what an earlier life wanted is of no use.
    pub(super) life: u64,
    /// Raised by every new deadline of the quorum's node.
    pub(super) alarm: u64,
    pub(super) paused_until: u64,
    /// Until then it does not act on metadata.
    pub(super) behind_until: u64,
    /// The offset of the image that this life's quorum node published last.
    pub(super) published: u64,
    /// Syncs take this long.
    pub(super) sync_ms: u64,
    /// Never goes back, but may be fast or slow.
    pub(super) time: MachineClock,
    /// What people set.
    pub(super) wall_offset_ms: i64,
    /// The disk is another than the one before, and not known to be whole again.
    pub(super) replaced: bool,
    /// The epoch in which the administrator last asked for its broker to be unregistered: that may still happen, however late.
    pub(super) unregistered_in: Option<i64>,
    /// The folder of the metadata was emptied: it must not start.
    pub(super) emptied: bool,
    /// Partitions' folders that somebody has removed.
    pub(super) removed: BTreeSet<(String, i32)>,
    /// Whether it may begin a cluster: with its first disk alone.
    pub(super) founding: Founding,
    pub(super) seed: u64,
}

impl Machine {
    pub(super) fn new(id: usize, seed: u64, random: &mut fastrand::Rng) -> Self {
        let mut machine = Self {
            id,
            directory_id: Uuid::ZERO,
            disk: SimDisk::new(0),
            backup: None,
            process: None,
            ends: Ends::new(),
            life: 0,
            alarm: 0,
            paused_until: 0,
            behind_until: 0,
            published: 0,
            sync_ms: 2,
            time: MachineClock::new(random),
            wall_offset_ms: 0,
            replaced: false,
            unregistered_in: None,
            emptied: false,
            removed: BTreeSet::new(),
            founding: Founding::Allowed,
            seed,
        };
        machine.new_disk(random);
        machine.founding = Founding::Allowed;
        machine
    }

    /// An empty disk in place of the old one.
    pub(super) fn new_disk(&mut self, random: &mut fastrand::Rng) {
        self.disk = SimDisk::new(random.u64(..));
        // Nothing can go wrong with an empty disk that works.
        let identity = self.identity(Seeded(random.fork()));
        self.directory_id = identity.map_or(Uuid::ZERO, |identity| identity.directory_id);
        (self.backup, self.emptied) = (None, false);
        self.ends.clear();
        self.founding = Founding::Forbidden;
    }

    pub(super) fn identity(&self, mut entropy: Seeded) -> Result<Identity, IdentityError> {
        let (id, dir) = (self.id as i32, data_dir());
        Identity::establish(&self.disk, &dir, id, Some(CLUSTER_ID), &mut entropy)
    }

    pub(super) fn replica(&self) -> Voter {
        Voter { id: self.id as i32, directory_id: self.directory_id }
    }

    pub(super) fn mono(&self, now: u64) -> u64 {
        self.time.at(now)
    }

    pub(super) fn wall(&self, now: u64) -> i64 {
        WALL_MS + self.time.at(now) as i64 + self.wall_offset_ms
    }

    /// What it is about, for who follows a run.
    pub(super) fn state(&self) -> String {
        let Some(process) = &self.process else { return format!("{} is down", self.id) };
        let mut out = format!("{}: altering {}", self.id, process.altering);
        for (key, hosted) in &process.partitions {
            let (log, next) = (hosted.replica.log(), hosted.replica.next_fetch());
            let (end, mark) = (log.end_offset(), hosted.replica.high_watermark().offset);
            let (failing, flush) = (hosted.failing, hosted.flush_queued);
            let leads = hosted.replica.is_leader();
            out += &format!(
                "\n  {}-{}: end {end}, mark {mark}, leads {leads}, {next:?}, failing {failing:?}, {flush}, {} flushes",
                hosted.topic,
                key.1,
                hosted.flushing.len()
            );
        }
        out
    }
}
