//! Injects process, disk, clock and network faults. A disk is wiped only if other replicas have its
//! data.
//!
//! Targeted faults force races that random ones rarely hit:
//!
//! - [`Alone`] isolates a leader until it is the only ISR member. Leader eligibility (KIP-966)
//!   depends on registrations and `min.insync.replicas`, on which leader and controller may
//!   disagree.
//! - [`Ambush`] delays a message until it is stale. A follower's messages must not count for a
//!   later incarnation with an empty disk (KIP-903), and a leader's old request must not apply
//!   after a newer one.
//! - Delayed metadata makes a broker miss an entire leader epoch and lead again with stale follower
//!   state.
//! - [`Heir`] briefly elects a replica with unreplicated records. It must not serve them, because
//!   they are later lost.

use std::sync::Arc;

use quorum::identity::METADATA_DIR;
use quorum::image::PartitionImage;
use quorum::node::Input;
use sim_disk::data_dir;
use storage::checkpoint::{self, PartitionName};
use storage::{Disk, DiskError};

use super::event::Event;
use super::fault::Fault;
use super::machine::{Machine, Offline, Process};
use super::message::{Call, Key, Message};
use super::world::World;
use super::{DATA_TOPIC, MAX_LAG_MS, Mistake, OFFSETS_TOPIC, SESSION_MS};

/// Time without a fetch after which followers have left the ISR.
const SHRUNK_MS: u64 = MAX_LAG_MS as u64 + 300;

fn remove_metadata(machine: &Machine) -> Result<(), DiskError> {
    machine.disk.remove_dir(&data_dir().join(METADATA_DIR))?;
    machine.disk.sync_dir(&data_dir())
}

/// Returns `false` if a log failed to open or is about to fail, since its replica then withdraws.
pub(super) fn can_be_read(machine: &Machine) -> bool {
    let withdraws = |process: &Process| {
        process.withdrawing
            || process.offline.values().any(|of| *of == Offline::Unreadable)
            || process.partitions.values().any(|hosted| hosted.read_failed.get())
    };
    !machine.disk.rejects_reads() && !machine.process.as_ref().is_some_and(withdraws)
}

/// Returns the partitions with checkpointed durable records.
fn partitions_with_records(machine: &Machine) -> Vec<PartitionName> {
    let file = data_dir().join("recovery-point-offset-checkpoint");
    let points = machine.disk.look(|| checkpoint::read(&machine.disk, &file)).unwrap_or_default();
    points.into_iter().filter(|(_, offset)| *offset > 0).map(|(name, _)| name).collect()
}

fn remove_partitions(machine: &Machine, partitions: &[PartitionName]) -> Result<(), DiskError> {
    for (topic, partition) in partitions {
        machine.disk.remove_dir(&data_dir().join(format!("{topic}-{partition}")))?;
    }
    machine.disk.sync_dir(&data_dir())
}

/// A leader that receives no follower fetches.
#[derive(Debug, Clone, Copy)]
pub(super) struct Alone {
    leader: usize,
    until: u64,
}

/// The message that triggers the fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ambush {
    /// An ISR expansion request.
    Join,
    /// A follower fetch.
    Fetch,
    /// An ISR expansion request that is redelivered after the follower has left again.
    Echo,
}

/// The next two leaders of the group partition.
#[derive(Debug, Clone, Copy)]
pub(super) struct Heir {
    first: usize,
    second: usize,
}

impl World {
    /// Injects a fault and schedules the next.
    pub(super) fn fault(&mut self) -> Result<(), String> {
        if self.healed {
            return Ok(());
        }
        let delay = self.random.u64(20..self.plan.fault_every_ms);
        self.at(delay, Event::Fault);
        let victim = self.victim();
        if let Some(fault) = self.draw() {
            return self.happens(fault, victim);
        }
        Ok(())
    }

    fn draw(&mut self) -> Option<Fault> {
        let faults = self.plan.scenario.faults();
        let sum: u32 = faults.iter().map(|(_, weight)| weight).sum();
        let mut draw = self.random.u32(..sum.max(1));
        let drawn = faults.iter().find(|(_, weight)| match draw.checked_sub(*weight) {
            Some(rest) => {
                draw = rest;
                false
            }
            None => true,
        });
        drawn.map(|(fault, _)| *fault)
    }

    fn happens(&mut self, fault: Fault, victim: usize) -> Result<(), String> {
        let until = self.now() + self.random.u64(50..4_000);
        let one_at_a_time = self.plan.one_at_a_time();
        let up = self.machines[victim].process.is_some();
        match fault {
            Fault::Kill | Fault::Power => {
                if up && (!one_at_a_time || self.is_spare(victim)) {
                    self.die(victim, fault == Fault::Power);
                }
            }
            Fault::KillInCall | Fault::PowerInCall => {
                if up && !one_at_a_time {
                    self.stop_in_call(victim, fault == Fault::PowerInCall);
                }
            }
            Fault::AllPower if one_at_a_time => {}
            Fault::AllPower => self.lose_power(),
            Fault::PowerAndDisk => self.lose_power_and_disk(),
            Fault::Split => self.split(victim, until),
            Fault::Cut => self.cut_some(victim, until),
            Fault::Pause => {
                self.say(|| format!("{victim} pauses until {until}"));
                let paused_until = &mut self.machines[victim].paused_until;
                *paused_until = until.max(*paused_until);
            }
            Fault::Clock => self.jump(victim),
            Fault::LostDisk => self.lose_disk(),
            Fault::OldDisk => self.old_disk(),
            Fault::EmptiedFolder => self.empty_dir(victim),
            Fault::RemovedFolders => self.remove_dirs(victim),
            Fault::FailedReads => self.fail_reads(victim),
            Fault::FullDisk => self.fill_disk(victim),
            Fault::FailedSync => self.fail_sync(victim),
            Fault::SlowDisk => self.slow_down(victim),
            Fault::Stop if up && (!one_at_a_time || self.is_spare(victim)) => {
                return self.stop(victim);
            }
            Fault::Stop => {}
            Fault::Reassign => self.reassign(),
            Fault::Elect => self.elect(),
            Fault::Unclean => self.elect_uncleanly(),
            Fault::Resign => return self.resign(victim),
            Fault::Delete => self.delete_topic(),
            Fault::AddPartition => self.add_partition(),
            Fault::Minimum => self.change_minimum(),
            Fault::Unregister => self.unregister(victim),
            Fault::Voters => return self.change_voters(),
            Fault::Behind => self.fall_behind(victim),
            Fault::Ambush => self.lie_in_wait(),
            Fault::Echo => self.ambush = Some(Ambush::Echo),
            Fault::Heir => self.bequeath(),
            Fault::Alone => self.leave_alone(),
        }
        Ok(())
    }

    /// Picks the quorum leader, a partition leader or a random machine.
    fn victim(&mut self) -> usize {
        let anybody = self.random.usize(..self.machines.len());
        match self.random.u8(..3) {
            0 => self.controller().unwrap_or(anybody),
            1 => {
                let image = self.checker.metadata.newest();
                let leader = image.and_then(|image| Some(image.partition(DATA_TOPIC, 0)?.leader));
                leader.and_then(|leader| usize::try_from(leader).ok()).unwrap_or(anybody)
            }
            _ => anybody,
        }
    }

    /// Stops the machine or process during disk I/O.
    fn stop_in_call(&mut self, victim: usize, power: bool) {
        let disk = &self.machines[victim].disk;
        let calls = disk.calls() + self.random.u64(1..40);
        if power {
            disk.stop_after_calls(calls);
        } else {
            disk.kill_after_calls(calls);
        }
        if !power && self.plan.scenario.loses_power() && self.random.bool() {
            // The next incarnation may read data that is not yet durable.
            let delay = self.random.u64(50..3_000);
            self.at(delay, Event::PowerFails);
        }
    }

    /// Cuts power to all or half of the machines.
    pub(super) fn lose_power(&mut self) {
        if self.healed {
            return;
        }
        let all = self.random.bool();
        for machine in 0..self.machines.len() {
            if self.machines[machine].process.is_some() && (all || self.random.bool()) {
                self.die(machine, true);
            }
        }
    }

    /// Steps the wall clock, or the monotonic clock as after a suspend.
    fn jump(&mut self, victim: usize) {
        let wall = self.random.i64(-3_600_000..3_600_000);
        let asleep = if self.random.bool() { self.random.i64(0..6_000) } else { 0 };
        self.say(|| format!("{victim}'s clock jumps by {wall}, and {asleep}"));
        let of = &mut self.machines[victim];
        of.wall_offset_ms += wall;
        of.time.jump(asleep);
    }

    fn resign(&mut self, victim: usize) -> Result<(), String> {
        let to = self.random.usize(..self.plan.controllers) as i32;
        let leader = self.controller().unwrap_or(victim);
        let input = if self.random.bool() { Input::Resign } else { Input::Transfer { to } };
        self.hand_in(leader, vec![input])
    }

    /// Returns whether a machine's disk can safely be lost. All its data must be on other readable,
    /// eligible replicas, the last replaced disk must have caught up, and no unregistration may be
    /// pending.
    pub(super) fn is_spare(&mut self, victim: usize) -> bool {
        let Some(image) = self.checker.metadata.newest() else { return false };
        let id = victim as i32;
        let others_have = |key: Key, of: &PartitionImage| {
            // A replica may not have reported its removed directory yet.
            let has_log = |member: &i32| self.end_at(*member as usize, &key).is_some();
            of.isr.iter().any(|member| *member != id && has_log(member))
        };
        let spare = image.topics().len() > 1
            && image
                .topics()
                .iter()
                .all(|topic| topic.iter().all(|(index, of)| others_have((topic.id, index), of)));
        let known = |machine: &Machine| {
            let broker = image.broker(machine.id as i32);
            let process = machine.process.as_ref();
            broker.is_some_and(|broker| {
                broker.directory_id == machine.directory_id
                    && machine.unregistered_in != Some(broker.epoch)
                    && process.is_some_and(|process| process.broker_epoch == broker.epoch)
            })
        };
        let is_whole = |of: &Machine| (!of.replaced && of.unregistered_in.is_none()) || known(of);
        let leaves = |event: &Event| matches!(event, Event::Unregister(_));
        let known = !self.events.values().any(leaves)
            && self.machines.iter().all(|of| is_whole(of) && can_be_read(of));
        let spare = spare && known && (!self.votes(victim) || self.voters_are_whole());
        if spare {
            for of in &mut self.machines {
                (of.replaced, of.unregistered_in) = (false, None);
            }
        }
        spare
    }

    /// Sometimes fails other machines after a disk replacement, so that the empty one is contacted
    /// first.
    pub(super) fn and_others(&mut self, victim: usize) {
        if self.random.u8(..3) > 0 {
            return;
        }
        for machine in 0..self.machines.len() {
            let (dies, power) = (self.random.bool(), self.random.bool());
            if machine != victim && dies && self.machines[machine].process.is_some() {
                self.die(machine, power);
            }
        }
    }

    /// Restarts a machine with an empty disk.
    pub(super) fn lose_disk(&mut self) {
        let victim = self.random.usize(..self.machines.len());
        if self.is_spare(victim) {
            self.replace_disk(victim, 2_000);
            self.and_others(victim);
        }
    }

    /// Stops a machine and restarts it with an empty disk within `longest` ms.
    pub(super) fn replace_disk(&mut self, victim: usize, longest: u64) {
        self.say(|| format!("{victim} loses its disk"));
        self.go_down(victim, false);
        let mut random = self.random.fork();
        let of = &mut self.machines[victim];
        of.new_disk(&mut random);
        of.replaced = true;
        self.report.lost_disks += 1;
        let delay = self.random.u64(1..longest);
        self.at(delay, Event::Start(victim));
    }

    /// Cuts all power and wipes one disk. That machine has no logs to open, so it starts first.
    pub(super) fn lose_power_and_disk(&mut self) {
        let victim = self.random.usize(..self.machines.len());
        if !self.is_spare(victim) {
            return;
        }
        self.replace_disk(victim, 50);
        for machine in (0..self.machines.len()).filter(|machine| *machine != victim) {
            if self.machines[machine].process.is_some() {
                self.die(machine, true);
            }
            let opens_for = self.random.u64(..3 * SESSION_MS);
            self.machines[machine].behind_until = self.now() + opens_for;
        }
    }

    /// Snapshots a disk, or restores a snapshot from this or an earlier incarnation. Nodes that may
    /// have voted are never restored, since they would forget their vote.
    pub(super) fn old_disk(&mut self) {
        if self.plan.machines == self.plan.controllers {
            return;
        }
        let victim = self.random.usize(self.plan.controllers..self.plan.machines);
        let process = self.machines[victim].process.as_ref();
        if process.is_none_or(|process| process.broker_epoch < 0) {
            return;
        }
        if self.machines[victim].backup.is_none() {
            self.say(|| format!("{victim}'s disk is copied"));
            let disk = &self.machines[victim].disk;
            let copy = disk.copy(self.random.u64(..));
            if self.has(Mistake::CopyPassesForOriginal) {
                copy.pass_for(disk);
            }
            self.machines[victim].backup = Some(copy);
            return;
        }
        if !self.is_spare(victim) {
            return;
        }
        let Some(disk) = self.machines[victim].backup.take() else { return };
        self.say(|| format!("{victim} is given an old disk"));
        self.go_down(victim, false);
        let of = &mut self.machines[victim];
        of.disk = disk;
        of.ends.clear();
        of.replaced = true;
        self.report.old_disks += 1;
        let delay = self.random.u64(1..2_000);
        self.at(delay, Event::Start(victim));
        self.and_others(victim);
    }

    /// Empties a stopped broker's metadata directory. It must fail to start, because the disk keeps
    /// the identity under which it voted.
    pub(super) fn empty_dir(&mut self, victim: usize) {
        if !self.is_spare(victim) {
            return;
        }
        self.say(|| format!("{victim}'s folder of the metadata is emptied"));
        self.go_down(victim, false);
        let emptied = remove_metadata(&self.machines[victim]);
        self.checker.note(emptied.map_err(|e| e.to_string()));
        let of = &mut self.machines[victim];
        (of.emptied, of.replaced) = (true, true);
        let delay = self.random.u64(1..1_000);
        self.at(delay, Event::Start(victim));
        self.and_others(victim);
    }

    pub(super) fn fail_sync(&mut self, victim: usize) {
        self.say(|| format!("a sync of {victim} fails"));
        self.machines[victim].disk.fail_syncs(1);
    }

    pub(super) fn slow_down(&mut self, victim: usize) {
        self.machines[victim].sync_ms = self.random.u64(30..400);
        self.at(self.machines[victim].sync_ms * 8, Event::Repaired(victim));
    }

    pub(super) fn fill_disk(&mut self, victim: usize) {
        self.say(|| format!("{victim}'s disk is nearly full"));
        let room = self.random.usize(0..4_000);
        let disk = &self.machines[victim].disk;
        disk.set_capacity_bytes(disk.used_bytes() + room);
        let delay = self.random.u64(200..4_000);
        self.at(delay, Event::Repaired(victim));
    }

    pub(super) fn repaired(&mut self, machine: usize) {
        let sync_ms = self.plan.sync_ms;
        let of = &mut self.machines[machine];
        of.sync_ms = sync_ms;
        of.disk.set_capacity_bytes(usize::MAX);
        of.disk.fail_reads_in(None);
        let mut offline = of.process.iter().flat_map(|process| process.offline.values());
        if offline.any(|of| *of == Offline::Unreadable) {
            self.die(machine, false);
        }
    }

    /// Removes one or all partition directories of a stopped broker. Those in no checkpoint are
    /// kept, since their loss would be undetectable.
    pub(super) fn remove_dirs(&mut self, victim: usize) {
        if !self.is_spare(victim) {
            return;
        }
        self.go_down(victim, false);
        let mut had_records = partitions_with_records(&self.machines[victim]);
        self.random.shuffle(&mut had_records);
        if self.random.bool() {
            had_records.truncate(1);
        }
        self.say(|| format!("the folders of {had_records:?} are removed on {victim}"));
        self.report.removed_folders += had_records.len() as u32;
        let removed = remove_partitions(&self.machines[victim], &had_records);
        self.checker.note(removed.map_err(|e| e.to_string()));
        let image = self.checker.metadata.newest().map(Arc::clone);
        let of = &mut self.machines[victim];
        for (topic, partition) in &had_records {
            let id = image.as_ref().and_then(|image| Some(image.topic(topic)?.id));
            of.ends.retain(|key, _| Some(key.0) != id || key.1 != *partition);
        }
        of.removed.extend(had_records);
        of.replaced = true;
        let delay = self.random.u64(1..2_000);
        self.at(delay, Event::Start(victim));
        self.and_others(victim);
    }

    /// Makes a partition directory temporarily unreadable. A log that fails to open stays offline
    /// until a restart.
    pub(super) fn fail_reads(&mut self, victim: usize) {
        if !self.is_spare(victim) {
            return;
        }
        let had_records = partitions_with_records(&self.machines[victim]);
        let Some((topic, partition)) = self.random.choice(had_records) else { return };
        if self.random.bool() {
            self.die(victim, false);
        }
        self.say(|| format!("{victim} cannot read {topic}-{partition}"));
        let folder = data_dir().join(format!("{topic}-{partition}"));
        self.machines[victim].disk.fail_reads_in(Some(folder));
        let delay = self.random.u64(200..4_000);
        self.at(delay, Event::Repaired(victim));
    }

    /// Isolates a group of machines and clients that includes the victim.
    pub(super) fn split(&mut self, victim: usize, until: u64) {
        let all = self.machines.len();
        let everybody = all + self.clients.len() + 1;
        let mut group = vec![victim];
        for _ in 0..self.random.usize(0..=all / 2) {
            group.push(self.random.usize(..all));
        }
        // Clients are on either side.
        group.extend((all..everybody).filter(|_| self.random.bool()));
        self.say(|| format!("{group:?} are cut off until {until}"));
        self.network.split(&group, everybody, until);
    }

    /// Cuts individual links in one direction.
    pub(super) fn cut_some(&mut self, victim: usize, until: u64) {
        let deaf = self.random.bool();
        for other in 0..self.machines.len() + self.clients.len() {
            if self.random.u8(..3) > 0 {
                let (from, to) = if deaf { (other, victim) } else { (victim, other) };
                self.network.cut(from, to, until);
            }
        }
        self.say(|| format!("{victim} is {} until {until}", if deaf { "deaf" } else { "mute" }));
    }

    /// Partitions two machines from each other for `ms`.
    pub(super) fn cut_off(&mut self, one: usize, other: usize, ms: u64) {
        if !self.healed {
            self.network.cut_both(one, other, self.now() + ms);
        }
    }

    /// Isolates a leader, optionally raises the minimum ISR or unregisters a follower, then kills
    /// the leader.
    pub(super) fn leave_alone(&mut self) {
        let newest = self.checker.metadata.newest();
        let partition = newest.and_then(|image| image.partition(DATA_TOPIC, 0));
        let Some((leader, replicas)) = partition.map(|of| (of.leader, of.replicas.to_vec())) else {
            return;
        };
        let Ok(leader) = usize::try_from(leader) else { return };
        let changed = SHRUNK_MS + self.random.u64(50..500);
        let dies = match self.random.u8(..3) {
            0 if self.plan.least_min_isr == 1 => {
                self.data_minimum(1);
                self.at(changed, Event::Minimum(self.plan.replication_factor));
                changed + self.random.u64(20..200)
            }
            1 if self.plan.scenario.has(&[Fault::Unregister]) => {
                let mut replicas = replicas.iter().filter_map(|id| usize::try_from(*id).ok());
                if let Some(follower) = replicas.find(|id| *id != leader) {
                    self.at(changed, Event::Leaves(follower));
                }
                changed + self.random.u64(1_000..4_000)
            }
            _ => changed + self.random.u64(20..700),
        };
        self.say(|| format!("no follower fetches from {leader} for {dies} ms; then it dies"));
        self.alone = Some(Alone { leader, until: self.now() + dies });
        self.at(dies, Event::Ambushed(leader));
        self.at(dies + SESSION_MS + 500, Event::AnyLeader);
    }

    /// Returns whether a message is a blocked follower fetch.
    pub(super) fn is_left_out(&self, to: usize, message: &Message) -> bool {
        let waits = |alone: Alone| alone.leader == to && self.now() < alone.until;
        matches!(message, Message::Fetch { .. }) && !self.healed && self.alone.is_some_and(waits)
    }

    /// Arms one of the triggers.
    pub(super) fn lie_in_wait(&mut self) {
        self.ambush = Some(if self.random.bool() { Ambush::Join } else { Ambush::Fetch });
    }

    /// Returns whether the message triggers the fault. If so, it is delayed until the follower has
    /// restarted with an empty disk but cannot fetch yet. The leader may be killed soon after.
    pub(super) fn springs(&mut self, from: usize, to: usize, message: &Message) -> bool {
        let Some(ambush) = self.ambush else { return false };
        if ambush == Ambush::Echo {
            self.echoes(from, to, message);
            return false;
        }
        let (victim, leader) = match (ambush, message) {
            (Ambush::Join, Message::Call { call: Call::Alter { .. }, .. }) => {
                (self.joining(from, message), from)
            }
            (Ambush::Fetch, Message::Fetch { parts, .. }) => {
                let has_some = parts.iter().any(|(_, position)| position.offset > 0);
                (has_some.then_some(from), to)
            }
            _ => return false,
        };
        let Some(victim) = victim.filter(|victim| *victim != leader) else { return false };
        if self.healed || self.machines[victim].process.is_none() || !self.is_spare(victim) {
            return false;
        }
        self.ambush = None;
        // The empty disk registers once the old session expires. A leader soon repeats its
        // proposal.
        let delay = match ambush {
            Ambush::Join => self.random.u64(SESSION_MS..SESSION_MS + 450),
            Ambush::Fetch | Ambush::Echo => self.random.u64(SESSION_MS + 200..SESSION_MS + 2_000),
        };
        self.say(|| format!("{ambush:?} of {victim} at {leader} arrives in {delay} ms"));
        self.at(delay, Event::Arrives { from, to, message: message.clone() });
        self.replace_disk(victim, 60);
        let until = self.now() + delay + self.random.u64(50..600);
        self.network.cut(victim, leader, until);
        if self.random.bool() {
            let delay = delay + self.random.u64(5..300);
            self.at(delay, Event::Ambushed(leader));
        }
        true
    }

    /// Redelivers a matching message late. Meanwhile the follower is isolated, leaves the ISR and
    /// is asked to lead.
    fn echoes(&mut self, leader: usize, to: usize, message: &Message) {
        let Some(joins) = self.joining(leader, message).filter(|_| !self.healed) else { return };
        self.ambush = None;
        // After the follower joins, the leader needs the maximum lag time to notice that it is
        // gone.
        let (joined, lag) = (self.random.u64(30..150), MAX_LAG_MS as u64);
        let delay = joined + self.random.u64(lag + 100..2 * lag + 500);
        self.say(|| format!("that {joins} is in sync with {leader} is heard again in {delay} ms"));
        self.at(joined, Event::Cut(leader, joins, delay + 100));
        self.at(delay, Event::Arrives { from: leader, to, message: message.clone() });
        let elected = delay + self.random.u64(5..60);
        self.at(elected, Event::Drain(self.all_but(joins)));
    }

    /// Returns the broker that the message adds to the ISR.
    fn joining(&self, leader: usize, message: &Message) -> Option<usize> {
        let Message::Call { call: Call::Alter { changes, .. }, .. } = message else { return None };
        let image = &self.machines[leader].process.as_ref()?.applied;
        let added = changes.iter().find_map(|change| {
            let topic = image.topic_by_id(&change.topic_id)?;
            let known = topic.partitions.get(usize::try_from(change.partition).ok()?)?;
            let joins = |of: &&(i32, i64)| !known.isr.contains(&of.0);
            change.isr.iter().find(joins).map(|of| of.0)
        });
        added.and_then(|id| usize::try_from(id).ok()).filter(|id| *id < self.machines.len())
    }

    /// Suspends metadata application on `victim`.
    pub(super) fn fall_behind(&mut self, victim: usize) {
        let overtaken = self.random.bool();
        let victim = self.data_leader().filter(|_| overtaken).unwrap_or(victim);
        // The interim leader dies and is fenced when its session expires. Then the victim leads
        // again.
        let least = if overtaken { SESSION_MS + 1_000 } else { 100 };
        let behind = self.random.u64(least..4_500);
        let until = self.now() + behind;
        self.say(|| format!("{victim} acts on no metadata until {until}"));
        self.machines[victim].behind_until = until;
        if !overtaken {
            return;
        }
        // The next leader may lack some of the victim's records.
        let next = self.random.usize(..self.machines.len());
        self.network.cut(victim, next, self.now() + 400);
        let taken = self.random.u64(20..350);
        self.at(taken, Event::Drain(vec![victim as i32]));
        let given_back = taken + self.random.u64(20..500);
        self.at(given_back, Event::OvertakerDies(victim));
        // Either before or after its followers fetch from it again.
        let end = behind + self.random.u64(1..100);
        self.at(end, Event::Ambushed(victim));
    }

    /// Kills the interim leader.
    pub(super) fn overtaker_dies(&mut self, victim: usize) {
        if let Some(leader) = self.data_leader().filter(|leader| *leader != victim) {
            self.ambushed(leader);
        }
    }

    /// Returns the leader of the data topic's first partition.
    fn data_leader(&self) -> Option<usize> {
        let leader = self.checker.metadata.newest()?.partition(DATA_TOPIC, 0)?.leader;
        usize::try_from(leader).ok()
    }

    /// Kills the machine at the critical moment.
    pub(super) fn ambushed(&mut self, machine: usize) {
        let runs = !self.healed && self.machines[machine].process.is_some();
        if runs && (!self.plan.one_at_a_time() || self.is_spare(machine)) {
            self.die(machine, false);
        }
    }

    /// Moves the coordinator to a replica that is ahead of the third replica.
    pub(super) fn bequeath(&mut self) {
        let isr = self.checker.metadata.newest().and_then(|image| {
            let of = image.partition(OFFSETS_TOPIC, 0)?;
            let others = of.isr.iter().filter(|id| **id != of.leader);
            let others: Vec<usize> = others.filter_map(|id| usize::try_from(*id).ok()).collect();
            Some((usize::try_from(of.leader).ok()?, others))
        });
        let Some((leader, mut others)) = isr else { return };
        self.random.shuffle(&mut others);
        let [first, second, ..] = others[..] else { return };
        // For this long, writes reach only the first replica. Longer isolation would shrink the
        // ISR.
        let alone = self.random.u64(20..MAX_LAG_MS as u64 / 2);
        self.say(|| format!("{first} shall inherit from {leader}, and {second} from {first}"));
        self.network.cut_both(leader, second, self.now() + alone + 200);
        self.heir = Some(Heir { first, second });
        self.at(alone, Event::Drain(self.all_but(first)));
    }

    /// Isolates the interim leader, lets clients query it, then moves leadership away.
    pub(super) fn inherits(&mut self, machine: usize, key: Key) {
        let Some(Heir { first, second }) = self.heir.filter(|heir| heir.first == machine) else {
            return;
        };
        let hosted = self.machines[first].process.as_ref().and_then(|of| of.partitions.get(&key));
        if self.healed || !hosted.is_some_and(|hosted| hosted.is_offsets()) {
            return;
        }
        self.heir = None;
        let leads = self.random.u64(50..MAX_LAG_MS as u64);
        for other in (0..self.machines.len()).filter(|other| *other != first) {
            self.network.cut_both(first, other, self.now() + leads + 200);
        }
        self.at(leads, Event::Drain(self.all_but(second)));
    }
}
