//! Injects process, disk, clock and network faults. A disk loses data only if other replicas have it.

use std::net::Ipv4Addr;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use quorum::identity::METADATA_DIR;
use sim_disk::{SimDisk, data_dir};
use sim_runtime::net::{self, Delivery, Packet};
use sim_runtime::time::{Clock, elapsed_ms};
use storage::Disk;
use storage::checkpoint::{self, PartitionName};

use super::checks::progress::{unmet_cluster_condition, voters_are_healthy};
use super::checks::queues::STATE_TOPIC;
use super::fault::Fault;
use super::machine::{Command, Crash, Machine, host};
use super::plan::Absence;
use super::world::World;
use super::{
    BROKER_SESSION_MS, DATA_TOPIC, MAX_DELAY_MS, OFFSETS_TOPIC, admin, archiving, clients, one_in,
    sleep_ms, trace,
};
use crate::bugs;

/// A temporary absence lasts long enough for a quorum election and a session timeout.
const ABSENCE_MS: u64 = 6_000;

/// Injects random faults until the end of the fault phase.
pub(super) fn inject(world: &Rc<World>) {
    let faults = world.plan.scenario.faults().iter();
    let weighted: Vec<Fault> = faults.flat_map(|(fault, weight)| vec![*fault; *weight]).collect();
    loop {
        let remaining_ms = world.heal_ms.get().saturating_sub(elapsed_ms());
        let pause_ms = fastrand::u64(20..world.plan.fault_interval_ms);
        if remaining_ms <= pause_ms + 20 {
            return sleep_ms(remaining_ms);
        }
        sleep_ms(pause_ms);
        let fault = super::pick(&weighted);
        world.spawn(move |world| world.apply(fault));
    }
}

/// Decides the fate of a packet during the fault phase.
pub(super) fn disturb(world: &Rc<World>, packet: &Packet<'_>) -> Delivery {
    let is_lossy = world.plan.scenario.has(&[Fault::Cut]);
    match world.intercept(packet).or_else(|| world.slow_round(packet)) {
        Some(delay_ms) => Delivery::Delayed(Duration::from_millis(delay_ms)),
        None if is_lossy && one_in(600) => Delivery::Reset,
        None if is_lossy && one_in(150) => {
            Delivery::Delayed(Duration::from_millis(MAX_DELAY_MS >> fastrand::u8(..8)))
        }
        None => Delivery::Normal,
    }
}

/// Ends all faults. One machine may stay down.
pub(super) fn heal(world: &Rc<World>) {
    for machine in &world.machines {
        machine.controls.lock().calls_until_crash = None;
        machine.disk.borrow().fail_syncs(0);
    }
    if world.plan.absence == Absence::None {
        return;
    }
    if world.plan.absence == Absence::Permanent {
        // The image lacks changes that only the next quorum leader will commit.
        sleep_ms(ABSENCE_MS);
    }
    // A pending ISR change could leave the absent machine as the only member.
    world.converge(unmet_cluster_condition);
    let id = fastrand::usize(..world.machines.len());
    if world.plan.absence == Absence::Temporary {
        world.stop(id, Crash::Power, ABSENCE_MS, |_| {});
        sleep_ms(ABSENCE_MS - 100);
        let is_fenced = world.image().broker(id as i32).is_none_or(|broker| broker.fenced);
        assert!(is_fenced, "broker {id} is silent for {ABSENCE_MS} ms, and is not fenced");
    } else if world.is_redundant(id) && world.stop(id, Crash::Power, u64::MAX, |_| {}) {
        world.count("lost machines");
        world.lost_machine.set(Some(id));
        world.desired_voters.borrow_mut().remove(&id);
    }
}

/// Returns the partitions with checkpointed records. The loss of others is undetectable.
fn checkpointed_partitions(machine: &Machine) -> Vec<PartitionName> {
    let file = data_dir().join("recovery-point-offset-checkpoint");
    let offsets = checkpoint::read(&*machine.disk.borrow(), &file).unwrap_or_default();
    offsets.into_iter().filter(|(_, offset)| *offset > 0).map(|(name, _)| name).collect()
}

fn remove_durably(machine: &Machine, name: &str) {
    let disk = machine.disk.borrow();
    let removed = disk.remove_dir(&data_dir().join(name)).and_then(|()| disk.sync_dir(&data_dir()));
    removed.expect("the disk has just been reset");
}

impl World {
    fn apply(self: &Rc<Self>, fault: Fault) {
        let id = self.choose_target();
        let machine = &self.machines[id];
        let duration_ms = fastrand::u64(50..4_000);
        trace!("{fault:?} on {id} for {duration_ms} ms");
        match fault {
            Fault::Kill => self.crash_if_safe(id, Crash::Process),
            Fault::Power => self.crash_if_safe(id, Crash::Power),
            Fault::KillInCall => self.crash_in_call(id, Crash::Process),
            Fault::PowerInCall => self.crash_in_call(id, Crash::Power),
            Fault::AllPower => self.cut_power(),
            Fault::PowerAtCommit => self.races.arm_power_failure(),
            Fault::PowerAndDisk => self.cut_power_and_replace_disk(id),
            Fault::Split => self.split(id, duration_ms),
            Fault::Cut => self.cut_links(id, duration_ms),
            Fault::Pause => {
                let Some(process) = machine.process.get() else { return };
                process.freeze();
                self.last(duration_ms);
                process.resume();
            }
            Fault::Clock => self.step_clock(machine),
            Fault::LostDisk if self.becomes_redundant(id) => {
                self.replace_disk(id, 2_000);
                self.crash_others(id);
            }
            Fault::OldDisk => self.restore_old_disk(),
            Fault::Snapshot => self.restore_snapshot(id),
            Fault::OldVoter => self.restore_voter(),
            Fault::DamagedTail => self.damage_latest_writes(id),
            Fault::RemovedMetadata if self.becomes_redundant(id) => {
                self.lose_data(id, 1..1_000, |machine| {
                    remove_durably(machine, METADATA_DIR);
                    machine.lacks_metadata.set(true);
                });
            }
            Fault::RemovedPartitions if self.becomes_redundant(id) => self.remove_partitions(id),
            Fault::FailedReads if self.becomes_redundant(id) => self.fail_reads(id, duration_ms),
            Fault::DamagedSegments => self.crash_and_damage(id..id + 1),
            Fault::AllDamaged => self.crash_and_damage(0..self.machines.len()),
            Fault::FullDisk => {
                let disk = machine.disk.borrow().clone();
                self.count("full disks");
                machine.may_fail.set(true);
                disk.set_capacity_bytes(disk.used_bytes() + fastrand::usize(..2_000));
                self.last(duration_ms);
                disk.set_capacity_bytes(usize::MAX);
            }
            Fault::FailedSync => {
                machine.may_fail.set(true);
                machine.disk.borrow().fail_syncs(1);
                if self.last(fastrand::u64(100..1_500)) && fastrand::bool() {
                    // Only a power failure reveals what the failed sync has dropped.
                    self.crash_if_safe(id, Crash::Power);
                }
            }
            Fault::SlowDisk => {
                machine.controls.lock().sync_us = fastrand::u64(30_000..400_000);
                self.last(duration_ms);
                machine.controls.lock().sync_us = self.plan.sync_us;
            }
            Fault::Stop if self.may_crash(id) => {
                self.count("shutdowns");
                machine.send(Command::ShutDown);
            }
            Fault::Resign => {
                self.machines[self.controller().unwrap_or(id)].send(Command::ResignAsController);
            }
            Fault::Reassign => admin::reassign(self),
            Fault::LowerReplicationFactor if self.plan.resizes => {
                self.lower_replication_factor(duration_ms);
            }
            Fault::Elect => admin::elect(self),
            Fault::Unclean => admin::elect_uncleanly(self),
            Fault::Delete => admin::delete_topic(self),
            Fault::AddPartition => admin::add_partition(self),
            Fault::TopicConfig => admin::change_topic_config(self),
            Fault::MinIsr => admin::change_min_isr(self),
            Fault::Unregister => self.unregister(id, one_in(3)),
            Fault::Voters => admin::change_voters(self),
            Fault::TransactionVersion => admin::change_transaction_version(self),
            Fault::MetadataLag => self.lag_metadata(id),
            Fault::StaleFollowerRequest => self.races.arm_stale_follower_request(),
            Fault::StaleIsrChange => self.races.arm_stale_isr_change(),
            Fault::InterimLeader => self.elect_interim_leader(),
            Fault::IsolatedLeader => self.isolate_leader(),
            Fault::IsolatedCoordinator => self.elect_isolated_coordinator(),
            Fault::IdleReplacement => self.replace_idle_follower(),
            Fault::EligibleReplacement => self.replace_eligible_follower(),
            Fault::RepeatedReplacement => self.replace_follower_twice(),
            Fault::StoreOutage => {
                let machine = fastrand::bool().then_some(id);
                self.archives.service.interrupt(machine, self.end_of_fault(duration_ms));
            }
            Fault::Backup => archiving::admin::change_backups(self),
            Fault::Restore => archiving::admin::restore_topic(self),
            Fault::DeleteRestored => archiving::admin::delete_copy(self),
            Fault::DamagedObject => archiving::hazards::damage_object(self),
            Fault::WrongClock => archiving::hazards::set_wrong_clock(self, id, duration_ms),
            Fault::ClonedCluster => archiving::hazards::run_clone(self),
            Fault::LostCommittedRecords => self.lose_committed_records(),
            Fault::StaleLeader => self.replace_stale_leader(),
            Fault::LostDisk
            | Fault::RemovedMetadata
            | Fault::RemovedPartitions
            | Fault::FailedReads
            | Fault::LowerReplicationFactor
            | Fault::Stop => {}
        }
    }

    /// Sleeps while a fault lasts. Returns `false` if the fault phase has ended.
    pub(super) fn last(&self, duration_ms: u64) -> bool {
        sleep_ms(self.end_of_fault(duration_ms).saturating_sub(elapsed_ms()));
        elapsed_ms() < self.heal_ms.get()
    }

    fn end_of_fault(&self, duration_ms: u64) -> u64 {
        self.heal_ms.get().min(elapsed_ms() + duration_ms)
    }

    /// Picks the controller, the leader of a partition or a random machine.
    fn choose_target(&self) -> usize {
        let leader = match fastrand::u8(..6) {
            0 => self.controller(),
            1 | 2 => self.leader(DATA_TOPIC, 0),
            3 => self.leader(OFFSETS_TOPIC, 0),
            4 => self.leader(STATE_TOPIC, 0),
            _ => None,
        };
        leader.unwrap_or_else(|| fastrand::usize(..self.machines.len()))
    }

    /// Returns whether a machine's data can be lost. Every partition needs another readable replica
    /// in its ISR, and earlier losses must have been repaired.
    pub(super) fn is_redundant(&self, id: usize) -> bool {
        let image = self.image();
        let checker = self.checker.borrow();
        let is_intact = |machine: &Machine| {
            !machine.has_lost_data.get() && machine.controls.lock().unreadable.is_none()
        };
        // A standby copies its records from the archive, until a promotion is requested.
        let is_copy = image.is_standby() && checker.roles.requested.is_none();
        let has_copies = is_copy
            || image.topics().iter().all(|topic| {
                topic.iter().all(|(index, partition)| {
                    let mut others =
                        partition.isr.iter().map(|id| *id as usize).filter(|o| *o != id);
                    others.any(|other| checker.replicas.contains_key(&(other, (topic.id, index))))
                })
            });
        has_copies && self.machines.iter().all(is_intact) && voters_are_healthy(self)
    }

    /// Returns whether a broker serves, and its data can be lost.
    pub(super) fn is_replaceable(&self, id: usize) -> bool {
        self.machines[id].is_serving.get() && self.is_redundant(id)
    }

    /// Waits a few seconds for [`World::is_redundant`], since earlier faults rarely leave it true.
    pub(super) fn becomes_redundant(&self, id: usize) -> bool {
        for _ in 0..40 {
            if self.is_redundant(id) && self.machines[id].is_up() {
                return true;
            }
            if !self.last(fastrand::u64(50..150)) {
                break;
            }
        }
        false
    }

    fn may_crash(&self, id: usize) -> bool {
        let all_serve = || self.machines.iter().all(|machine| machine.is_serving.get());
        !self.plan.survives_only_one_crash() || (self.is_redundant(id) && all_serve())
    }

    pub(super) fn crash_if_safe(&self, id: usize, crash: Crash) {
        if self.may_crash(id) {
            self.crash(id, crash);
        }
    }

    fn crash_in_call(&self, id: usize, crash: Crash) {
        if self.plan.survives_only_one_crash() {
            return;
        }
        self.machines[id].next_crash.set(crash);
        self.machines[id].controls.lock().calls_until_crash = Some(fastrand::u32(..40));
        // The next process may rely on data that is not yet durable.
        let repeats = crash == Crash::Process && self.plan.scenario.loses_power();
        if repeats && fastrand::bool() && self.last(fastrand::u64(50..3_000)) {
            self.cut_power();
        }
    }

    /// Cuts the power of all or about half of the machines, at the same instant.
    pub(super) fn cut_power(&self) {
        let cuts_all = fastrand::bool();
        for machine in self.machines.iter().filter(|_| !self.plan.survives_only_one_crash()) {
            if let Some(process) = machine.process.get().filter(|_| cuts_all || fastrand::bool()) {
                machine.next_crash.set(Crash::Power);
                process.signal_kill();
            }
        }
    }

    /// Cuts all power and wipes one disk. That machine has no logs to recover, so it starts first.
    fn cut_power_and_replace_disk(self: &Rc<Self>, id: usize) {
        if !self.becomes_redundant(id) {
            return;
        }
        self.replace_disk(id, 50);
        for other in (0..self.machines.len()).filter(|other| *other != id) {
            self.restart_slowly(other);
        }
    }

    /// Cuts a machine's power. It soon votes again, but takes long to open its logs.
    pub(super) fn restart_slowly(self: &Rc<Self>, id: usize) {
        self.stop(id, Crash::Power, fastrand::u64(..300), |_| {});
        self.spawn(move |world| {
            sleep_ms(320);
            world.freeze_metadata(id, fastrand::u64(..5 * BROKER_SESSION_MS));
        });
    }

    /// Sometimes crashes other machines after a loss, so that the empty one is contacted first.
    fn crash_others(&self, id: usize) {
        let others = (0..self.machines.len()).filter(|other| *other != id && fastrand::bool());
        for other in others.take(if one_in(3) { usize::MAX } else { 0 }) {
            self.crash(other, super::pick(&[Crash::Process, Crash::Power]));
        }
    }

    /// Stops a machine, lets `remove` destroy data, and restarts it after `downtime_ms`.
    fn lose_data(&self, id: usize, downtime_ms: Range<u64>, remove: impl FnOnce(&Machine)) {
        let machine = &self.machines[id];
        if machine.process.get().is_some() {
            machine.has_lost_data.set(true);
            self.stop(id, Crash::Process, fastrand::u64(downtime_ms), remove);
            self.checker.borrow_mut().replicas.retain(|(machine, _), _| *machine != id);
        }
    }

    pub(super) fn replace_disk(&self, id: usize, longest_ms: u64) {
        self.lose_data(id, 1..longest_ms, |machine| self.install_empty_disk(machine));
    }

    fn install_empty_disk(&self, machine: &Machine) {
        self.count("lost disks");
        machine.disk.replace(SimDisk::new(fastrand::u64(..)));
        machine.backup.take();
        machine.lacks_metadata.set(false);
    }

    /// Stops a broker and unregisters it. It later registers again.
    pub(super) fn unregister(&self, id: usize, loses_disk: bool) {
        if !self.is_replaceable(id) {
            return;
        }
        let downtime_ms = 1_200..3_000;
        if loses_disk {
            self.lose_data(id, downtime_ms, |machine| self.install_empty_disk(machine));
        } else {
            self.machines[id].has_lost_data.set(true);
            self.stop(id, Crash::Process, fastrand::u64(downtime_ms), |_| {});
        }
        sleep_ms(200);
        admin::unregister(self, id);
    }

    /// Copies a disk, or restores an earlier copy. A node that may have voted is never restored,
    /// since it would forget its vote.
    fn restore_old_disk(&self) {
        let observers = &self.machines[self.plan.controllers..];
        let Some(machine) = fastrand::choice(observers).filter(|m| m.is_serving.get()) else {
            return;
        };
        let Some(backup) = machine.backup.take() else {
            let disk = machine.disk.borrow();
            let copy = disk.copy(fastrand::u64(..));
            if bugs::CopyMistakenForOriginal.is_active() {
                copy.pass_for(&disk);
            }
            return drop(machine.backup.replace(Some(copy)));
        };
        if self.is_redundant(machine.id) {
            self.count("old disks");
            self.lose_data(machine.id, 1..2_000, |machine| drop(machine.disk.replace(backup)));
            self.crash_others(machine.id);
        }
    }

    /// Removes one or all partition directories, as the error about a corrupt log advises.
    fn remove_partitions(&self, id: usize) {
        self.lose_data(id, 1..2_000, |machine| {
            let mut partitions = checkpointed_partitions(machine);
            fastrand::shuffle(&mut partitions);
            partitions.truncate(super::pick(&[1, usize::MAX]));
            for (topic, index) in partitions {
                self.count("removed partitions");
                remove_durably(machine, &format!("{topic}-{index}"));
            }
        });
        self.crash_others(id);
    }

    /// Makes a partition directory unreadable for a while. A log that fails to open stays offline
    /// until a restart.
    fn fail_reads(&self, id: usize, duration_ms: u64) {
        let machine = &self.machines[id];
        let Some((topic, index)) = fastrand::choice(checkpointed_partitions(machine)) else {
            return;
        };
        machine.may_fail.set(true);
        machine.controls.lock().unreadable = Some(data_dir().join(format!("{topic}-{index}")));
        if fastrand::bool() {
            self.crash(id, Crash::Process);
        }
        self.last(duration_ms);
        machine.has_lost_data.set(true);
        machine.controls.lock().unreadable = None;
        self.crash(id, Crash::Process);
    }

    /// Steps the wall clock, and sometimes the monotonic clock as after a suspend.
    fn step_clock(&self, machine: &Machine) {
        let clock = machine.clock.get();
        machine.clock.set(Clock {
            wall_offset_ms: fastrand::i64(-3_600_000..3_600_000),
            jumps_ms: clock.jumps_ms + if fastrand::bool() { fastrand::u64(..6_000) } else { 0 },
            ..clock
        });
        if let Some(process) = machine.process.get() {
            process.set_clock(machine.clock.get());
        }
    }

    /// Returns the hosts of the machines and the clients. The administrator reaches every machine.
    pub(super) fn hosts(&self) -> impl Iterator<Item = Ipv4Addr> + use<> {
        (0..self.machines.len()).map(host).chain(clients::hosts())
    }

    /// Drops all packets between two hosts.
    pub(super) fn disconnect(&self, one: Ipv4Addr, other: Ipv4Addr, duration_ms: u64) {
        net::cut(one, other, self.end_of_fault(duration_ms));
        net::cut(other, one, self.end_of_fault(duration_ms));
    }

    /// Partitions the network into a side with this machine and the rest.
    fn split(&self, id: usize, duration_ms: u64) {
        let (inside, outside): (Vec<_>, Vec<_>) =
            self.hosts().partition(|other| *other == host(id) || one_in(4));
        for (one, other) in inside.iter().flat_map(|one| outside.iter().map(move |o| (*one, *o))) {
            self.disconnect(one, other, duration_ms);
        }
    }

    /// Cuts most of a machine's links in one direction.
    fn cut_links(&self, id: usize, duration_ms: u64) {
        let is_inbound = fastrand::bool();
        for other in self.hosts().filter(|other| *other != host(id) && !one_in(3)) {
            let (from, to) = if is_inbound { (other, host(id)) } else { (host(id), other) };
            net::cut(from, to, self.end_of_fault(duration_ms));
        }
    }
}
