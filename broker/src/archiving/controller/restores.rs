//! Starts requested restores by creating their topics, and ends them when the replicas have
//! finished. A *recovery* is the restore of a whole cluster into an empty one.
//!
//! 1. **Pending.** The controller selects a restore point, and checks the brokers, their disk space
//!    and the archive's objects. It then creates the topics, with rows that name their source.
//! 2. **Running.** Each replica copies its records from the archive (`restorer`), and the
//!    controller tracks the replicas that have not finished.
//! 3. **Completed.** Every electable replica has its records. If the cluster has an archive, its
//!    newest point also has the topics.
//!
//! # Guarantees
//! - The phase and the selected point are in the metadata, so a new controller continues.
//! - A restore of topics creates all of them or none. A recovery may take several commands.
//! - A recovery keeps the topic ids, so that committed offsets still apply. Other restores create
//!   topics with new ids.
//! - A transient error is retried. Any other error at the start fails a restore, but only stalls a
//!   recovery, because clients could otherwise create topics in the empty cluster.
//!
//! # Caveats
//! - Lost records are skipped only if the request allows a partial restore.
//! - A topic gets fewer replicas than it had if the cluster has fewer brokers.
//! - A tiered topic can still read from the source archive after the restore has completed.

mod caveats;
mod lost;
mod recreated;
mod retention;
mod settings;
mod space;
mod tiered;

use std::collections::BTreeMap;
use std::sync::Arc;

use archive::{ArchiveError, Entry, Point, PointReader, SelectError, Selector, Topic, TopicId};
use archive_api::{
    ALLOW_PARTIAL, Phase, PointId, RECOVERY, RestoreRequest, RestoreStatus, Source, TopicSelection,
};
use jiff::Timestamp;
use planted_bugs::planted;
use quorum::controller::{
    CreateTopicError, EditArchiveRows, NewTopic, RestoreError, RestoreTopics, RestoredTopic,
};
use quorum::image::{ConfigMap, PartitionImage, TIERING_CONFIG};
use quorum::record::ConfigResource;
use quorum::{MetadataImage, MetadataRecord};
use serde_json::Value;
use tokio::time::Instant;

use self::caveats::Caveats;
use self::recreated::Predecessor;
use super::steps::{self, Step};
use super::{Term, TooFewBrokers, live_brokers};
use crate::archiving::admin::awaits_recovery;
use crate::archiving::messages::{CallError, Request, Unrestored};
use crate::archiving::restorer::{LostRecords, bytes_to_copy};
use crate::archiving::rows::{self, RestoreRow, TopicRow};
use crate::archiving::stores::NotConfigured;
use crate::cluster::SubmitError;
use crate::config::{BrokerKey, keys};
use crate::partition::is_internal;

/// The number of ticks between two attempts to start a restore.
const RETRY_TICKS: u32 = 3;

/// A point may be this many intervals older than requested without a warning.
const USUAL_SHORTFALL_INTERVALS: u32 = 2;

/// Exceeds the elections that a lost cluster had after its restore point. A client that remembers one of
/// their epochs then sees a newer leader, and detects the truncation (KIP-320).
pub(super) const RECOVERY_EPOCH_GAP: i32 = 1 << 16;
const ALLOW_WITHOUT_ACL: BrokerKey<bool> = keys::ALLOW_EVERYONE_IF_NO_ACL_FOUND;

/// The parts of the restores' status that are not in the metadata.
#[derive(Debug, Default)]
pub(super) struct Tracker {
    errors: BTreeMap<String, LastError>,
    remaining_bytes: BTreeMap<String, u64>,
    retry_at: Option<Instant>,
    has_logged_skipped_recovery: bool,
}

/// The reason that a restore is waiting.
#[derive(Debug)]
struct LastError {
    message: String,
    is_stalled: bool,
    /// The first of the consecutive attempts to start that have found an object inaccessible.
    inaccessible_since: Option<Instant>,
}

#[derive(Debug, thiserror::Error)]
enum StartError {
    #[error(transparent)]
    NotConfigured(#[from] NotConfigured),
    #[error(transparent)]
    Select(#[from] SelectError),
    #[error(transparent)]
    Metadata(#[from] SubmitError),
    #[error(transparent)]
    Rejected(RestoreError),
    #[error(
        "the topic {0} already exists; restore it under a new name with --topic NAME=NEW_NAME \
         (newName), or first remove any Topic resource for it and delete the topic, which \
         discards its records since the last restore point"
    )]
    Exists(String),
    #[error(
        "the topic was deleted and recreated, and the new one has no records at the default \
         restore point; in a separate restore, select the deleted topic {0}, or accept the empty \
         one by naming a backup or a time"
    )]
    Recreated(Predecessor),
    #[error(transparent)]
    TooFewBrokers(#[from] TooFewBrokers),
    #[error(
        "the selected restore point has no topic {0}; `vltava backup list` shows the deleted topics"
    )]
    UnknownTopic(String),
    #[error("the internal topic {0} can be restored only with the whole cluster")]
    InternalTopic(String),
    #[error("the topic {0} is tiered, so the restored cluster needs an archive.url")]
    NeedsArchive(String),
    #[error("the topic {0} is still partly in the archive that its own cluster was restored from")]
    Attached(String),
    #[error("the topic {0} was itself being restored at the selected restore point")]
    Incomplete(String),
    #[error(
        "the restore does not fit on broker {broker}: {shortage}; expand the volume, delete records or \
         add brokers"
    )]
    NoSpace { broker: i32, shortage: String },
    #[error(transparent)]
    Lost(Box<LostRecords>),
    #[error(
        "the configs, ACLs, users and quotas are lost, because {0}; repair the object, or continue \
         without them with {ALLOW_PARTIAL}"
    )]
    SettingsLost(ArchiveError),
    #[error(
        "the ACLs are lost, which would open all topics: disable {ALLOW_WITHOUT_ACL} for the recovery"
    )]
    AclsLost,
    #[error("cannot check the disk space of broker {broker}: {cause}")]
    UnknownSpace { broker: i32, cause: CallError },
    #[error("broker {broker} cannot read the restore point: {cause}")]
    UnreadableSource { broker: i32, cause: CallError },
    #[error(
        "the peer's archive {0} has restore points: remove the recovery to start as its standby, or \
         remove the peer to recover a primary"
    )]
    PeerHasData(String),
    #[error(
        "the peer's archive must be empty, and cannot be read; if it is lost, remove the peer: {0}"
    )]
    PeerUnreadable(ArchiveError),
    #[error("the selected restore point has expired")]
    Expired,
    #[error("the recovery began in another archive: set archive.recovery.url back to it")]
    OtherSource,
}

impl From<ArchiveError> for StartError {
    fn from(error: ArchiveError) -> Self {
        Self::Select(error.into())
    }
}

impl From<RestoreError> for StartError {
    fn from(error: RestoreError) -> Self {
        match error {
            RestoreError::Topic { name, reason: CreateTopicError::Exists(_) } => Self::Exists(name),
            other => Self::Rejected(other),
        }
    }
}

impl StartError {
    fn is_inaccessible(&self) -> bool {
        let Self::Select(error) = self else { return false };
        matches!(error.read_error(), Some(ArchiveError::Inaccessible { .. }))
    }

    fn is_transient(&self) -> bool {
        match self {
            Self::Select(error) => error.read_error().is_some_and(ArchiveError::is_transient),
            Self::PeerUnreadable(error) => error.is_transient(),
            Self::Metadata(_)
            | Self::TooFewBrokers(_)
            | Self::UnknownSpace { .. }
            | Self::UnreadableSource { .. }
            | Self::Rejected(RestoreError::Changed) => true,
            _ => false,
        }
    }
}

impl Term<'_> {
    pub(super) async fn start_restores(&mut self) {
        if self.restores.retry_at.is_some_and(|at| Instant::now() < at) {
            return;
        }
        let cluster = &self.archiver.cluster;
        let image = cluster.image();
        if !self.restores.has_logged_skipped_recovery
            && let Some(reason) = self.skipped_recovery(&image)
        {
            self.restores.has_logged_skipped_recovery = true;
            tracing::warn!("the recovery is skipped: {reason}");
        }
        for (name, row) in self.pending_restores(&image) {
            let previous = self.restores.errors.remove(&name);
            let Err(error) = self.start(&image, &name, row.clone()).await else { continue };
            tracing::warn!(restore = name, %error, "cannot start a restore");
            let message = error.to_string();
            // A failed recovery would let clients create topics in the empty cluster.
            if error.is_transient() || name == RECOVERY {
                let since =
                    previous.and_then(|it| it.inaccessible_since).unwrap_or_else(Instant::now);
                let inaccessible_since = error.is_inaccessible().then_some(since);
                let timeout = self.archiver.settings.stall_timeout();
                let is_stalled = !error.is_transient()
                    || inaccessible_since.is_some_and(|since| since.elapsed() >= timeout);
                self.restores
                    .errors
                    .insert(name, LastError { message, is_stalled, inaccessible_since });
                self.restores.retry_at =
                    Some(Instant::now() + self.archiver.settings.tick() * RETRY_TICKS);
                continue;
            }
            let status =
                RestoreStatus { phase: Phase::Failed, message: Some(message), ..row.status };
            let edit = rows::set(&image, &rows::restore_key(&name), &RestoreRow { status, ..row });
            // The next step tries again.
            cluster.controller.submit(EditArchiveRows(vec![edit])).await.ok();
        }
    }

    /// Returns the reason that the `archive.recovery.*` configs do not describe this cluster's origin.
    pub(super) fn skipped_recovery(&self, image: &MetadataImage) -> Option<String> {
        let url = self.archiver.stores.recovery.as_ref()?.url();
        let Some(row) = rows::get::<RestoreRow>(image, &rows::restore_key(RECOVERY)) else {
            return (!image.topics().is_empty()).then(|| {
                format!("the cluster already has topics, so it is not recovered from {url}")
            });
        };
        let has_changed = row.source_url.is_some_and(|used_url| used_url != url)
            || !row.request.target.selects_same_point(&self.archiver.settings.recovery_target);
        has_changed.then(|| {
            "the source or target has changed since the recovery began, but only an empty cluster \
             can be recovered"
                .to_owned()
        })
    }

    fn pending_restores(&self, image: &MetadataImage) -> Vec<(String, RestoreRow)> {
        if awaits_recovery(&self.archiver.cluster.configs, image) {
            let target = self.archiver.settings.recovery_target.clone();
            let request = RestoreRequest { source: Source::Recovery, target, topics: Vec::new() };
            let begun = rows::get(image, &rows::restore_key(RECOVERY));
            let row = begun.unwrap_or(RestoreRow { request, ..Default::default() });
            return vec![(RECOVERY.to_owned(), row)];
        }
        let pending = rows::restores(image).filter(|(_, row)| row.status.phase == Phase::Pending);
        pending.map(|(name, row)| (name.to_owned(), row)).collect()
    }

    async fn start(
        &self,
        image: &MetadataImage,
        name: &str,
        RestoreRow { request, status, .. }: RestoreRow,
    ) -> Result<(), StartError> {
        let archiver = self.archiver;
        let is_cluster = name == RECOVERY;
        // A copy of a recovered primary's configs must not start a second primary.
        if is_cluster
            && status.point.is_none()
            && let Some(peer) = &archiver.stores.peer
            && peer.has_reached(0).await.map_err(StartError::PeerUnreadable)?
        {
            return Err(StartError::PeerHasData(peer.url().to_owned()));
        }
        let bucket = archiver.stores.get(request.source)?;
        let names: Vec<&str> = request.topics.iter().map(|topic| &*topic.name).collect();
        let selector = Selector::new(bucket).await?;
        let point = match status.point {
            Some(begun) => bucket.point(begun.sequence).await?,
            None => selector.select_with(&request.target, &names).await?,
        };
        let point = Arc::new(point);
        if status.point.is_some_and(|begun| begun != point.id) {
            return Err(StartError::OtherSource);
        }
        let shortfall_ms = selector.shortfall_ms(&request.target, &point, &names);
        if request.source == Source::Own && !self.newest.retains(point.id.sequence) {
            return Err(StartError::Expired);
        }
        self.check_brokers(&point, is_cluster).await?;
        let (records, lost_settings) = settings::read(bucket, &point, &request.target).await?;
        let plan = Plan {
            name,
            source: request.source,
            point: &point,
            configs: topic_configs(&records),
            brokers: archiver.cluster.image().brokers().len(),
            has_archive: archiver.stores.own.is_some(),
        };
        let is_omitted = |topic: &&Topic| {
            topic.is_restoring || (request.target.allows_partial && has_attached(topic))
        };
        let (omitted, all): (Vec<_>, Vec<_>) = if is_cluster {
            point.topics.values().partition(is_omitted)
        } else {
            (Vec::new(), Vec::new())
        };
        let all = all.into_iter();
        let all =
            all.map(|topic| TopicSelection { name: topic.name.clone(), ..Default::default() });
        let topics = all.chain(request.topics.iter().cloned()).map(|it| plan.topic(it));
        let mut topics = topics.collect::<Result<Vec<_>, _>>()?;
        let predecessors = recreated::find_all(bucket, selector.newest(), &point, &request).await?;
        let empty = recreated::empty_topics(&point, &request);
        if lost_settings.is_some() {
            if is_cluster && archiver.cluster.configs.static_value(ALLOW_WITHOUT_ACL) {
                return Err(StartError::AclsLost);
            }
            settings::protect(&mut topics);
        }
        // `steps::divide` creates them in this order.
        topics.sort_by_key(|planned| is_internal(&planned.topic.topic.name));
        let mut lost =
            tiered::find_lost(bucket, &point, &selector.newest().damage, &topics).await?;
        if status.point.is_none() {
            if !request.target.allows_partial && !lost.is_empty() {
                return Err(StartError::Lost(Box::new(lost.swap_remove(0).1)));
            }
            if let Some(missed) = predecessors.iter().find(|it| empty.contains(&it.name)) {
                return Err(StartError::Recreated(missed.clone()));
            }
            space::check(archiver, &topics).await?;
        }
        let unreadable = tiered::copy_if_possible(archiver, &mut topics, lost).await?;
        let settings = if is_cluster { records } else { Vec::new() };
        let reader = PointReader::new(bucket, Arc::clone(&point)).await?;
        let usual_ms = (archiver.settings.interval * USUAL_SHORTFALL_INTERVALS).as_millis() as i64;
        let now_ms = archiver.cluster.clock.now_ms();
        let reduced = topics.iter().filter(|planned| planned.has_fewer_replicas);
        let caveats = Caveats {
            lost_settings,
            predecessors: predecessors.iter().map(ToString::to_string).collect(),
            empty,
            skipped: selector.skipped(&request.target, &point, &names).await?,
            sequence: point.id.sequence,
            alternatives: selector.alternatives(&request.target).await?,
            damaged_points: selector.damaged_points(),
            shortfall_ms: Some(shortfall_ms).filter(|ms| *ms > usual_ms),
            partial_reason: point.partial_reason.clone(),
            unreadable,
            omitted: omitted.iter().map(|topic| topic.name.clone()).collect(),
            reduced: reduced.map(|planned| planned.topic.topic.name.clone()).collect(),
            expiring: retention::suspend(archiver, &reader, &settings, &mut topics).await?,
            source_age_ms: is_cluster.then(|| now_ms - selector.newest().id.time_ms),
        };
        let total_bytes = topics.iter().map(Planned::total_bytes).sum();
        let status = RestoreStatus {
            phase: Phase::Running,
            point: Some(point.id),
            message: caveats.message(),
            total_bytes,
            ..Default::default()
        };
        let topics = topics.into_iter().map(Planned::into_topic).collect();
        // A restore of topics creates all or none.
        let steps =
            if is_cluster { steps::divide(settings, topics) } else { vec![Step::of(topics)] };
        let source_url = Some(bucket.url().to_owned());
        let row = RestoreRow {
            request,
            status,
            has_more_steps: true,
            source_url,
            started_ms: Some(now_ms),
            topics: BTreeMap::new(),
        };
        self.submit(image, name, row, steps).await?;
        tracing::info!(
            restore = name, point = point.id.sequence, time = %time_of(point.id), total_bytes,
            "started a restore"
        );
        if let Some(message) = caveats.message() {
            tracing::warn!(restore = name, "{message}");
        }
        Ok(())
    }

    /// Checks that enough brokers are live. For a recovery, each must also be able to read `point`. In a
    /// rolling restart, a broker with the previous source would block its partitions, and so the restart.
    async fn check_brokers(&self, point: &Point, is_cluster: bool) -> Result<(), StartError> {
        let settings = &self.archiver.settings;
        let live = live_brokers(&self.archiver.cluster.image());
        let expected = settings.recovery_brokers.unwrap_or(point.brokers);
        let expected = if is_cluster { expected.max(1) } else { 1 };
        if live.len() < expected {
            return Err(TooFewBrokers { live: live.len(), expected }.into());
        }
        if is_cluster {
            let request = Request::CheckSource { point: point.id };
            let timeout = settings.request_timeout + settings.commit_hold;
            for (broker, response) in self.call_all::<()>(&live, &request, timeout).await {
                response.map_err(|cause| StartError::UnreadableSource { broker, cause })?;
            }
        }
        Ok(())
    }

    async fn submit(
        &self,
        image: &MetadataImage,
        name: &str,
        mut row: RestoreRow,
        steps: Vec<Step>,
    ) -> Result<(), StartError> {
        let mut edit = rows::remove(image, &rows::restore_key(name));
        let count = steps.len();
        for (number, Step { settings, topics, .. }) in (1..).zip(steps) {
            row.has_more_steps = number < count;
            edit.new = Some(rows::value(&row));
            let command = RestoreTopics { edit: edit.clone(), topics, settings };
            self.archiver.cluster.controller.submit(command).await??;
            edit.old = edit.new.take();
        }
        Ok(())
    }

    /// Ends the restores that no possible leader is still copying. `unrestored` has the responses of the
    /// brokers, which knew `image`.
    pub(super) async fn end_restores(
        &mut self,
        image: &MetadataImage,
        unrestored: &BTreeMap<i32, Vec<Unrestored>>,
    ) {
        let all_topics: Vec<_> = rows::topics(image).collect();
        let mut lagging = BTreeMap::<_, Vec<_>>::new();
        for (broker, replicas) in unrestored {
            replicas.iter().for_each(|it| lagging.entry(it.topic).or_default().push((*broker, it)));
        }
        let is_copying =
            |row: &RestoreRow| row.status.phase == Phase::Running && !row.has_more_steps;
        for (name, mut row) in rows::restores(image).filter(|(_, row)| is_copying(row)) {
            let topics: Vec<_> =
                all_topics.iter().filter(|(_, it)| it.restore == name).map(|it| it.0).collect();
            let replicas = topics.iter().filter_map(|id| lagging.get(id)).flatten();
            self.restores.observe(name, replicas.map(|(_, replica)| *replica));
            self.skip_lost_ranges(image, name, unrestored).await;
            let is_done = |id: &TopicId| {
                let Some(topic) = image.topic_by_id(&id.0) else { return true };
                let has_records = |broker: &i32, index: i32| {
                    let mut lagging = lagging.get(id).into_iter().flatten();
                    unrestored.contains_key(broker)
                        && !lagging.any(|(other, it)| other == broker && it.partition == index)
                };
                // The row also tells the next point which chunks the topic inherits.
                let is_archived =
                    self.archiver.stores.own.is_none() || self.newest.topics.contains_key(id);
                is_archived
                    && topic
                        .iter()
                        .all(|(index, it)| all_candidates(it, |id| has_records(id, index)))
            };
            if !topics.iter().all(is_done) {
                continue;
            }
            row.status.phase = Phase::Completed;
            row.status.copied_bytes = row.status.total_bytes;
            row.status.message = caveats::join([skipped_ranges(image, name), row.status.message]);
            if name != RECOVERY {
                let named = |id: &TopicId| Some((image.topic_by_id(&id.0)?.name.to_string(), *id));
                row.topics = topics.iter().filter_map(named).collect();
                if row.topics.len() < topics.len() {
                    row.status.phase = Phase::Failed;
                    row.status.message = Some("a topic was deleted during the restore".to_owned());
                }
            }
            let mut edits = vec![rows::set(image, &rows::restore_key(name), &row)];
            edits.extend(topics.iter().map(|id| rows::remove(image, &rows::topic_key(*id))));
            if let Ok(true) = self.archiver.cluster.controller.submit(EditArchiveRows(edits)).await
            {
                let RestoreStatus { phase, point, message, .. } = row.status;
                let time = point.map(|point| tracing::field::display(time_of(point)));
                tracing::info!(
                    restore = name,
                    ?phase,
                    time,
                    warning = message,
                    "a restore has ended"
                );
                self.restores.errors.remove(name);
                self.restores.remaining_bytes.remove(name);
            }
        }
    }

    /// Records the lost ranges that the replicas agree on, if the restore may skip them.
    async fn skip_lost_ranges(
        &self,
        image: &MetadataImage,
        name: &str,
        unrestored: &BTreeMap<i32, Vec<Unrestored>>,
    ) {
        if unrestored.values().flatten().all(|it| it.lost.is_none()) {
            return;
        }
        let mut edits = Vec::new();
        let mut skipped = Vec::new();
        for (id, mut row) in rows::topics(image).filter(|(_, row)| row.restore == name) {
            let Some(topic) = image.topic_by_id(&id.0) else { continue };
            let ranges = lost::confirmed(topic, &row.skipped, unrestored);
            if !ranges.is_empty() {
                skipped.extend(ranges.iter().map(|range| range.describe(&topic.name)));
                row.skipped.extend(ranges);
                row.skipped.sort_unstable();
                edits.push(rows::set(image, &rows::topic_key(id), &row));
            }
        }
        let controller = &self.archiver.cluster.controller;
        if !edits.is_empty() && matches!(controller.submit(EditArchiveRows(edits)).await, Ok(true))
        {
            for range in skipped {
                tracing::warn!(restore = name, "skipped the lost {range}");
            }
        }
    }

    pub(super) fn restore_statuses(
        &self,
        image: &MetadataImage,
    ) -> BTreeMap<String, RestoreStatus> {
        let entries = self.newest.topics.values().flat_map(|topic| &topic.partitions);
        let attached = entries.filter(|entry| entry.chunks.has_attached()).count();
        let stored = rows::restores(image).map(|(name, row)| (name.to_owned(), row));
        let with_progress = |(name, row): (String, RestoreRow)| {
            let mut status = row.status;
            let error = self.restores.errors.get(&name);
            let message = error.map(|error| error.message.clone());
            status.is_stalled = error.is_some_and(|error| error.is_stalled);
            match status.phase {
                Phase::Pending => status.message = message.or_else(|| self.error.clone()),
                Phase::Running => {
                    let remaining = self.restores.remaining_bytes.get(&name);
                    status.copied_bytes =
                        remaining.map_or(0, |it| status.total_bytes.saturating_sub(*it));
                    // A restore ends only when a point has its topics.
                    let message = message.or_else(|| self.error.clone());
                    status.message =
                        caveats::join([message, skipped_ranges(image, &name), status.message]);
                }
                Phase::Completed if row.request.source == Source::Recovery && attached > 0 => {
                    let omitted = status.message.map_or_default(|text| text + "; ");
                    status.message = Some(format!(
                        "{omitted}{attached} partitions still read from archive.recovery.url; keep that archive until they are copied"
                    ));
                }
                Phase::Completed | Phase::Failed => {}
            }
            let skipped = if name == RECOVERY { self.skipped_recovery(image) } else { None };
            status.message = caveats::join([skipped, status.message]);
            (name, status)
        };
        stored.chain(self.pending_restores(image)).map(with_progress).collect()
    }
}

impl Tracker {
    fn observe<'a>(&mut self, name: &str, replicas: impl Iterator<Item = &'a Unrestored> + Clone) {
        if let Some(bytes) = replicas.clone().map(|replica| replica.remaining_bytes).sum() {
            self.remaining_bytes.insert(name.to_owned(), bytes);
        }
        let errors = replicas.filter_map(|replica| {
            Some(LastError {
                message: replica.error.clone()?,
                is_stalled: replica.is_stalled,
                inaccessible_since: None,
            })
        });
        match errors.max_by_key(|error| error.is_stalled) {
            Some(error) => self.errors.insert(name.to_owned(), error),
            None => self.errors.remove(name),
        };
    }
}

/// Returns whether the partition has a leader, and every replica that could be elected satisfies `test`.
fn all_candidates(partition: &PartitionImage, test: impl Fn(&i32) -> bool) -> bool {
    planted!(RestoreEndedEarly, return test(&partition.leader));
    let lists = [&partition.isr, &partition.elr, &partition.last_known_elr];
    partition.leader >= 0 && lists.iter().all(|brokers| brokers.iter().all(&test))
}

/// The inputs that all topics of a restore share.
struct Plan<'a> {
    name: &'a str,
    source: Source,
    point: &'a Point,
    configs: BTreeMap<String, ConfigMap>,
    brokers: usize,
    has_archive: bool,
}

/// A topic to create.
struct Planned {
    /// Lacks its row until [`Planned::into_topic`].
    topic: RestoredTopic,
    row: TopicRow,
    entries: Vec<Entry>,
    has_fewer_replicas: bool,
}

impl Planned {
    fn into_topic(self) -> RestoredTopic {
        RestoredTopic { row: rows::value(&self.row), ..self.topic }
    }

    /// Returns the bytes that each replica of each partition copies.
    fn partition_bytes(&self) -> impl Iterator<Item = u64> {
        self.entries.iter().map(|entry| bytes_to_copy(entry, self.row.is_attached))
    }

    fn total_bytes(&self) -> u64 {
        let replicas = u64::from(self.topic.topic.replication_factor.unsigned_abs());
        self.partition_bytes().sum::<u64>() * replicas
    }
}

impl Plan<'_> {
    fn topic(&self, selection: TopicSelection) -> Result<Planned, StartError> {
        let TopicSelection { name, new_name, configs: overrides } = selection;
        let is_cluster = self.name == RECOVERY;
        let new_name = new_name.unwrap_or_else(|| name.clone());
        if !is_cluster && (is_internal(&name) || is_internal(&new_name)) {
            return Err(StartError::InternalTopic(if is_internal(&name) {
                name
            } else {
                new_name
            }));
        }
        let Some((id, topic)) = self.point.topic_named(&name) else {
            return Err(StartError::UnknownTopic(name));
        };
        if topic.is_restoring {
            return Err(StartError::Incomplete(name));
        }
        let Topic { partitions, replication_factor, leader_epoch, .. } = topic;
        let archived_configs = self.configs.get(&name).cloned().unwrap_or_default();
        let tiering = overrides.get(TIERING_CONFIG).or(archived_configs.get(TIERING_CONFIG));
        let is_attached = tiering.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"));
        if is_attached && !self.has_archive {
            return Err(StartError::NeedsArchive(name));
        }
        if self.source == Source::Recovery && has_attached(topic) {
            return Err(StartError::Attached(name));
        }
        let replicas = (*replication_factor).min(self.brokers);
        let row = TopicRow {
            restore: self.name.to_owned(),
            source: self.source,
            point: self.point.id.sequence,
            source_topic: id,
            is_attached,
            has_lost_chunks: false,
            skipped: Vec::new(),
        };
        let restored = RestoredTopic {
            topic: NewTopic {
                num_partitions: i32::try_from(partitions.len()).unwrap_or(i32::MAX),
                replication_factor: i16::try_from(replicas).unwrap_or(i16::MAX),
                configs: overrides.into_iter().map(|(key, value)| (key, Some(value))).collect(),
                ..NewTopic::with_defaults(new_name)
            },
            archived_configs,
            // Committed offsets belong to a topic id.
            id: is_cluster.then_some(id.0),
            leader_epoch: leader_epoch.saturating_add(if is_cluster {
                RECOVERY_EPOCH_GAP
            } else {
                1
            }),
            row: Value::Null,
        };
        let has_fewer_replicas = replicas < *replication_factor;
        Ok(Planned { topic: restored, row, entries: partitions.clone(), has_fewer_replicas })
    }
}

fn time_of(point: PointId) -> Timestamp {
    Timestamp::from_millisecond(point.time_ms).unwrap_or_default()
}

/// Describes the ranges that the running restore `name` has skipped.
fn skipped_ranges(image: &MetadataImage, name: &str) -> Option<String> {
    let rows = rows::topics(image).filter(|(_, row)| row.restore == name);
    let topics = rows.filter_map(|(id, row)| Some((&image.topic_by_id(&id.0)?.name, row.skipped)));
    let topics: Vec<_> = topics.collect();
    lost::describe(topics.iter().map(|(name, ranges)| (name.as_str(), ranges.as_slice())))
}

fn has_attached(topic: &Topic) -> bool {
    topic.partitions.iter().any(|entry| entry.chunks.has_attached())
}

fn topic_configs(records: &[MetadataRecord]) -> BTreeMap<String, ConfigMap> {
    let mut configs = BTreeMap::<String, ConfigMap>::new();
    for record in records {
        if let MetadataRecord::Config {
            resource: ConfigResource::Topic(topic),
            key,
            value: Some(value),
        } = record
        {
            configs.entry(topic.clone()).or_default().insert(key.clone(), value.clone());
        }
    }
    configs
}
