//! Keeps a standby's metadata equal to the followed restore point.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use archive::{Bucket, Damage, Key, Object, Point};
use archive_api::{RoleChange, Source};
use planted_bugs::planted;
use quorum::controller::{
    EditArchiveRows, FollowPoint, FollowedTopic, StandbyError, WithdrawLeaders,
};
use quorum::image::STANDBY_KEY;
use quorum::{MetadataImage, MetadataRecord};
use security::sasl::jaas;
use security::sasl::scram::InitialUser;
use serde_json::Value;
use tokio::time::Instant;

use super::Problem;
use super::decisions::{self, PeerState};
use super::mirroring::{Mirroring, Work};
use crate::archiving::controller::{ControllerError, Term, TooFewBrokers, live_brokers};
use crate::archiving::messages::Request;
use crate::archiving::rows::{self as archive_rows, IDENTITY_KEY, Identity};
use crate::archiving::standby::follower::FollowReport;
use crate::archiving::standby::rows::{self, Followed, StandbyRow};
use crate::config::{Configs, keys};

/// The number of intervals for which replicas wait for a complete point.
const MAX_WAIT_INTERVALS: u32 = 4;

/// The topics and settings that this term has applied.
#[derive(PartialEq, Eq)]
pub(super) struct Applied {
    topics: Arc<[FollowedTopic]>,
    settings: Key,
    brokers: usize,
}

impl Term<'_> {
    /// Mirrors and applies the peer's points, and begins a requested promotion.
    pub(super) async fn follow_peer(&mut self) -> Result<(), ControllerError> {
        let archiver = self.archiver;
        let image = archiver.cluster.image();
        let mut partitions = image.topics().iter().flat_map(|topic| &topic.partitions);
        if partitions.any(|partition| !image.is_followed(partition)) {
            self.repeat(WithdrawLeaders { row: raw_row(&image)? }).await?;
        }
        let bucket = archiver.stores.get(Source::Own)?;
        let archive_id = self.claim_as_standby(bucket).await?;
        let peer = self.read_mirror(bucket, &archive_id);
        // A promotion does not depend on the followed point, which may be the one that cannot be applied.
        if let Some((change, _)) = self.role.request.filter(|it| it.0 != RoleChange::Demote)
            && self.begin_promotion(change, &archive_id, peer).await?
        {
            return Ok(());
        }
        self.follow_newest(bucket).await?;
        self.collect_reports().await;
        let image = archiver.cluster.image();
        if let Some(obstacle) = decisions::promotion_obstacle(&image, &self.newest) {
            // The primary then waits with its demotion.
            self.role.applied_point = None;
            self.role.problem.get_or_insert(obstacle);
        }
        Ok(())
    }

    /// Confirms that the archive is this cluster's, and reads its newest point. A new standby takes over
    /// the copy of an earlier one that has stopped.
    pub(super) async fn claim_as_standby(
        &mut self,
        bucket: &Bucket,
    ) -> Result<String, ControllerError> {
        if let Some(archive_id) = &self.archive_id {
            return Ok(archive_id.clone());
        }
        let cluster = &self.archiver.cluster;
        let image = self.current_image().await?;
        let has_points = archive_rows::identity(&image).is_some_and(|it| it.url.is_some());
        if !has_points && let Some(archive_id) = bucket.reusable_id().await? {
            let is_own =
                archive_rows::identity(&image).is_some_and(|it| it.archive_id == archive_id);
            if !is_own
                && let Some(head) = bucket.head_near(0).await?
                && !self.is_quiet(head.sequence())
            {
                return Err(ControllerError::OtherStandby(bucket.url().to_owned()));
            }
            let edit = archive_rows::set(&image, IDENTITY_KEY, &Identity { archive_id, url: None });
            cluster.controller.submit(EditArchiveRows(vec![edit])).await?;
        }
        let Identity { archive_id, url } = self.identity().await?;
        let head = bucket.head_after(&Point::default()).await?;
        // An empty location may be a mount point without its volume, so nothing is written there.
        if head.is_none() && url.as_deref() == Some(bucket.url()) {
            return Err(ControllerError::Disappeared(bucket.url().to_owned()));
        }
        bucket.claim(&archive_id, &cluster.id).await?;
        self.set_newest(head.map_or_default(|head| head.point), Instant::now());
        Ok(self.archive_id.insert(archive_id).clone())
    }

    /// Exchanges state with the mirror, and returns what it has found since the request.
    fn read_mirror(&mut self, bucket: &Bucket, archive_id: &str) -> PeerState {
        let archiver = self.archiver;
        let Some(peer) = &archiver.stores.peer else { return PeerState::Unavailable };
        let start = || Mirroring::start(Work::Copy, (peer, bucket), archive_id, &archiver.settings);
        let mirroring = self.role.mirroring.get_or_insert_with(start);
        mirroring.update(self.role.applied_point, self.role.request.is_some());
        mirroring.repair_objects(self.scrubber.findings().damaged);
        self.scrubber.acknowledge();
        let state = mirroring.state();
        if let Some(newest) = state.newest.as_ref().filter(|it| it.id != self.newest.id) {
            self.set_newest(Point::clone(newest), Instant::now());
        }
        self.scrubber.poll(bucket, BTreeSet::new());
        self.sweeper.set_error(state.sweep_error.clone());
        let Some((change, requested_at)) = self.role.request else { return PeerState::Unknown };
        let is_overdue = matches!(change, RoleChange::Failover { .. })
            && requested_at.elapsed() >= archiver.settings.promotion_grace();
        match state.peer_since(requested_at) {
            PeerState::Unknown if is_overdue => PeerState::Unavailable,
            peer => peer,
        }
    }

    async fn follow_newest(&mut self, bucket: &Bucket) -> Result<(), ControllerError> {
        let max_wait_ms = (self.archiver.settings.interval * MAX_WAIT_INTERVALS).as_millis() as i64;
        let image = self.archiver.cluster.image();
        let row = following_row(&image)?;
        self.check_not_behind(&row)?;
        let Some(id) = decisions::point_to_follow(&self.newest, max_wait_ms) else { return Ok(()) };
        let is_followed =
            row.followed.as_ref().is_some_and(|it| it.point == id && it.url == bucket.url());
        if is_followed && self.role.applied.is_some() {
            return Ok(());
        }
        let point = match id == self.newest.id {
            true => Arc::clone(&self.newest),
            false => Arc::new(bucket.point(id.sequence).await?),
        };
        let live = live_brokers(&image).len();
        let expected = self.archiver.settings.recovery_brokers.unwrap_or(point.brokers);
        if image.topics().is_empty() && !point.topics.is_empty() && live < expected {
            return Err(TooFewBrokers { live, expected }.into());
        }
        self.apply_point(bucket, &point, 0).await?;
        if is_followed {
            return Ok(());
        }
        let followed = Some(followed(&row, bucket, &point));
        let is_fenced = row.is_fenced && point.is_final;
        let row = StandbyRow { followed, is_fenced, ..row };
        self.edit_role(self.with_location(&image, bucket, &row)).await
    }

    /// Checks that the archive has the point that the replicas follow. They may be its last copy.
    pub(super) fn check_not_behind(&self, row: &StandbyRow) -> Result<(), ControllerError> {
        let url = self.archiver.stores.get(Source::Own)?.url().to_owned();
        let sequence = self.newest.id.sequence;
        match &row.followed {
            Some(it) if it.url == url && it.point.sequence > sequence => {
                Err(ControllerError::BehindReplicas { url, sequence, followed: it.point.sequence })
            }
            _ => Ok(()),
        }
    }

    /// Returns the edits that store `row`, and record that the archive has points.
    pub(super) fn with_location(
        &self,
        image: &MetadataImage,
        bucket: &Bucket,
        row: &StandbyRow,
    ) -> Vec<quorum::controller::ArchiveRowEdit> {
        let mut edits = vec![archive_rows::set(image, STANDBY_KEY, row)];
        let url = Some(bucket.url().to_owned());
        if let Some(identity) = archive_rows::identity(image).filter(|it| it.url != url) {
            edits.push(archive_rows::set(image, IDENTITY_KEY, &Identity { url, ..identity }));
        }
        edits
    }

    /// Makes the topics and settings those of `point`, and skips `producer_id_gap` producer ids.
    pub(super) async fn apply_point(
        &mut self,
        bucket: &Bucket,
        point: &Point,
        producer_id_gap: i64,
    ) -> Result<(), ControllerError> {
        let cluster = &self.archiver.cluster;
        let image = cluster.image();
        // A topic that the primary is still restoring has no records to rely on.
        let topics = point.topics.iter().filter(|(_, topic)| !topic.is_restoring);
        let topics = topics.map(|(id, topic)| FollowedTopic {
            name: topic.name.clone(),
            id: id.0,
            partitions: topic.partitions.len(),
            replication_factor: topic.replication_factor,
        });
        let applied = Applied {
            topics: topics.collect(),
            settings: point.metadata.clone(),
            brokers: image.brokers().len(),
        };
        if producer_id_gap == 0 && self.role.applied.as_ref() == Some(&applied) {
            return Ok(());
        }
        planted!(TopicChangesNotFollowed if !image.topics().is_empty() => return Ok(()));
        self.role.applied = None;
        let mut settings = self.read_settings(bucket, point).await?;
        let mut next_producer_id = image.next_producer_id();
        settings.retain(|record| match record {
            MetadataRecord::ProducerIds { next_producer_id: next } => {
                next_producer_id = next_producer_id.max(*next);
                false
            }
            _ => true,
        });
        next_producer_id += producer_id_gap;
        settings.push(MetadataRecord::ProducerIds { next_producer_id });
        self.repeat(FollowPoint {
            row: raw_row(&image)?,
            topics: Arc::clone(&applied.topics),
            settings: settings.into(),
            local_users: local_users(&cluster.configs),
        })
        .await?;
        self.role.applied = Some(applied);
        Ok(())
    }

    async fn read_settings(
        &self,
        bucket: &Bucket,
        point: &Point,
    ) -> Result<Vec<MetadataRecord>, ControllerError> {
        let read = bucket.read(&point.metadata, None).await;
        if let Err(error) = &read
            && error.is_damage()
            && let Some(mirroring) = &self.role.mirroring
        {
            let object = Object::Metadata(point.metadata.clone());
            mirroring.repair_objects(vec![Damage::new(object, point.id.sequence, error)]);
        }
        Ok(read?)
    }

    /// Returns the reports of the live brokers, and whether all have responded.
    pub(super) async fn collect_reports(&mut self) -> (BTreeMap<i32, FollowReport>, bool) {
        let image = self.archiver.cluster.image();
        let brokers = live_brokers(&image);
        let request = Request::Followed { metadata_offset: image.offset() };
        let timeout = self.archiver.settings.commit_hold;
        let responses = self.call_all::<FollowReport>(&brokers, &request, timeout).await;
        let reports: BTreeMap<_, _> =
            responses.into_iter().filter_map(|(id, report)| Some((id, report.ok()?))).collect();
        let has_all = !reports.is_empty() && reports.len() == brokers.len();

        let oldest: Option<Vec<_>> = reports.values().map(|report| report.oldest).collect();
        if has_all && let Some(points) = oldest {
            self.role.applied_point = points.into_iter().min_by_key(|point| point.sequence);
        }
        let failures =
            || reports.iter().flat_map(|(id, it)| it.failures.iter().map(move |it| (id, it)));
        self.role.problem =
            failures().max_by_key(|(_, it)| it.is_stalled).map(|(broker, failure)| {
                let message = format!("broker {broker} {}", failure.message);
                Problem { message, is_stalled: failure.is_stalled }
            });
        if let Some(mirroring) = &self.role.mirroring {
            mirroring.repair_records(failures().filter_map(|(_, it)| it.damaged).collect());
        }
        (reports, has_all)
    }
}

/// Returns the row's part that makes the replicas copy `point`.
pub(super) fn followed(row: &StandbyRow, bucket: &Bucket, point: &Point) -> Followed {
    let same = row.followed.as_ref().filter(|it| it.url == bucket.url());
    planted!(LogsOfOtherHistoryKept, same => row.followed.as_ref());
    Followed {
        url: bucket.url().to_owned(),
        copy_id: same.map_or_else(|| fastrand::u64(..), |it| it.copy_id),
        kept: same.and_then(|it| it.kept),
        point: point.id,
        token: point.token,
        is_promoted: false,
    }
}

/// Returns the row of a standby whose promotion has not begun. Replicas that followed the promotion's point
/// as an ordinary one would count as ready without its tiered records.
pub(super) fn following_row(image: &MetadataImage) -> Result<StandbyRow, StandbyError> {
    rows::standby(image).filter(|row| row.promoting.is_none()).ok_or(StandbyError::Changed)
}

pub(super) fn raw_row(image: &MetadataImage) -> Result<Value, StandbyError> {
    image.archive_rows().get(STANDBY_KEY).cloned().ok_or(StandbyError::Changed)
}

/// Returns the users as which the nodes may log in with SCRAM. The primary's passwords could otherwise
/// prevent them from connecting to each other.
fn local_users(configs: &Configs) -> Vec<String> {
    let mechanisms =
        [keys::SASL_MECHANISM_INTER_BROKER_PROTOCOL, keys::SASL_MECHANISM_CONTROLLER_PROTOCOL];
    let is_scram = |key| configs.static_value::<String>(key).to_uppercase().starts_with("SCRAM-");
    if !mechanisms.into_iter().any(is_scram) {
        return Vec::new();
    }
    let logins = configs.static_variants(keys::SASL_JAAS_CONFIG).flat_map(jaas::parse);
    let logins = logins.filter(|entry| entry.class() == "ScramLoginModule");
    let initial = InitialUser::parse_list(&configs.static_value(keys::SASL_SCRAM_INITIAL_USERS));
    let initial = initial.unwrap_or_default().into_iter().map(|user| user.name);
    logins.filter_map(|mut entry| entry.options.remove("username")).chain(initial).collect()
}
