//! Applies committed metadata to a broker's replicas: opens and removes logs, and changes roles.
//! Mirrors `broker::cluster::metadata` and `broker::partition::registry`.
//!
//! As in `broker::partition::lost`, a replica with a missing or unreadable log withdraws by
//! proposing an ISR without itself.

use std::sync::Arc;

use protocol::{ErrorCode, Str, Uuid};
use quorum::MetadataImage;
use quorum::controller::IsrChange;
use quorum::image::{PartitionImage, TopicImage};
use replica::{Assignment, Changed, Replica, Rules};
use storage::log::OpenError;
use storage::{DiskError, Folder, LogConfig};
use transactions::TRANSACTIONS_TOPIC;

use super::controller::Purpose;
use super::coordinator::Coordinator;
use super::event::Task;
use super::hosted::Hosted;
use super::machine::{Offline, Process};
use super::message::{Call, Key};
use super::replication::Throttle;
use super::world::World;
use super::{MAX_LAG_MS, Mistake, OFFSETS_TOPIC, admin};

/// The id of all topics under the planted bug that identifies topics by name.
pub(super) const BY_NAME: &str = "any";
/// Request timeout, allowing for controller failover.
const TIMEOUT_MS: u64 = 2_000;

pub(super) fn assignment(partition: &PartitionImage) -> Assignment {
    Assignment {
        leader: partition.leader,
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        replicas: Arc::clone(&partition.replicas),
        isr: Arc::clone(&partition.isr),
    }
}

fn open(
    process: &Process,
    id: i32,
    (topic, key, topic_id): (&TopicImage, Key, &str),
    (rules, config): (Rules, LogConfig),
    partition: &PartitionImage,
    (now, wall): (i64, i64),
) -> Result<Hosted, OpenError> {
    let (log, _) = process.log_dir.open_log(&topic.name, key.1, topic_id, config, wall)?;
    let high_watermark = process.log_dir.high_watermark(&topic.name, key.1);
    let replica =
        Replica::open(id, log, rules, assignment(partition), &partition.elr, high_watermark, now);
    Ok(Hosted::new(topic.name.to_string(), replica))
}

impl Process {
    fn withdrawals(&self, id: i32) -> Vec<IsrChange> {
        let image = &self.applied;
        let withdraws = |key: &Key, of: &PartitionImage| match self.offline.get(key) {
            Some(Offline::Lost) => reports_loss(of, id),
            Some(Offline::Unreadable) => counts_on(of, id) && others_have_all(image, of, id),
            Some(Offline::Waits | Offline::MayOpen) => false,
            None => {
                let hosted = self.partitions.get(key);
                let failed = hosted.is_some_and(|hosted| hosted.read_failed.take());
                failed && of.leader == id && others_have_all(image, of, id)
            }
        };
        let topics = image.topics().iter();
        let partitions =
            topics.flat_map(|topic| topic.iter().map(move |(index, of)| ((topic.id, index), of)));
        let due = partitions.filter(|(key, of)| withdraws(key, of));
        due.map(|(key, of)| without(key, of, id)).collect()
    }
}

/// Whether a replica without its log has to withdraw.
fn reports_loss(partition: &PartitionImage, id: i32) -> bool {
    let is_known = partition.emptied_replicas.contains(&id);
    partition.replicas.len() > 1 && (counts_on(partition, id) || !is_known)
}

/// Returns whether the replica is the leader or is eligible for a clean election.
fn counts_on(partition: &PartitionImage, id: i32) -> bool {
    let lists = [&partition.isr, &partition.elr, &partition.last_known_elr];
    partition.leader == id || lists.iter().any(|ids| ids.contains(&id))
}

fn others_have_all(image: &MetadataImage, partition: &PartitionImage, id: i32) -> bool {
    let mut holders = partition.isr.iter().chain(partition.elr.iter());
    holders.any(|other| *other != id && image.is_active(*other))
}

fn without(key: Key, partition: &PartitionImage, id: i32) -> IsrChange {
    let others = partition.isr.iter().filter(|other| **other != id);
    IsrChange {
        topic_id: key.0,
        partition: key.1,
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        isr: others.map(|other| (*other, -1)).collect(),
    }
}

fn folder(topic: &str, key: Key, topic_id: String) -> Folder {
    Folder { topic: topic.to_owned(), partition: key.1, topic_id: Some(topic_id) }
}

/// The broker only logs per-directory errors. In the simulation they stop the process.
fn worst(errors: Vec<DiskError>) -> Result<(), DiskError> {
    errors.into_iter().find(|error| !error.is_transient()).map_or(Ok(()), Err)
}

impl World {
    pub(super) fn apply(&mut self, machine: usize) -> Result<(), String> {
        let early = self.has(Mistake::OpensBeforeRegistered);
        let noted = self.has(Mistake::EpochNotedUnflushed);
        let flush = self.plan.flush_before_ack && !noted;
        let behind = self.machines[machine].behind_until.saturating_sub(self.now());
        if behind > 0 {
            self.task(machine, behind, Task::Apply);
            return Ok(());
        }
        let Some(process) = self.process(machine) else { return Ok(()) };
        process.applying = false;
        let image = Arc::clone(&process.newest);
        let known = image.broker(machine as i32);
        let registered = process.broker_epoch >= 0
            && known.is_some_and(|broker| broker.epoch >= process.broker_epoch);
        let acts = registered || process.opened || (early && known.is_some());
        if acts && let Err(error) = self.act_on(machine, &image, registered, flush || noted) {
            return self.disk_failed(machine, &error);
        }
        let Some(process) = self.process(machine) else { return Ok(()) };
        process.applied = image;
        self.look_at_polls(machine, None)
    }

    fn act_on(
        &mut self,
        machine: usize,
        image: &Arc<MetadataImage>,
        registered: bool,
        durable: bool,
    ) -> Result<(), DiskError> {
        let late = self.has(Mistake::OpensBeforeRemoving);
        let Some(process) = self.process(machine) else { return Ok(()) };
        if registered {
            process.epoch_file.note(process.broker_epoch, durable)?;
        }
        if !process.opened {
            self.put_strays_aside(machine, image)?;
        }
        if !late {
            self.remove_what_leaves(machine, image)?;
        }
        let topics: Vec<Arc<TopicImage>> = image.topics().iter().cloned().collect();
        for topic in topics {
            let before = self.process(machine).and_then(|process| {
                process.applied.topic_by_id(&topic.id).map(|known| Arc::ptr_eq(known, &topic))
            });
            let same = before == Some(true) && !matches!(self.bug, Some(super::Bug::Replica(_)));
            let rules = self.rules(machine, image, &topic);
            for (index, partition) in topic.iter() {
                if self.overlooks(machine, (topic.id, index)) {
                    continue;
                }
                let min_insync_replicas = partition.effective_min_isr(rules.min_insync_replicas);
                let rules = Rules { min_insync_replicas, ..rules };
                self.host(machine, &topic, (topic.id, index), partition, (same, rules))?;
            }
        }
        if late {
            self.remove_what_leaves(machine, image)?;
        }
        self.dirs_are_their_own(machine);
        self.forget_deleted(machine, image);
        Ok(())
    }

    /// Planted bug: ignores partitions added to a known topic.
    fn overlooks(&mut self, machine: usize, key: Key) -> bool {
        let mistaken = self.has(Mistake::AddedPartitionsIgnored);
        let Some(process) = self.process(machine).filter(|_| mistaken) else { return false };
        let known = process.applied.topic_by_id(&key.0);
        if known.is_some_and(|topic| topic.partition(key.1).is_none()) {
            process.unnoticed.insert(key);
        }
        process.unnoticed.contains(&key)
    }

    /// Reconciles one partition with the image.
    fn host(
        &mut self,
        machine: usize,
        topic: &TopicImage,
        key: Key,
        partition: &PartitionImage,
        (same, rules): (bool, Rules),
    ) -> Result<(), DiskError> {
        let (now, _) = self.clocks(machine);
        let Some(process) = self.process(machine) else { return Ok(()) };
        if !partition.replicas.contains(&(machine as i32)) {
            return Ok(());
        }
        if let Some(hosted) = process.partitions.get_mut(&key) {
            if same && *hosted.replica.rules() == rules {
                // Unrelated changes must not wake waiters.
                return Ok(());
            }
            let configured = hosted.replica.set_rules(rules);
            self.react_to(machine, key, configured);
            let Some(process) = self.process(machine) else { return Ok(()) };
            let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
            let changed =
                hosted.replica.assign_with_eligible(assignment(partition), &partition.elr, now);
            self.react_to(machine, key, changed);
        } else if !self.open_partition(machine, topic, key, partition, rules)? {
            return Ok(());
        }
        let marks = Throttle::marks(self.plan.throttle, machine as i32, key.1, partition);
        if let Some(process) = self.process(machine)
            && let Some(hosted) = process.partitions.get_mut(&key)
        {
            hosted.marks = marks;
        }
        self.role_taken(machine, key);
        Ok(())
    }

    /// Returns a machine's monotonic and wall clock times.
    pub(super) fn clocks(&self, machine: usize) -> (i64, i64) {
        let (of, now) = (&self.machines[machine], self.now());
        (of.mono(now) as i64, of.wall(now))
    }

    fn rules(&self, machine: usize, image: &MetadataImage, topic: &TopicImage) -> Rules {
        let process = self.machines[machine].process.as_ref();
        let started_with = process.map_or(self.plan.min_isr, |process| process.started_with);
        Rules {
            min_insync_replicas: admin::min_isr_of(image, topic, started_with),
            flush_before_ack: self.plan.flush_before_ack,
            max_lag_ms: MAX_LAG_MS,
            compacted: self.plan.is_compacted(&topic.name),
        }
    }

    /// Opens a partition's log unless it is known to be offline. Returns whether it is open.
    pub(super) fn open_partition(
        &mut self,
        machine: usize,
        topic: &TopicImage,
        key: Key,
        partition: &PartitionImage,
        rules: Rules,
    ) -> Result<bool, DiskError> {
        let Some(process) = self.process(machine) else { return Ok(false) };
        let known = process.offline.get(&key);
        if matches!(known, Some(Offline::Waits | Offline::Unreadable))
            || self.has_lost(machine, topic, (key, partition))
        {
            return Ok(false);
        }
        let by_name = self.has(Mistake::FoldersByName);
        let topic_id = if by_name { BY_NAME.to_owned() } else { key.0.to_string() };
        let (config, clocks) = (self.log_config(&topic.name), self.clocks(machine));
        let (unsynced, disk) =
            (self.has(Mistake::FoundIsNotSynced), self.machines[machine].disk.clone());
        let Some(process) = self.process(machine) else { return Ok(false) };
        if unsynced {
            disk.break_sync();
        }
        let of = (topic, key, &*topic_id);
        let opened = open(process, machine as i32, of, (rules, config), partition, clocks);
        disk.repair_sync();
        match opened {
            Ok(hosted) => {
                self.opened(machine, key, hosted);
                Ok(true)
            }
            Err(OpenError::Disk(error)) if error.leaves_in_doubt() => Err(error),
            Err(what) => {
                self.say(|| format!("{machine} cannot open {key:?}: {what}"));
                self.not_opened(machine, (&topic.name, key), &what)?;
                Ok(false)
            }
        }
    }

    fn opened(&mut self, machine: usize, key: Key, mut hosted: Hosted) {
        hosted.is_compacted = self.plan.is_compacted(&hosted.topic);
        let log = hosted.replica.log();
        let range = log.start_offset()..log.end_offset();
        let disk = &self.machines[machine].disk;
        let own = disk.look(|| self.checker.topics.holds_its_own(machine, key, &hosted));
        self.checker.note(own);
        let Some(process) = self.process(machine) else { return };
        process.offline.remove(&key);
        process.partitions.insert(key, hosted);
        self.say(|| format!("{machine} opens {} with {range:?}", key.1));
        self.machines[machine].ends.remove(&key);
        self.opened_has_all(machine, key);
    }

    fn not_opened(
        &mut self,
        machine: usize,
        (topic, key): (&str, Key),
        what: &OpenError,
    ) -> Result<(), DiskError> {
        let replaces = self.has(Mistake::UnreadableLogReplaced);
        let Some(process) = self.process(machine) else { return Ok(()) };
        let full = matches!(what, OpenError::Disk(error) if error.is_transient());
        let offline = match what {
            OpenError::Disk(error) if full => {
                process.gate.lock().refused(error);
                Offline::Waits
            }
            _ if replaces => Offline::MayOpen,
            _ => Offline::Unreadable,
        };
        process.offline.insert(key, offline);
        if offline == Offline::MayOpen {
            process.log_dir.put_aside(topic, key.1, None)?;
            // The unreadable data has been moved aside.
            self.machines[machine].disk.fail_reads_in(None);
            self.task(machine, 1, Task::Apply);
        }
        self.look_at_gate(machine);
        Ok(())
    }

    fn log_config(&self, topic: &str) -> LogConfig {
        let is_internal = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC].contains(&topic);
        LogConfig {
            // A coordinator's largest write must fit in a segment.
            segment_bytes: self.plan.segment_bytes.max(if is_internal { 1_200 } else { 0 }),
            index_interval_bytes: 100,
            delete: !is_internal,
            retention_ms: -1,
            retention_bytes: self.plan.retention_bytes,
            ..LogConfig::default()
        }
    }

    /// Returns whether a replica has lost its log without the controller knowing.
    pub(super) fn has_lost(
        &mut self,
        machine: usize,
        topic: &TopicImage,
        (key, partition): (Key, &PartitionImage),
    ) -> bool {
        if self.has(Mistake::RemovedFolderAccepted) {
            return false;
        }
        let Some(process) = self.process(machine) else { return false };
        let lost = reports_loss(partition, machine as i32)
            && process.log_dir.has_lost(&topic.name, key.1).unwrap_or(false);
        if lost && process.offline.insert(key, Offline::Lost).is_none() {
            let name = (topic.name.to_string(), key.1);
            self.say(|| format!("{machine}'s folder of {name:?} is gone"));
            if !self.machines[machine].removed.contains(&name) {
                let what =
                    format!("{machine} is missing a directory of {name:?} that was never removed");
                self.checker.note(Err(what));
            }
        }
        lost
    }

    /// Reports this broker's unusable replicas. The outcome appears in the metadata, and rejected
    /// requests are retried.
    pub(super) fn withdraw(&mut self, machine: usize) {
        // Reads fail because the machine has crashed, though the simulation kills it only at its
        // next write.
        if self.machines[machine].disk.has_stopped() {
            return;
        }
        let Some(process) = self.process(machine).filter(|process| !process.withdrawing) else {
            return;
        };
        let changes = process.withdrawals(machine as i32);
        if changes.is_empty() {
            return;
        }
        process.withdrawing = true;
        let epoch = process.broker_epoch;
        self.say(|| format!("{machine} withdraws: {changes:?}"));
        let call = Call::Alter { broker: machine as i32, epoch, changes };
        self.call(machine, call, Purpose::Withdrawal, TIMEOUT_MS);
    }

    /// Moves aside directories that no topic in `image` claims, mirroring
    /// `broker::partition::housekeeping`.
    pub(super) fn put_strays_aside(
        &mut self,
        machine: usize,
        image: &MetadataImage,
    ) -> Result<(), DiskError> {
        let forgets = self.has(Mistake::DeletionForgotten);
        let by_name = self.has(Mistake::FoldersByName);
        let keeps = self.has(Mistake::RemovedStayInCheckpoints);
        let id = machine as i32;
        let Some(process) = self.process(machine) else { return Ok(()) };
        let log_dir = &process.log_dir;
        let mut strays = if forgets { Vec::new() } else { log_dir.folders()? };
        strays.retain(|Folder { topic, partition, topic_id }| {
            let by_id = topic_id.as_deref().filter(|_| !by_name);
            !image.claims(id, topic, *partition, by_id)
        });
        if !keeps {
            log_dir.forget_others(|topic, partition| image.claims(id, topic, partition, None))?;
        }
        worst(log_dir.put_all_aside(&strays))?;
        let mut names = log_dir.disk().list(log_dir.path())?;
        names.retain(|name| name.ends_with("-stray"));
        process.strays = names;
        process.opened = true;
        Ok(())
    }

    /// Removes unassigned replicas and their directories. Runs first because their names may be
    /// reused.
    pub(super) fn remove_what_leaves(
        &mut self,
        machine: usize,
        image: &MetadataImage,
    ) -> Result<(), DiskError> {
        let by_name = self.has(Mistake::OpensBeforeRemoving);
        let of_any_id = self.has(Mistake::FoldersByName);
        let id = machine as i32;
        let Some(process) = self.process(machine) else { return Ok(()) };
        let offline = process.offline.extract_if(.., |key, _| !image.hosts(id, &key.0, key.1));
        let offline: Vec<Key> = offline.map(|(key, _)| key).collect();
        let leaves = process.partitions.extract_if(.., |key, _| !image.hosts(id, &key.0, key.1));
        let mut leaves: Vec<(Key, Hosted)> = leaves.collect();
        let mut folders = Vec::new();
        for key in offline {
            if let Some(topic) = process.applied.topic_by_id(&key.0) {
                folders.push(folder(&topic.name, key, key.0.to_string()));
            }
        }
        for (key, hosted) in &mut leaves {
            // Waiters are notified below.
            let _: Changed = hosted.replica.remove();
            let name = image.topic(&hosted.topic).filter(|_| by_name);
            let topic_id = name.map_or(key.0, |topic| topic.id).to_string();
            let topic_id = if of_any_id { BY_NAME.to_owned() } else { topic_id };
            folders.push(folder(&hosted.topic, *key, topic_id));
        }
        if !folders.is_empty() {
            worst(process.log_dir.remove_logs(&folders))?;
        }
        for (key, mut hosted) in leaves {
            self.say(|| format!("{machine} removes {}-{} of {}", hosted.topic, key.1, key.0));
            let waits = std::mem::take(&mut hosted.waits);
            if let Some(process) = self.process(machine) {
                process.keep_former(key, hosted);
            }
            self.fail_waits(machine, key, waits, ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        Ok(())
    }

    /// Drops the offsets of topics deleted since the last image.
    pub(super) fn forget_deleted(&mut self, machine: usize, image: &MetadataImage) {
        let Some(process) = self.process(machine) else { return };
        let before = process.applied.topics().iter();
        let deleted = before.filter(|topic| image.topic_by_id(&topic.id).is_none());
        let deleted: Vec<(Str, Uuid)> =
            deleted.map(|topic| (topic.name.clone(), topic.id)).collect();
        if !deleted.is_empty() && !self.has(Mistake::OffsetsByName) {
            self.forget_offsets(machine, &deleted);
        }
    }

    /// Starts the fetcher or coordinator for a new role, and checks a new leader.
    pub(super) fn role_taken(&mut self, machine: usize, key: Key) {
        let migration = self.plan.migration();
        let Some(process) = self.process(machine) else { return };
        let Some(hosted) = process.partitions.get_mut(&key) else { return };
        let epoch = hosted.replica.assignment().leader_epoch;
        if !hosted.replica.is_leader() {
            hosted.coordinator = None;
            let leader = hosted.replica.assignment().leader;
            if hosted.replica.is_follower() {
                self.task(machine, 0, Task::Fetch(leader));
            }
            return self.take_transactions(machine, key, None);
        }
        if hosted.led_from.0 == epoch {
            return;
        }
        hosted.led_from = (epoch, hosted.replica.log().end_offset());
        let (loads, of_transactions) = (hosted.is_offsets(), hosted.is_transactions());
        if loads {
            let new = Coordinator::new(epoch, hosted.is_compacted);
            hosted.coordinator.insert(new).migration = migration;
        }
        let Some(process) = &self.machines[machine].process else { return };
        let Some(hosted) = process.partitions.get(&key) else { return };
        self.machines[machine].disk.look(|| self.checker.leads(machine, key, hosted));
        self.say(|| format!("{machine} leads {} {} in epoch {epoch}", key.1, key.0));
        self.inherits(machine, key);
        if of_transactions {
            self.take_transactions(machine, key, Some(epoch));
        }
        if loads {
            let delay = self.random.u64(1..30);
            self.task(machine, delay, Task::Load(key));
        }
    }

    /// Loads committed state before serving groups.
    pub(super) fn load_coordinator(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let skips = self.has(Mistake::CoordinatorServesUnloaded);
        let hasty = self.has(Mistake::CoordinatorServesUncommitted);
        let forgets = self.has(Mistake::SessionsForgotten);
        let now = self.group_now(machine);
        let Some(process) = &mut self.machines[machine].process else { return Ok(()) };
        let image = Arc::clone(&process.applied);
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        let log = hosted.replica.log();
        let (start, end) = (log.start_offset(), log.end_offset());
        let leads = hosted.replica.is_leader();
        if leads && hosted.replica.high_watermark().offset < end && !(skips || hasty) {
            // Uncommitted records may still be lost.
            self.task(machine, 5, Task::Load(key));
            return self.show_committed(machine, key);
        }
        let Some(process) = &mut self.machines[machine].process else { return Ok(()) };
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        let epoch = hosted.replica.assignment().leader_epoch;
        let batches = if skips { Ok(Vec::new()) } else { hosted.batches(start, end) };
        let batches = match batches {
            Ok(batches) => batches,
            Err(_) if self.machines[machine].disk.stops() => {
                self.die_in_call(machine);
                return Ok(());
            }
            Err(_) if self.machines[machine].disk.is_faulty() => {
                self.task(machine, 50, Task::Load(key));
                return Ok(());
            }
            Err(what) => return Err(what),
        };
        let Some(coordinator) = &mut hosted.coordinator else { return Ok(()) };
        if leads && coordinator.epoch == epoch && !coordinator.loaded {
            coordinator.load(&batches, now, &image)?;
            if forgets {
                coordinator.wakes.clear();
            }
            self.checker.coordinator_loaded(key, epoch, coordinator)?;
            self.task(machine, 1, Task::Groups(key, epoch));
        }
        Ok(())
    }
}
