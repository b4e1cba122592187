//! A machine's disk and clocks, and the startup and crashes of its broker process. The process
//! recovers from disk and joins the metadata quorum as a voter or observer.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use protocol::Uuid;
use quorum::MetadataImage;
use quorum::controller::ControllerSettings;
use quorum::identity::{Identity, IdentityError};
use quorum::node::{Founding, Input, Limits, NodeConfig, QuorumNode};
use quorum::raft::Voter;
use sim_disk::{SimDisk, data_dir};
use storage::{BoundedDisk, Disk, DiskError, EpochFile, LogDir, Reserve, ReservedDisk, WriteGate};

use super::check::Ends;
use super::controller::PendingCall;
use super::event::{Event, Task};
use super::hosted::Hosted;
use super::message::Key;
use super::plan::Plan;
use super::replication::{Fetcher, Rates};
use super::serve::Poll;
use super::transaction_partitions::{Marking, Verifying};
use super::world::World;
use super::{Bug, Mistake, SESSION_MS};
use crate::clock::MachineClock;
use crate::quorum::machine::TIMING;
use crate::seams::{AnyConfig, Seeded};

/// 2026, in milliseconds since 1970.
const WALL_MS: i64 = 1_780_000_000_000;
/// Space reserved for metadata, scaled to logs of a few kilobytes.
const RESERVE_BYTES: u64 = 3_000;
/// Open log file limit, low enough to force constant eviction.
const KEPT_FILES: usize = 3;
pub(super) const CLUSTER_ID: &str = "simulated";

#[derive(Debug)]
pub(super) struct Machine {
    pub(super) id: usize,
    pub(super) directory_id: Uuid,
    pub(super) disk: SimDisk,
    /// An administrator's backup of the disk.
    pub(super) backup: Option<SimDisk>,
    /// `None` while it is down.
    pub(super) process: Option<Process>,
    /// End offsets of the logs that the last process had open.
    pub(super) ends: Ends,
    /// Incremented on each start, to invalidate the previous process's events.
    pub(super) life: u64,
    /// Incremented for each new deadline of the quorum node.
    pub(super) alarm: u64,
    pub(super) paused_until: u64,
    /// Metadata is not applied until this time.
    pub(super) behind_until: u64,
    /// Offset of the last image published by this process's quorum node.
    pub(super) published: u64,
    pub(super) sync_ms: u64,
    /// A monotonic clock that may drift.
    pub(super) time: MachineClock,
    /// Manual adjustment of the wall clock.
    pub(super) wall_offset_ms: i64,
    /// Whether the disk was replaced and is not yet known to have caught up.
    pub(super) replaced: bool,
    /// Broker epoch of the last unregister request, which may take effect arbitrarily late.
    pub(super) unregistered_in: Option<i64>,
    /// Whether the metadata directory was emptied, in which case startup must fail.
    pub(super) emptied: bool,
    /// Partition directories removed externally.
    pub(super) removed: BTreeSet<(String, i32)>,
    /// Whether it may bootstrap a cluster, which requires its original disk.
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

    pub(super) fn new_disk(&mut self, random: &mut fastrand::Rng) {
        self.disk = SimDisk::new(random.u64(..));
        // Cannot fail on a healthy, empty disk.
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

    /// Describes the machine's state for the trace.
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

    /// Starts the process. Startup is retried later after a disk error.
    pub(super) fn start(
        &mut self,
        now: u64,
        plan: &Plan,
        (started_with, bug): (usize, Option<Bug>),
        incarnation: Uuid,
    ) -> Result<(), String> {
        self.life += 1;
        let text = |error: &dyn std::fmt::Display| format!("machine {}: {error}", self.id);
        let has = |mistake| bug == Some(Bug::Broker(mistake));
        let dir = data_dir();
        if !has(Mistake::EmptiedFolderAccepted) {
            let entropy = Seeded(fastrand::Rng::with_seed(self.life));
            self.identity(entropy).map_err(|e| text(&e))?;
        }
        self.disk.make_durable(&dir).map_err(|e| text(&e))?;
        let disk: Arc<dyn Disk> =
            Arc::new(BoundedDisk::new(Arc::new(self.disk.clone()), KEPT_FILES));
        let log_dir = LogDir::open(Arc::clone(&disk), &dir).map_err(|e| text(&e))?;
        let gate = Arc::new(Mutex::new(WriteGate::default()));
        let told = Arc::clone(&gate);
        let released = move |error: &DiskError| {
            told.lock().refused(error);
        };
        let file = dir.join("metadata.reserve");
        let reserve = Reserve::open(Arc::clone(&disk), &file, RESERVE_BYTES, Box::new(released));
        let disk: Arc<dyn Disk> = Arc::new(ReservedDisk(Arc::clone(&reserve)));
        let epoch_file = EpochFile::open(Arc::clone(&disk), &data_dir()).map_err(|e| text(&e))?;
        let noted = epoch_file.epoch();
        let previous_epoch = log_dir.clean_shutdown_epoch().unwrap_or(-1).max(noted);
        if has(Mistake::FoundIsNotSynced) {
            self.disk.break_sync();
        }
        let quorum = self.open_quorum(now, plan, (started_with, bug), disk);
        self.disk.repair_sync();
        let quorum = quorum?;
        let image = Arc::clone(quorum.image());
        self.published = image.offset();
        self.process = Some(Process {
            quorum,
            log_dir,
            gate,
            reserve,
            probing: false,
            epoch_file,
            incarnation,
            started_with,
            previous_epoch,
            broker_epoch: -1,
            newest: Arc::clone(&image),
            applied: image,
            applying: false,
            opened: false,
            serving: false,
            stopping: None,
            stop_answered: 0,
            partitions: BTreeMap::new(),
            to_clean: Vec::new(),
            former: BTreeMap::new(),
            offline: BTreeMap::new(),
            unnoticed: BTreeSet::new(),
            strays: Vec::new(),
            fetchers: BTreeMap::new(),
            calls: BTreeMap::new(),
            polls: Vec::new(),
            marking: BTreeMap::new(),
            verifying: BTreeMap::new(),
            sending: Mutex::new(Rates::new(plan.throttle, self.mono(now))),
            taking: Mutex::new(Rates::new(plan.throttle, self.mono(now))),
            altering: false,
            withdrawing: false,
            isr_due: false,
            next_id: self.life << 40,
        });
        Ok(())
    }

    pub(super) fn open_quorum(
        &self,
        now: u64,
        plan: &Plan,
        (started_with, bug): (usize, Option<Bug>),
        disk: Arc<dyn Disk>,
    ) -> Result<QuorumNode, String> {
        let again = bug == Some(Bug::Broker(Mistake::FoundsAgain));
        let founding = if again { Founding::Allowed } else { self.founding };
        let mut initial_voters = plan.initial_voters.clone();
        if again {
            // A broker identifies itself with its current directory id.
            let own = initial_voters.iter_mut().filter(|voter| voter.id == self.id as i32);
            own.for_each(|voter| *voter = self.replica());
        }
        let config = NodeConfig {
            node_id: self.id as i32,
            directory_id: self.directory_id,
            cluster_id: CLUSTER_ID.into(),
            initial_voters,
            is_voter: self.id < plan.controllers,
            timing: TIMING,
            controller: ControllerSettings {
                session_timeout_ms: SESSION_MS,
                min_insync_replicas: started_with,
                ..ControllerSettings::default()
            },
            seed: self.seed ^ self.life,
        };
        let limits = Limits {
            compact_from_bytes: plan.compact_from_bytes,
            keep_bytes: plan.compact_from_bytes / 4,
            max_fetch_bytes: 1 << 20,
        };
        let dir = data_dir().join(Path::new("__cluster_metadata"));
        let now = self.mono(now);
        let schema = Arc::new(AnyConfig);
        let opened = QuorumNode::open_as(founding, config, schema, disk, &dir, now, limits);
        let mut node = opened.map_err(|e| format!("machine {}: {e}", self.id))?;
        if self.founding == Founding::Forbidden {
            // A replaced disk needs bootstrap contacts, since all initial voters may be gone.
            node.add_contacts(0..plan.machines as i32);
        }
        Ok(node)
    }
}

/// The state of a log that could not be opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Offline {
    /// The disk is full.
    Waits,
    /// Disk space is available again.
    MayOpen,
    /// The directory and its records are gone, and the controller does not know yet.
    Lost,
    /// Retried only after a restart.
    Unreadable,
}

/// A running broker.
#[derive(Debug)]
pub(super) struct Process {
    pub(super) quorum: QuorumNode,
    pub(super) log_dir: LogDir,
    /// Tracks whether the disk accepts writes.
    pub(super) gate: Arc<Mutex<WriteGate>>,
    pub(super) reserve: Arc<Reserve>,
    /// Whether the full disk is being probed periodically.
    pub(super) probing: bool,
    pub(super) epoch_file: EpochFile,
    pub(super) incarnation: Uuid,
    /// `min.insync.replicas` from the static config.
    pub(super) started_with: usize,
    /// The broker epoch stored on disk, or -1.
    pub(super) previous_epoch: i64,
    /// -1 until it is registered.
    pub(super) broker_epoch: i64,
    /// The newest committed image, which may not have been applied yet.
    pub(super) newest: Arc<MetadataImage>,
    pub(super) applied: Arc<MetadataImage>,
    pub(super) applying: bool,
    /// Whether the logs have been opened.
    pub(super) opened: bool,
    pub(super) serving: bool,
    /// Start time of the controlled shutdown.
    pub(super) stopping: Option<u64>,
    /// Time of the last heartbeat response during shutdown.
    pub(super) stop_answered: u64,
    pub(super) partitions: BTreeMap<Key, Hosted>,
    /// Partitions remaining in this housekeeping pass, as of its start.
    pub(super) to_clean: Vec<Key>,
    /// Removed partitions still held by housekeeping or a flush.
    pub(super) former: BTreeMap<Key, Hosted>,
    /// Partitions whose logs could not be opened.
    pub(super) offline: BTreeMap<Key, Offline>,
    /// Partitions ignored because of an injected bug.
    pub(super) unnoticed: BTreeSet<Key>,
    /// Stray directories found by the startup scan.
    pub(super) strays: Vec<String>,
    pub(super) fetchers: BTreeMap<i32, Fetcher>,
    pub(super) calls: BTreeMap<u64, PendingCall>,
    pub(super) polls: Vec<Poll>,
    /// Markers sent by this broker's coordinators.
    pub(super) marking: BTreeMap<u64, Marking>,
    /// Appends awaiting transaction verification.
    pub(super) verifying: BTreeMap<u64, Verifying>,
    /// Leader-side replication throttle.
    pub(super) sending: Mutex<Rates>,
    /// Follower-side replication throttle.
    pub(super) taking: Mutex<Rates>,
    /// Whether an ISR change is in flight.
    pub(super) altering: bool,
    /// Whether a report of lost replicas is in flight.
    pub(super) withdrawing: bool,
    pub(super) isr_due: bool,
    pub(super) next_id: u64,
}

impl Process {
    pub(super) fn id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id
    }

    /// Returns a broker's registration from the applied image.
    pub(super) fn registration(&self, id: i32) -> Option<replica::Registration> {
        let broker = self.applied.broker(id)?;
        Some(replica::Registration { epoch: broker.epoch, in_service: broker.is_active() })
    }
}

impl World {
    pub(super) fn start(&mut self, machine: usize) -> Result<(), String> {
        if self.machines[machine].process.is_some() || self.absent == Some(machine) {
            return Ok(());
        }
        let incarnation = Uuid::from_random(self.random.u128(..));
        let (now, bug) = (self.now(), self.bug);
        let started_with = if self.plan.lax == Some(machine) { 1 } else { self.started_with };
        let started =
            self.machines[machine].start(now, &self.plan, (started_with, bug), incarnation);
        if let Err(what) = started {
            self.say(|| format!("{machine} cannot start: {what}"));
            let of = &mut self.machines[machine];
            if of.emptied {
                // The failure is expected. Give the machine a disk with a new identity.
                self.replace_disk(machine, 500);
                return Ok(());
            }
            if of.disk.is_faulty() || of.disk.stops() {
                let power = of.disk.loses_power();
                self.go_down(machine, power);
                self.at(200, Event::Start(machine));
                return Ok(());
            }
            return Err(what);
        }
        self.say(|| format!("{machine} starts"));
        for (delay, task) in [
            (1, Task::Register),
            (50, Task::LookAtIsr),
            (100, Task::Duties),
            (400, Task::Housekeeping),
        ] {
            self.task(machine, delay, task);
        }
        self.hand_in(machine, vec![Input::Tick])
    }

    /// Handles a machine or process crash during a disk call.
    pub(super) fn die_in_call(&mut self, machine: usize) {
        let power = self.machines[machine].disk.loses_power();
        self.die(machine, power);
    }

    /// Kills the process or cuts the power, and schedules a restart.
    pub(super) fn die(&mut self, machine: usize, power: bool) {
        self.machines[machine].replaced |= self.plan.one_at_a_time();
        self.say(|| format!("{machine} dies{}", if power { " of a power failure" } else { "" }));
        self.go_down(machine, power);
        self.report.deaths += 1;
        let longest = if self.random.bool() { 100 } else { 4_000 };
        let delay = if self.healed { 1 } else { self.random.u64(1..longest) };
        self.at(delay, Event::Start(machine));
    }

    pub(super) fn go_down(&mut self, machine: usize, power: bool) {
        let of = &mut self.machines[machine];
        if let Some(process) = of.process.take() {
            let ends = process.partitions.iter();
            of.ends.extend(ends.map(|(key, hosted)| (*key, hosted.replica.log().end_offset())));
        }
        // Invalidate events scheduled by the previous process.
        of.life += 1;
        if power {
            of.disk.crash();
        } else {
            of.disk.kill();
        }
    }
}
