//! The active controller's work on the archive. All of it restarts from the metadata and the newest
//! point, so a controller may fail at any time.

mod claim;
mod clocks;
mod former_backups;
pub(super) mod location;
mod restores;
mod round;
mod scrubs;
mod standby;
mod steps;
mod sweeps;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use archive::{ArchiveError, Bucket, Key, Lineage, Point, SelectError, Times};
use archive_api::admin::RESUME_KEY;
use archive_api::{LocationCheck, Phase, Status};
use futures_util::future::join_all;
use planted_bugs::planted;
use quorum::controller::{EditArchiveRows, RestoreError, StandbyError, UpdateArchiveFeature};
use quorum::features::ARCHIVE;
use quorum::{MetadataImage, MetadataRecord};
use serde::de::DeserializeOwned;
use tokio::time::Instant;

use self::standby::Demotion;
use super::messages::{self, CallError, Request, Unrestored};
use super::rows::{self, IDENTITY_KEY, Identity};
use super::standby::rows::is_new_standby;
use super::stores::NotConfigured;
use super::{Archiver, backups, damage};
use crate::cluster::SubmitError;

/// The number of partial points or errors in a row that are followed sooner than after an interval.
const QUICK_RETRIES: u32 = 4;
/// The same while no cluster accepts writes.
const QUICK_DEMOTION_RETRIES: u32 = 32;
/// The share of the interval after which such a retry follows.
const RETRY_SHARE: u32 = 8;

#[derive(Debug, thiserror::Error)]
enum ControllerError {
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error(transparent)]
    Source(#[from] SelectError),
    #[error(transparent)]
    NotConfigured(#[from] NotConfigured),
    #[error(transparent)]
    Metadata(#[from] SubmitError),
    #[error(transparent)]
    Feature(#[from] RestoreError),
    #[error(
        "{0} is empty, but this cluster has tiered topics in an archive: correct archive.url, or turn \
         their tiering off"
    )]
    Emptied(String),
    #[error(
        "the archive at {0} has disappeared: restore its objects or mount its volume, or begin a new \
         one at another archive.url"
    )]
    Disappeared(String),
    #[error(
        "{url} has restore point {sequence}, which this cluster did not write: it runs on an older copy \
         of its disks, or another copy of it uses the archive. A return to a former archive.url has the \
         same effect. To continue from this cluster's state, stop any other copy and run \
         `vltava backup resume`. To get the archive's state, recover a new cluster from it"
    )]
    Superseded { url: String, sequence: u64 },
    #[error(
        "this node runs on a copy of its data directory, and writes to {0} only after three intervals \
         in which the original has not"
    )]
    CopiedDirectory(String),
    #[error(
        "the last readable restore point of {url} is {sequence}, but this cluster has written point {committed}: the \
         store has lost objects, is an older copy, or is a former archive.url. Restore the missing \
         objects. To continue without the later backups and tiered records, run `vltava backup resume`"
    )]
    RolledBack { url: String, sequence: u64, committed: u64 },
    #[error("the newest restore point is skipped if it stays unreadable for three intervals: {0}")]
    DamagedHead(String),
    #[error("another controller has begun a restore point")]
    OtherController,
    #[error(transparent)]
    Standby(#[from] StandbyError),
    #[error(transparent)]
    TooFewBrokers(#[from] TooFewBrokers),
    #[error(
        "this cluster is fenced, and has not saved its last records: set archive.url back to {0} until it \
         is a standby. If that archive is lost, replace the cluster with a new standby"
    )]
    Unsaved(String),
    #[error(
        "{url} ends at restore point {sequence}, but the replicas have point {followed}: the store has \
         lost objects, or is an older copy. The replicas keep their records until it has caught up. A \
         failover with allowPartial (--allow-partial) discards them"
    )]
    BehindReplicas { url: String, sequence: u64, followed: u64 },
    #[error(
        "{0} is the archive of another standby, and is taken over only after three intervals in which \
         that one adds no restore point. A second standby needs another archive.url"
    )]
    OtherStandby(String),
    #[error("the promotion cannot continue, because the archive has changed: {0}")]
    Promotion(String),
}

#[derive(Debug, thiserror::Error)]
#[error(
    "waiting for {expected} brokers, of which {live} are live; archive.recovery.brokers sets the number"
)]
struct TooFewBrokers {
    live: usize,
    expected: usize,
}

impl ControllerError {
    /// Returns whether the error can end without an administrator.
    fn is_transient(&self) -> bool {
        match self {
            Self::Archive(error) => error.is_transient(),
            Self::Standby(error) => !matches!(error, StandbyError::Feature(_)),
            Self::Metadata(_)
            | Self::OtherController
            | Self::OtherStandby(_)
            | Self::TooFewBrokers(_) => true,
            _ => false,
        }
    }
}

/// The state of one term as the active controller, in which the cluster is either a standby or not.
struct Term<'a> {
    archiver: &'a Arc<Archiver>,
    /// The archive's id, once this term has confirmed that it owns it.
    archive_id: Option<String>,
    location_check: LocationCheck,
    /// The default point while the archive has none.
    newest: Arc<Point>,
    /// The time at which it was dated or read.
    newest_at: Instant,
    /// The lineage in the metadata, as this term last read or wrote it.
    lineage: Lineage,
    /// The newest point, if this cluster continues it only on request.
    superseded_by: Option<u64>,
    /// The highest number of a point while this term waits for another writer, and since when.
    observed_head: Option<(u64, Instant)>,
    /// The successor of the oldest point.
    next_to_expire: Option<Times>,
    scrubber: scrubs::Scrubber,
    skewed_clocks: BTreeMap<i32, i64>,
    /// The content and key of the last metadata object.
    metadata: (Vec<MetadataRecord>, Key),
    next_round: Instant,
    /// The number of rounds since the last complete point.
    failures: u32,
    sweeper: sweeps::Sweeper,
    error: Option<String>,
    /// The last status that was sent, with the offset of its metadata and its time.
    sent: Option<(Status, u64, Instant)>,
    restores: restores::Tracker,
    is_standby: bool,
    role: standby::RoleState,
}

/// Does the work whenever this node is the active controller.
pub(super) async fn run(archiver: &Arc<Archiver>) {
    let mut term = None;
    let mut last_leader = archiver.cluster.quorum.leader();
    loop {
        tokio::time::sleep(archiver.settings.tick()).await;
        // Another controller may have been active during a slow step.
        let leader = archiver.cluster.quorum.leader();
        if std::mem::replace(&mut last_leader, leader) != leader {
            term = None;
        }
        if archiver.cluster.quorum.leads() {
            let is_standby = archiver.cluster.image().is_standby();
            term.take_if(|term: &mut Term| term.is_standby != is_standby);
            term.get_or_insert_with(|| Term::new(archiver)).step().await;
        } else {
            term = None;
        }
    }
}

impl<'a> Term<'a> {
    fn new(archiver: &'a Arc<Archiver>) -> Self {
        Self {
            archiver,
            archive_id: None,
            location_check: match archiver.stores.own {
                Some(_) => LocationCheck::Pending,
                None => LocationCheck::Passed,
            },
            newest: Arc::default(),
            newest_at: Instant::now(),
            lineage: Lineage::default(),
            superseded_by: None,
            observed_head: None,
            next_to_expire: None,
            scrubber: scrubs::Scrubber::new(archiver.settings.clone()),
            skewed_clocks: BTreeMap::new(),
            metadata: Default::default(),
            next_round: Instant::now(),
            failures: 0,
            sweeper: sweeps::Sweeper::new(archiver.status().sweep_error),
            error: None,
            sent: None,
            restores: restores::Tracker::default(),
            is_standby: archiver.cluster.image().is_standby(),
            role: standby::RoleState::default(),
        }
    }

    async fn step(&mut self) {
        if let Err(error) = self.update_feature().await {
            self.archiver.record_error(&error);
        }
        let cluster = &self.archiver.cluster;
        if self.is_standby {
            self.step_as_standby().await;
        } else if !is_new_standby(&cluster.configs, &cluster.image()) {
            self.step_as_primary().await;
        } else if let Err(error) = self.become_standby().await {
            self.archiver.record_error(&error);
        }
        // The next term reports the new role, together with its restore points.
        if self.is_standby == cluster.image().is_standby() {
            self.sync().await;
        }
    }

    async fn step_as_primary(&mut self) {
        self.watch_peer().await;
        if let Some(bucket) = &self.archiver.stores.own {
            if self.archive_id.is_some() {
                let pending = backups::pending(&self.archiver.cluster.image(), &self.newest);
                self.scrubber.poll(bucket, pending);
            }
            if Instant::now() >= self.next_round || self.is_point_requested() {
                match self.may_use_location(bucket).await {
                    Ok(true) => {}
                    Ok(false) => return,
                    Err(error) => {
                        self.error = Some(error.to_string());
                        self.next_round = Instant::now() + self.archiver.settings.interval;
                        return;
                    }
                }
                self.begin_location_check(bucket).await;
                self.maintain(bucket).await;
                self.check_location(bucket).await;
                self.repair_from_peer(bucket);
            }
        }
        let is_claimed = self.archive_id.is_some() || self.archiver.stores.own.is_none();
        let is_writable = !self.archiver.cluster.image().is_read_only();
        if is_claimed && is_writable && self.location_check == LocationCheck::Passed {
            self.start_restores().await;
        }
    }

    async fn update_feature(&self) -> Result<(), ControllerError> {
        let cluster = &self.archiver.cluster;
        let image = cluster.image();
        if image.required_archive_level() != image.feature_level(ARCHIVE) {
            cluster.controller.submit(UpdateArchiveFeature).await??;
        }
        Ok(())
    }

    /// Returns whether a new backup, a repair or a restored topic waits for a point.
    fn is_point_requested(&self) -> bool {
        let image = self.archiver.cluster.image();
        let is_new = |id: archive::TopicId| {
            image.topic_by_id(&id.0).is_some() && !self.newest.topics.contains_key(&id)
        };
        (self.failures == 0 && self.scrubber.needs_point())
            || (self.error.is_none() && rows::topics(&image).any(|(id, _)| is_new(id)))
    }

    /// Takes a point, and schedules the next.
    async fn maintain(&mut self, bucket: &Bucket) {
        let started = Instant::now();
        let interval = self.archiver.settings.interval;
        let result = self.claim_and_take_point(bucket).await;
        let is_demoting = self.archiver.cluster.image().is_read_only();
        let is_complete = result.is_ok() && self.newest.partial_reason.is_none() && !is_demoting;
        self.failures = if is_complete { 0 } else { self.failures.saturating_add(1) };
        let retries = if is_demoting { QUICK_DEMOTION_RETRIES } else { QUICK_RETRIES };
        let is_retry = (1..=retries).contains(&self.failures);
        self.next_round = started + if is_retry { interval / RETRY_SHARE } else { interval };
        self.error = result.as_ref().err().map(ToString::to_string);
        match result {
            Ok(()) if self.newest.id.sequence == 0 || self.newest.is_final => {}
            Ok(()) => self.sweeper.start_if_due(&self.archiver.settings, || {
                let bucket = bucket.clone();
                let newest = Arc::clone(&self.newest);
                async move { archive::sweep(&bucket, &newest).await }
            }),
            Err(error) => {
                self.archiver.record_error(&error);
                // The point may have been written after all.
                self.archive_id = None;
            }
        }
    }

    async fn claim_and_take_point(&mut self, bucket: &Bucket) -> Result<(), ControllerError> {
        let archive_id = match self.archive_id.clone() {
            Some(archive_id) => archive_id,
            None => self.claim(bucket).await?,
        };
        self.archive_id = Some(archive_id.clone());
        let cluster = &self.archiver.cluster;
        // A point of the empty cluster would look like a successful backup.
        if super::admin::awaits_recovery(&cluster.configs, &cluster.image()) {
            return Ok(());
        }
        let mut image = cluster.image();
        if self.archiver.stores.peer.is_some() || image.is_read_only() {
            image = self.current_image().await?;
        }
        // An earlier controller has finished a demotion or a promotion, and this term ends.
        if image.is_standby() {
            return Ok(());
        }
        let demotion = Demotion::of(&image);
        // The peer may already have continued a final point.
        let is_finished = self.newest.is_final && demotion != Demotion::None;
        planted!(FinalPointContinued, is_finished => false);
        if !is_finished {
            self.take_point(bucket, archive_id.clone(), demotion == Demotion::Finish).await?;
        }
        let image = cluster.image();
        let mut edits = backups::reconcile(&image, &self.newest);
        edits.extend(Some(rows::remove(&image, RESUME_KEY)).filter(|edit| edit.old.is_some()));
        let url = Some(bucket.url().to_owned());
        if rows::identity(&image).is_some_and(|identity| identity.url != url) {
            edits.push(rows::set(&image, IDENTITY_KEY, &Identity { archive_id, url }));
        }
        if !edits.is_empty() {
            // A taken backup that the status lacks would count as lost, and could be replaced.
            let backups = self.status(&image).backups;
            self.archiver.status.lock().backups = backups;
            cluster.controller.submit(EditArchiveRows(edits)).await?;
        }
        self.continue_demotion(bucket, demotion).await
    }

    /// Sends the status to the brokers if it may have changed, and ends the restores that they finished.
    async fn sync(&mut self) {
        let archiver = self.archiver;
        let image = archiver.cluster.image();
        let status = self.status(&image);
        let is_restoring = status.restores.values().any(|it| it.phase == Phase::Running);
        let is_current = self.sent.as_ref().is_some_and(|(sent, offset, at)| {
            (sent, *offset) == (&status, image.offset())
                && at.elapsed() < archiver.settings.interval
        });
        if is_current && !is_restoring {
            return;
        }
        *archiver.status.lock() = status.clone();
        self.sent = Some((status.clone(), image.offset(), Instant::now()));
        let newest = self.newest.id.sequence;
        let metadata_offset = image.offset();
        let request = Request::Sync { newest, metadata_offset, status: Box::new(status) };
        let timeout = archiver.settings.commit_hold;
        let responses =
            self.call_all::<Vec<Unrestored>>(&live_brokers(&image), &request, timeout).await;
        let responses = responses.into_iter().filter_map(|(id, result)| Some((id, result.ok()?)));
        self.end_restores(&image, &responses.collect()).await;
    }

    fn status(&self, image: &MetadataImage) -> Status {
        let newest = &self.newest;
        Status {
            is_known: true,
            location: self.archiver.stores.own.as_ref().map(|bucket| bucket.url().to_owned()),
            location_check: self.location_check.clone(),
            newest_point: newest.last_complete,
            oldest_point: Some(newest.oldest).filter(|point| point.sequence > 0),
            partial_reason: newest.partial_reason.clone(),
            error: self.error.clone(),
            sweep_error: self.sweeper.error(),
            superseded_by: self.superseded_by,
            damage: [backups::describe_lost(image, newest), damage::describe(newest)]
                .into_iter()
                .flatten()
                .reduce(|first, second| format!("{first}. {second}")),
            skewed_clocks: self.skewed_clocks.clone(),
            backups: backups::points(image, newest),
            damaged_backups: damage::by_backup(newest),
            former_backups: newest.former_backups.clone(),
            restores: self.restore_statuses(image),
            skipped_recovery: self.skipped_recovery(image),
            standby: self.standby_status(image),
        }
    }

    async fn call_all<T: DeserializeOwned>(
        &self,
        brokers: &[i32],
        request: &Request,
        timeout: Duration,
    ) -> BTreeMap<i32, Result<T, CallError>> {
        let cluster = &self.archiver.cluster;
        let calls = brokers.iter().map(|broker| messages::call(cluster, *broker, request, timeout));
        brokers.iter().copied().zip(join_all(calls.collect::<Vec<_>>()).await).collect()
    }
}

fn live_brokers(image: &MetadataImage) -> Vec<i32> {
    image.brokers().filter(|broker| !broker.fenced).map(|broker| broker.id).collect()
}
