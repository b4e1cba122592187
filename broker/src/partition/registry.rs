//! All partitions of this broker.
//!
//! Applies a metadata image to the partitions.
//!
//! Opens assigned partitions and updates those already open.
//!
//! Handling of replicas in failed log directories.
//!
//! Selects the log directory for opening, creating and removing logs.
//!
//! The startup scan of the log directories.

#[cfg(test)]
mod change_tests;
#[cfg(test)]
mod failure_tests;
#[cfg(test)]
mod lost_tests;
#[cfg(test)]
pub(super) mod tests;
mod view;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use parking_lot::{Mutex, RwLock};
use planted_bugs::planted;
use protocol::{ErrorCode, Uuid};
use quorum::MetadataImage;
use quorum::image::{PartitionImage, TopicChange, TopicImage};
use replica::{Assignment, Replica, Rules};
use storage::log::{OpenError, RecoveryReport};
use storage::{DiskError, Folder, Log, LogDir, Writes};
use tokio::sync::{Notify, watch};

use super::archived::ArchiveState;
use super::catch_up::KnownPoint;
use super::directories::{Directories, Directory, Key, Placement};
use super::followed::{has_origin, has_orphans};
use super::hosted::Partition;
use super::housekeeping::RetentionPause;
use super::lost_files::restore_topic_ids;
use super::moves::Moves;
use super::removed::{Removal, may_be_last_intact};
use super::resignations::is_leader_or_candidate;
use super::resume::ResumeQueue;
use super::settings::TopicSettings;
use super::sole_replicas::SoleReplicas;
use crate::clock::Clock;
use crate::config::{Configs, keys};
use crate::metrics::Metrics;
use crate::platform::thread;
use crate::throttle::{Marks, Throttles};

pub(super) use view::Slot;
pub(crate) use view::{HostedTopic, PartitionsView};

/// This broker's partitions, kept in sync with the metadata image.
#[derive(Debug)]
pub(crate) struct Partitions {
    pub(super) node_id: i32,
    directories: Directories,
    pub(super) moves: Moves,
    pub(crate) resumes: ResumeQueue,
    pub(super) retention_pause: RetentionPause,
    pub(super) known_point: Mutex<KnownPoint>,
    configs: Arc<Configs>,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) metrics: Arc<Metrics>,
    throttles: Throttles,
    view: RwLock<Arc<PartitionsView>>,
    /// The last applied image. The lock serializes updates.
    applied: Mutex<Arc<MetadataImage>>,
    /// Replicas with lost logs, and their counts of unanswered withdrawals.
    pub(super) resignation_attempts: Mutex<BTreeMap<(Uuid, i32), u32>>,
    pub(super) sole_replicas: Mutex<SoleReplicas>,
    /// Incremented for every applied image.
    changes: watch::Sender<u64>,
    /// Notified when a follower of any partition can join the ISR.
    isr_expansion_needed: Notify,
}

/// Log loading threads per CPU. They mostly wait for the disk.
const OPENERS_PER_CPU: usize = 2;
/// Up to this many partitions are opened without extra threads.
const OPEN_INLINE: usize = 4;

/// A desired partition: topic, currently hosted state, settings and index.
type DesiredPartition<'a> =
    (&'a Arc<TopicImage>, Option<&'a Arc<HostedTopic>>, &'a Arc<TopicSettings>, i32);

impl Partitions {
    pub(crate) fn new(
        node_id: i32,
        directories: Directories,
        configs: Arc<Configs>,
        clock: Arc<dyn Clock>,
        metrics: Arc<Metrics>,
    ) -> Self {
        metrics.offline_log_dirs.set(directories.offline() as i64);
        Self {
            node_id,
            sole_replicas: Mutex::new(SoleReplicas::read(node_id, &directories.first().log_dir)),
            directories,
            moves: Moves::default(),
            resumes: ResumeQueue::default(),
            retention_pause: RetentionPause::default(),
            known_point: Mutex::default(),
            configs,
            clock,
            throttles: Throttles::new(&metrics),
            metrics,
            view: RwLock::default(),
            applied: Mutex::default(),
            resignation_attempts: Mutex::default(),
            changes: watch::Sender::new(0),
            isr_expansion_needed: Notify::new(),
        }
    }

    /// Subscribes to applied images and log directory moves.
    pub(crate) fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    pub(super) fn notify_of_change(&self) {
        self.changes.send_modify(|count| *count += 1);
    }

    /// Notified when some partition's in-sync replicas may grow.
    pub(crate) fn isr_expansion_needed(&self) -> &Notify {
        &self.isr_expansion_needed
    }

    /// Updates the under-replicated partitions metric.
    pub(crate) fn count_under_replicated(&self) {
        let view = self.view();
        let under_replicated = view.online().filter(|partition| partition.is_under_replicated());
        self.metrics.under_replicated.set(under_replicated.count() as i64);
    }

    pub(crate) fn throttles(&self) -> &Throttles {
        &self.throttles
    }

    /// Returns Unix time in milliseconds.
    pub(super) fn now_ms(&self) -> i64 {
        self.clock.now_ms()
    }

    /// Returns the settings of a topic, which need not have a replica here. Blocks.
    pub(super) fn topic_settings(&self, topic_id: &Uuid) -> Option<TopicSettings> {
        let image = self.applied_image();
        let topic = image.topic_by_id(topic_id)?;
        Some(TopicSettings::resolve(&self.configs, &image, topic))
    }

    pub(crate) fn directories(&self) -> &Directories {
        &self.directories
    }

    /// Returns a snapshot of all topics.
    pub(crate) fn view(&self) -> Arc<PartitionsView> {
        Arc::clone(&self.view.read())
    }

    /// A partition that this broker serves.
    ///
    /// # Errors
    /// As [`HostedTopic::partition`].
    pub(crate) fn get(&self, topic: &str, index: i32) -> Result<Arc<Partition>, ErrorCode> {
        let view = self.view();
        let topic = view.by_name(topic).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
        topic.partition(index).cloned()
    }

    /// Applies `image`: opens new logs, updates leaders and configs, and removes deleted replicas.
    /// Blocks on disk. A log that fails to open takes only its partition offline.
    pub(crate) fn apply(&self, image: &Arc<MetadataImage>) {
        self.apply_locked(&mut self.applied.lock(), image);
    }

    /// Runs `work` exclusively of image application, so no log is opened or removed. The caller
    /// must not hold a partition lock.
    pub(super) fn with_image_lock(&self, work: impl FnOnce()) {
        let _applying = self.applied.lock();
        work();
    }

    /// Returns the image that the partitions follow. Blocks while one is being applied.
    pub(crate) fn applied_image(&self) -> Arc<MetadataImage> {
        Arc::clone(&self.applied.lock())
    }

    /// Gives replicas that have finished their restore the roles that the metadata assigns. Blocks.
    ///
    /// # Errors
    /// If their log start offsets cannot be made durable. They are then still restoring.
    pub(crate) fn finish_restore(&self, restored: &[Arc<Partition>]) -> Result<(), DiskError> {
        self.for_each_directory(LogDir::checkpoint)?;
        let applied = self.applied.lock();
        for partition in restored {
            let topic = applied.topic_by_id(&partition.topic_id);
            let state = topic.and_then(|topic| topic.partition(partition.index));
            // The metadata may have changed since the replica was prepared for its role.
            let is_leader = state.is_some_and(|state| state.leader == self.node_id);
            if partition.was_followed() || (is_leader && partition.has_orphans()) {
                continue;
            }
            partition.inner.lock().archive.is_restoring = false;
            partition.set_has_copied(false);
            if let Some(state) = state {
                partition.assign(state, self.clock.monotonic_ms() as i64);
            }
        }
        // Fetchers look for new followers only in topics whose entry was replaced.
        let mut next = PartitionsView::clone(&self.view());
        for id in restored.iter().map(|it| it.topic_id).collect::<BTreeSet<_>>() {
            if let Some(topic) = next.by_id(&id) {
                next.insert(Arc::new(HostedTopic::clone(topic)));
            }
        }
        self.publish(next);
        Ok(())
    }

    /// Opens logs that lacked space or descriptors, or have since withdrawn. Blocks on disk.
    pub(super) fn reopen(&self) {
        let mut applied = self.applied.lock();
        // Check under the lock, since a concurrent apply may just have failed to open a log.
        if self.view().unopened().next().is_some() {
            let image = Arc::clone(&applied);
            self.apply_locked(&mut applied, &image);
        }
    }

    fn apply_locked(&self, applied: &mut Arc<MetadataImage>, image: &Arc<MetadataImage>) {
        let old = self.view();
        self.throttles.configure(&self.configs, image, self.clock.monotonic_ms());
        let limit = keys::REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND;
        self.moves.limit(self.configs.broker(image, limit));
        let changes = image.topics().changes_since(applied.topics());
        self.record_sole_replicas(image, &changes);
        // Remove first, because a recreated topic reuses the same paths.
        self.remove_unassigned(&old, &changes, image);
        let mut next = PartitionsView::clone(&old);
        for change in &changes {
            match change {
                (Some(deleted), None) => next.remove(&deleted.id),
                // A promotion gives leaders to partitions without an ISR, which is not an unclean election.
                (Some(_), Some(_)) if applied.is_standby() => {}
                (Some(before), Some(after)) => {
                    self.metrics.leadership.count(self.node_id, before, after);
                }
                (None, _) => {}
            }
        }
        let topics = if self.shared_settings_differ(applied, image) {
            image.topics().iter().collect()
        } else {
            changed_or_unopened(&old, &changes, image)
        };
        let work: Vec<_> = topics.into_iter().map(|topic| (topic, old.by_id(&topic.id))).collect();
        self.supersede_strays(image, work.iter().map(|(topic, _)| &***topic));
        self.assign_directories(&work);
        for hosted in self.host_all(image, &work) {
            next.insert(Arc::new(hosted));
        }
        *applied = Arc::clone(image);
        self.publish(next);
        self.resume_interrupted_moves();
    }

    /// Publishes a new view to requests.
    fn publish(&self, next: PartitionsView) {
        let (online, offline) = next.counts();
        self.metrics.partitions.set(online as i64);
        self.metrics.offline_partitions.set(offline as i64);
        *self.view.write() = Arc::new(next);
        self.notify_of_change();
        if offline > 0 {
            // Others may have to take over.
            self.isr_expansion_needed.notify_one();
        }
    }

    /// Returns whether the settings of all topics may have changed.
    fn shared_settings_differ(&self, old: &MetadataImage, new: &MetadataImage) -> bool {
        use quorum::record::ConfigResource::Broker;
        let resources = [Broker(None), Broker(Some(self.node_id))];
        resources.iter().any(|resource| old.configs(resource) != new.configs(resource))
            || old.is_read_only() != new.is_read_only()
            || old.is_standby() != new.is_standby()
    }

    /// Stops and removes deleted or reassigned replicas. They stay in the current view and return a
    /// not-leader error.
    fn remove_unassigned(
        &self,
        old: &PartitionsView,
        changes: &[TopicChange<'_>],
        image: &MetadataImage,
    ) {
        let mut removed = Vec::new();
        for &(before, after) in changes {
            let Some(before) = before else { continue };
            let Some(topic) = old.by_id(&before.id) else { continue };
            for (index, slot) in (0..).zip(&topic.slots) {
                if image.hosts(self.node_id, &topic.id, index) {
                    continue;
                }
                match slot {
                    Slot::Online(partition) => partition.remove(),
                    Slot::Offline | Slot::NoSpace | Slot::Lost => {}
                    Slot::NotHosted => continue,
                }
                let topic_id = Some(topic.id.to_string());
                let folder = Folder { topic: topic.name.to_string(), partition: index, topic_id };
                let states = before.partition(index).zip(after.and_then(|it| it.partition(index)));
                let kept_in_epoch = states
                    .filter(|(before, _)| !image.is_followed(before))
                    .filter(|(before, after)| may_be_last_intact(self.node_id, before, after))
                    // `after` may be several elections later, if images were skipped.
                    .map(|(before, _)| before.leader_epoch + 1);
                planted!(RemovedReplicaDeleted, kept_in_epoch => None);
                removed.push(Removal { key: (topic.id, index), folder, kept_in_epoch });
            }
        }
        planted!(DeletedLogsKept, removed.clear());
        self.remove_logs(&removed);
    }

    fn host_all(
        &self,
        image: &MetadataImage,
        work: &[(&Arc<TopicImage>, Option<&Arc<HostedTopic>>)],
    ) -> Vec<HostedTopic> {
        let settings: Vec<_> = work
            .iter()
            .map(|(topic, _)| Arc::new(TopicSettings::resolve(&self.configs, image, topic)))
            .collect();
        let partitions = work.iter().zip(&settings).flat_map(|((topic, existing), settings)| {
            topic.iter().map(move |(index, _)| (*topic, *existing, settings, index))
        });
        let partitions: Vec<_> = partitions.collect();
        let mut slots = self.host_partitions(image, &partitions).into_iter();
        let hosted = work.iter().map(|(topic, existing)| HostedTopic {
            name: topic.name.clone(),
            id: topic.id,
            usage: existing.map_or_default(|existing| Arc::clone(&existing.usage)),
            slots: slots.by_ref().take(topic.partitions.len()).collect(),
        });
        hosted.collect()
    }

    /// Hosts partitions, on several threads if there are many; one topic may have thousands.
    fn host_partitions(
        &self,
        image: &MetadataImage,
        partitions: &[DesiredPartition<'_>],
    ) -> Vec<Slot> {
        let host_chunk = |chunk: &[DesiredPartition<'_>]| {
            chunk.iter().map(|p| self.host(image, p)).collect::<Vec<_>>()
        };
        if partitions.len() <= OPEN_INLINE {
            return host_chunk(partitions);
        }
        let cpus = thread::available_parallelism().map_or(1, usize::from);
        let chunk_size = partitions.len().div_ceil(cpus * OPENERS_PER_CPU).max(1);
        thread::scope(|scope| {
            let chunks: Vec<_> = partitions
                .chunks(chunk_size)
                .map(|chunk| (scope.spawn(|| host_chunk(chunk)), chunk))
                .collect();
            let mut slots = Vec::with_capacity(partitions.len());
            for (thread, chunk) in chunks {
                // If a thread panicked, rerun its chunk here to surface the bug.
                slots.extend(thread.join().unwrap_or_else(|_| host_chunk(chunk)));
            }
            slots
        })
    }

    fn host(
        &self,
        image: &MetadataImage,
        (topic, existing, settings, index): &DesiredPartition<'_>,
    ) -> Slot {
        let index = *index;
        let slot = existing.and_then(|existing| existing.slots.get(index as usize));
        planted!(AddedPartitionsIgnored, slot => slot.or(existing.and(Some(&Slot::Offline))));
        let Some(partition) = topic.partition(index) else { return Slot::NotHosted };
        if !partition.replicas.contains(&self.node_id) {
            return Slot::NotHosted;
        }
        let lists = (&settings.throttled_leaders, &settings.throttled_followers);
        let throttle_marks = Marks::of((self.node_id, index), lists, &partition.adding_replicas);
        match slot {
            Some(Slot::Online(online)) => {
                online.configure(Arc::clone(settings), rules(settings, partition));
                online.set_throttles(throttle_marks);
                online.set_followed(image.is_followed(partition));
                self.hold_if_behind(online, partition);
                online.assign(partition, self.clock.monotonic_ms() as i64);
                if partition.isr.contains(&self.node_id) {
                    online.directory().log_dir.mark_complete(&topic.name, index);
                }
                Slot::Online(Arc::clone(online))
            }
            Some(Slot::Offline) => Slot::Offline,
            Some(Slot::NoSpace) if self.has_no_space(&(topic.id, index)) => Slot::NoSpace,
            _ => {
                let slot = self.open(image, topic, index, partition, settings);
                if let Slot::Online(opened) = &slot {
                    opened.set_throttles(throttle_marks);
                }
                slot
            }
        }
    }

    fn open(
        &self,
        image: &MetadataImage,
        topic: &TopicImage,
        index: i32,
        partition: &PartitionImage,
        settings: &Arc<TopicSettings>,
    ) -> Slot {
        let directory = match self.directory_for(&(topic.id, index)) {
            Ok(directory) => directory,
            Err(slot) => return slot,
        };
        if self.has_lost(&directory.log_dir, topic, index, partition) {
            return Slot::Lost;
        }
        // A log may lack committed records only if it catches up or is compared before it leads.
        let is_followed = image.is_followed(partition);
        let may_be_incomplete = match image.compares_logs(&topic.id, &partition.replicas) {
            _ if is_followed => true,
            true => !partition.isr.contains(&self.node_id),
            false => partition.leader >= 0 && !is_leader_or_candidate(partition, self.node_id),
        };
        if !may_be_incomplete && directory.log_dir.incomplete_log(&topic.name, index).is_some() {
            tracing::error!(
                topic = %topic.name, partition = index,
                "partition is offline: its latest records may be lost, and no other replica can \
                 replace them; stop the broker and run `vltava repair` to continue without them. \
                 If an older copy has replaced its directory, move the original back instead"
            );
            return Slot::Offline;
        }
        let is_missing = directory.log_dir.has_lost(&topic.name, index).unwrap_or(false);
        if is_missing && partition.replicas.len() == 1 && !is_followed {
            if self.must_await_log(&directory.log_dir, &topic.name, index) {
                tracing::error!(
                    topic = %topic.name, partition = index,
                    "partition is offline: its directory is missing from {}, whose journal has its \
                     latest records; stop the broker, and either move the directory back or run \
                     `vltava repair` to continue without it",
                    directory.name
                );
                return Slot::Offline;
            }
            self.report_missing_log(&topic.name, index);
        }
        let was_lost = is_missing || partition.emptied_replicas.contains(&self.node_id);
        // Opening lowers this checkpoint. It is more recent than the recovery point, so it reveals
        // losses that look like a crash.
        let committed = directory.log_dir.high_watermark(&topic.name, index).unwrap_or(0);
        let opened = self.open_log(&directory.log_dir, topic, index, settings, may_be_incomplete);
        let opened = opened.and_then(|(log, report)| {
            let is_eligible = partition.elr.contains(&self.node_id);
            if may_be_incomplete && is_eligible && log.end_offset() < committed {
                tracing::error!(
                    topic = %topic.name, partition = index, end_offset = log.end_offset(), committed,
                    "the log has lost committed records, which are fetched from the other replicas"
                );
                directory.log_dir.mark_incomplete(&topic.name, index, committed)?;
            }
            Ok((log, report))
        });
        match opened {
            Ok((log, report)) => {
                if report.truncated_bytes > 0 {
                    tracing::warn!(
                        topic = %topic.name, partition = index,
                        "truncated {} bytes that had not been acknowledged as durable from the end of the log: {}",
                        report.truncated_bytes, report.reason.as_deref().unwrap_or_default(),
                    );
                }
                let high_watermark = directory.log_dir.high_watermark(&topic.name, index);
                let was_followed = is_followed
                    || (settings.first_producer_id.is_some()
                        && has_origin(&**directory.log_dir.disk(), &log));
                let is_restoring = settings.is_restoring
                    || was_followed
                    || (partition.leader == self.node_id && has_orphans(&log, settings))
                    || self.must_catch_up((topic.id, index), partition, &log, was_lost);
                let replica = Replica::open(
                    self.node_id,
                    log,
                    rules(settings, partition),
                    assignment(partition, is_restoring),
                    &partition.elr,
                    high_watermark,
                    self.clock.monotonic_ms() as i64,
                );
                let name = (topic.name.clone(), topic.id, index);
                let state = ArchiveState {
                    is_restoring,
                    was_lost,
                    is_followed,
                    was_followed,
                    is_sealed: settings.is_sealed,
                    ..ArchiveState::default()
                };
                let settings = Arc::clone(settings);
                let directory = Arc::clone(directory);
                let opened = Partition::new(name, replica, settings, directory);
                Slot::Online(Arc::new(opened.with_archive_state(state)))
            }
            Err(error) => {
                tracing::error!(topic = %topic.name, partition = index, "partition is offline: {error}");
                planted!(UnreadableLogReplaced if directory.log_dir.put_aside(&topic.name, index, None).is_ok() => return self.open(image, topic, index, partition, settings));
                match error {
                    OpenError::Disk(error) if error.is_transient() => {
                        directory.gate.report_error(&error);
                        Slot::NoSpace
                    }
                    OpenError::Disk(error) if error.leaves_in_doubt() => {
                        // As with any failed write, the directory stays unwritable until restart.
                        directory.gate.report_error(&error);
                        Slot::Offline
                    }
                    // An unreadable or corrupt log affects only this partition. The cause is
                    // logged.
                    _ => Slot::Offline,
                }
            }
        }
    }

    /// Opens a log. If it `may_be_incomplete`, it opens without a damaged end.
    fn open_log(
        &self,
        log_dir: &LogDir,
        topic: &TopicImage,
        index: i32,
        settings: &TopicSettings,
        may_be_incomplete: bool,
    ) -> Result<(Log, RecoveryReport), OpenError> {
        let id = topic.id.to_string();
        planted!(DirectoryMatchedByName, id => Uuid::ZERO.to_string());
        let now_ms = self.clock.now_ms();
        let open = || log_dir.open_log(&topic.name, index, &id, settings.log.clone(), now_ms);
        match open() {
            Err(OpenError::Corrupt { path, position, reason }) if may_be_incomplete => {
                let kept_in = log_dir.salvage_log(&topic.name, index, &path, now_ms)?;
                tracing::error!(
                    topic = %topic.name, partition = index, file = %path.display(), position,
                    kept_in = %kept_in.display(),
                    "the end of the log is damaged, and is fetched from the other replicas: {reason}"
                );
                open()
            }
            opened => opened,
        }
    }

    /// Takes replicas in newly failed directories offline so that others take over
    /// ([`crate::partition::resignations`]). A failure of the first directory stops the process
    /// instead.
    pub(in crate::partition) fn close_failed(&self) {
        self.metrics.offline_log_dirs.set(self.directories.offline() as i64);
        let _applying = self.applied.lock();
        let view = self.view();
        let mut next = PartitionsView::clone(&view);
        let mut count = 0;
        for topic in view.topics() {
            let fails = |slot: &Slot| matches!(slot, Slot::Online(partition) if self.is_in_failed_directory(partition));
            if !topic.slots.iter().any(fails) {
                continue;
            }
            let slots = topic.slots.iter().map(|slot| match slot {
                Slot::Online(partition) if self.is_in_failed_directory(partition) => {
                    partition.take_offline();
                    count += 1;
                    Slot::Offline
                }
                other => other.clone(),
            });
            let slots = slots.collect();
            next.insert(Arc::new(HostedTopic {
                name: topic.name.clone(),
                id: topic.id,
                usage: Arc::clone(&topic.usage),
                slots,
            }));
        }
        if count > 0 {
            tracing::error!(
                replicas = count,
                "replicas are offline: their log directory has failed"
            );
            self.publish(next);
        }
    }

    fn is_in_failed_directory(&self, partition: &Partition) -> bool {
        let directory = partition.directory();
        directory.has_failed() && !Arc::ptr_eq(&directory, self.directories.first())
    }

    /// Assigns directories to unplaced replicas before their logs are created. A replica whose
    /// directory is gone must withdraw first.
    fn assign_directories(&self, work: &[(&Arc<TopicImage>, Option<&Arc<HostedTopic>>)]) {
        let mut new = Vec::new();
        for (topic, existing) in work {
            for (index, partition) in topic.iter() {
                let slot = existing.and_then(|existing| existing.slots.get(index as usize));
                let is_placed = matches!(slot, Some(Slot::Online(_) | Slot::Offline));
                if is_placed || !partition.replicas.contains(&self.node_id) {
                    continue;
                }
                let key = (topic.id, index);
                match self.directories.placement(&key) {
                    Some(Placement::Online(_) | Placement::Offline) => {}
                    Some(Placement::Missing { .. })
                        if self.is_log_missing(topic, index, partition) => {}
                    Some(Placement::Missing { .. }) | None => new.push((key, &*topic.name)),
                }
            }
        }
        if let Err(error) = self.directories.assign_directories(&new) {
            tracing::error!("new partitions have no log directory yet: {error}");
            self.directories.first().gate.report_error(&error);
        }
    }

    /// Returns the directory in which to open the log, or else the replica's interim state.
    fn directory_for(&self, key: &Key) -> Result<&Arc<Directory>, Slot> {
        let placement = self.directories.placement(key).ok_or(Slot::NoSpace)?;
        match self.directories.at(placement) {
            Some(directory) if !directory.has_failed() => Ok(directory),
            None if placement != Placement::Offline => Err(Slot::Lost),
            _ => Err(Slot::Offline),
        }
    }

    /// Whether the directory that the replica's log goes to is full.
    fn has_no_space(&self, key: &Key) -> bool {
        let directory =
            self.directories.placement(key).and_then(|placement| self.directories.at(placement));
        directory.unwrap_or(self.directories.first()).gate.writes() == Writes::Full
    }

    /// Removes the logs of replicas that are not this node's any more.
    fn remove_logs(&self, removed: &[Removal]) {
        let mut by_directory: BTreeMap<usize, Vec<&Removal>> = BTreeMap::new();
        for removal in removed {
            match self.directories.placement(&removal.key) {
                Some(Placement::Online(at) | Placement::Missing { copy: Some(at) }) => {
                    by_directory.entry(at).or_default().push(removal);
                }
                // The next start finds it, if the directory is back.
                Some(Placement::Offline | Placement::Missing { copy: None }) | None => {}
            }
        }
        for (at, removals) in by_directory {
            let directory = &self.directories.open()[at];
            let mut deleted = Vec::new();
            let mut kept = Vec::new();
            for Removal { folder, kept_in_epoch, .. } in removals {
                match kept_in_epoch {
                    Some(leader_epoch) => kept.push((folder.clone(), *leader_epoch)),
                    None => deleted.push(folder.clone()),
                }
            }
            let mut errors = directory.log_dir.remove_logs(&deleted);
            if !kept.is_empty() {
                tracing::info!(
                    replicas = kept.len(),
                    "keeping the logs of removed replicas until their leaders have verified their own"
                );
                errors.extend(directory.log_dir.keep_removed_logs(&kept, self.now_ms()));
                directory.log_removed.notify_one();
            }
            for error in errors {
                tracing::error!("cannot remove a deleted partition: {error}");
            }
        }
        let keys: Vec<Key> = removed.iter().map(|removal| removal.key).collect();
        self.directories.forget(&keys);
    }

    /// Sets aside stray partition directories, left by topics deleted or recreated during downtime,
    /// reassignments or a replaced metadata log. Their data stays on disk and their checkpoint
    /// entries are removed. A failed rename affects no other partition.
    ///
    /// Also selects the log of each replica ([`super::copies`]) and sets aside its other copies.
    pub(crate) fn rename_stray_logs(&self, image: &MetadataImage) -> Result<(), DiskError> {
        planted!(StrayLogsKept, return Ok(()));
        let mut found: HashMap<Key, Vec<usize>> = HashMap::new();
        for (at, directory) in self.directories.open().iter().enumerate() {
            let dirs = match self.scan_directory(directory, image) {
                Err(error) if at > 0 => {
                    tracing::error!("the replicas in {} are offline: {error}", directory.name);
                    directory.gate.report_error(&error);
                    continue;
                }
                dirs => dirs?,
            };
            for dir in dirs {
                if let Some(topic) = image.topic(&dir.topic) {
                    found.entry((topic.id, dir.partition)).or_default().push(at);
                }
            }
            self.find_interrupted_moves(directory);
        }
        let mut replicas = self.replicas_with(image, found);
        let selected = self.select_logs(image, &mut replicas)?;
        let prefers = |key: &Key, other: usize, _: usize| selected.get(key) == Some(&other);
        for ((topic_id, partition), at) in self.directories.found(&replicas, prefers)? {
            let Some(topic) = image.topic_by_id(&topic_id) else { continue };
            let directory = &self.directories.open()[at];
            let id = topic_id.to_string();
            tracing::warn!(
                topic = %topic.name, partition,
                "this replica uses another log directory: renaming its copy in {} to `…-stray`", directory.name
            );
            if let Err(error) = directory.log_dir.put_aside(&topic.name, partition, Some(&id)) {
                tracing::error!("cannot rename a stray directory: {error}");
            }
        }
        Ok(())
    }

    /// Deletes this directory's incomplete future logs and queues their moves again.
    fn find_interrupted_moves(&self, directory: &Arc<Directory>) {
        match directory.log_dir.remove_futures() {
            Ok(futures) => {
                for (topic_id, partition) in futures {
                    if let Ok(topic_id) = topic_id.parse() {
                        self.moves.record_interrupted((topic_id, partition), directory);
                    }
                }
            }
            Err(error) => tracing::warn!("cannot remove unused log copies: {error}"),
        }
    }

    /// Sets aside one log directory's strays and returns its remaining partitions.
    fn scan_directory(
        &self,
        directory: &Arc<Directory>,
        image: &MetadataImage,
    ) -> Result<Vec<Folder>, DiskError> {
        let id = self.node_id;
        let log_dir = &directory.log_dir;
        let is_assigned = |Folder { topic, partition, topic_id }: &Folder| {
            image.claims(id, topic, *partition, topic_id.as_deref())
        };
        let (assigned, strays): (Vec<_>, Vec<_>) =
            restore_topic_ids(log_dir, id, image)?.into_iter().partition(is_assigned);
        for Folder { topic, partition, .. } in &strays {
            tracing::warn!(%topic, partition, "no replica on this node owns this directory: renaming it to `…-stray`");
        }
        for error in log_dir.put_all_aside(&strays) {
            tracing::error!("cannot rename an unowned directory: {error}");
        }
        log_dir.forget_others(|topic, partition| image.claims(id, topic, partition, None))?;
        Ok(assigned)
    }

    /// Returns each local replica with the log directories that have, or should have, its log.
    fn replicas_with(
        &self,
        image: &MetadataImage,
        mut found: HashMap<Key, Vec<usize>>,
    ) -> Vec<(Key, Vec<usize>)> {
        let mut replicas = Vec::new();
        for topic in image.topics().iter() {
            for (index, partition) in topic.iter() {
                if !partition.replicas.contains(&self.node_id) {
                    continue;
                }
                let mut dirs = found.remove(&(topic.id, index)).unwrap_or_default();
                let first = &self.directories.first().log_dir;
                // The log is lost, which must be reported before it is recreated.
                if dirs.is_empty() && first.has_lost(&topic.name, index).unwrap_or(false) {
                    dirs.push(0);
                }
                replicas.push(((topic.id, index), dirs));
            }
        }
        replicas
    }
}

/// The topics of `image` that are new or have changed, and those that have logs to open yet; sorted
/// by name.
fn changed_or_unopened<'a>(
    old: &PartitionsView,
    changes: &[TopicChange<'a>],
    image: &'a MetadataImage,
) -> Vec<&'a Arc<TopicImage>> {
    let unopened = old.unopened().filter_map(|topic| image.topic_by_id(&topic.id));
    let mut topics: Vec<_> = changes.iter().filter_map(|(_, now)| *now).chain(unopened).collect();
    topics.sort_by(|a, b| a.name.cmp(&b.name));
    topics.dedup_by_key(|topic| topic.id);
    topics
}

/// Returns one partition's effective replication settings.
fn rules(settings: &TopicSettings, partition: &PartitionImage) -> Rules {
    let configured = settings.rules.min_insync_replicas;
    Rules { min_insync_replicas: partition.effective_min_isr(configured), ..settings.rules }
}

/// Returns a replica's assignment. It neither leads nor follows while it `is_restoring`.
pub(in crate::partition) fn assignment(
    partition: &PartitionImage,
    is_restoring: bool,
) -> Assignment {
    Assignment {
        leader: if is_restoring { -1 } else { partition.leader },
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        replicas: Arc::clone(&partition.replicas),
        isr: Arc::clone(&partition.isr),
    }
}
