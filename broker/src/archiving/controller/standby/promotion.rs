//! Makes a standby the primary. Each step is recorded, so that any controller continues.
//!
//! 1. The standby's row records the decision, and the mirror stops.
//! 2. The promotion's point names this cluster as the writer.
//! 3. The metadata gets that point's topics and settings, and the replicas copy its records.
//! 4. Partitions get leaders, and the standby's row is removed.

use std::collections::BTreeMap;
use std::sync::Arc;

use archive::{Bucket, Point};
use archive_api::admin::ROLE_CHANGE_KEY;
use archive_api::{Promotion, RoleChange, Source};
use planted_bugs::planted;
use quorum::MetadataImage;
use quorum::controller::{ArchiveRowEdit, AssignLeaders, ReadyReplicas, StandbyError};
use quorum::image::{FIRST_PRODUCER_ID_KEY, STANDBY_KEY};
use tokio::time::Instant;

use super::decisions::{self, PeerState, Start, Wait};
use super::following::{followed, following_row, raw_row};
use super::mirroring::{Mirroring, Work};
use crate::archiving::controller::restores::RECOVERY_EPOCH_GAP;
use crate::archiving::controller::{ControllerError, Term};
use crate::archiving::rows as archive_rows;
use crate::archiving::standby::rows::{
    self, Followed, PROMOTION_KEY, Promoting, PromotionRow, StandbyRow,
};
use crate::producer_ids;

/// Exceeds the producer ids that the former primary has assigned after the promoted point. They could
/// otherwise be assigned again if both clusters have the same id.
const PRODUCER_ID_GAP: i64 = 1 << 20;

impl Term<'_> {
    /// Records the decision to promote, if the request can be carried out. Returns whether it did.
    pub(super) async fn begin_promotion(
        &mut self,
        change: RoleChange,
        archive_id: &str,
        peer: PeerState,
    ) -> Result<bool, ControllerError> {
        let image = self.archiver.cluster.image();
        let row = following_row(&image)?;
        if change != (RoleChange::Failover { allows_partial: true }) {
            self.check_not_behind(&row)?;
        }
        let has_topics = !image.topics().is_empty();
        // The request must not have been cancelled meanwhile.
        let request = ArchiveRowEdit {
            old: Some(archive_rows::value(&change)),
            ..archive_rows::set(&image, ROLE_CHANGE_KEY, &change)
        };
        let edits = match decisions::may_promote(change, &self.newest, archive_id, has_topics, peer)
        {
            Err(wait) => {
                self.role.waiting_for = Some(wait.to_string());
                return Ok(false);
            }
            Ok(Start::Empty) => {
                let time_ms = self.archiver.cluster.clock.now_ms();
                let promotion = Promotion { time_ms, ..Promotion::default() };
                vec![
                    ArchiveRowEdit { new: None, ..request },
                    archive_rows::remove(&image, STANDBY_KEY),
                    archive_rows::set(
                        &image,
                        PROMOTION_KEY,
                        &PromotionRow { promotion, followed: None },
                    ),
                ]
            }
            Ok(Start::From(promoting)) => {
                let row = StandbyRow { promoting: Some(promoting), is_fenced: false, ..row };
                vec![request, archive_rows::set(&image, STANDBY_KEY, &row)]
            }
        };
        self.edit_role(edits).await?;
        self.role.mirroring = None;
        self.role.waiting_for = None;
        tracing::info!(?change, point = self.newest.id.sequence, "promoting the standby");
        Ok(true)
    }

    /// Continues a promotion that has been decided.
    pub(super) async fn promote(&mut self, promoting: Promoting) -> Result<(), ControllerError> {
        let bucket = self.archiver.stores.get(Source::Own)?;
        let archive_id = self.claim_as_standby(bucket).await?;
        let archiver = self.archiver;
        if let Some(peer) = &archiver.stores.peer {
            let start =
                || Mirroring::start(Work::Repair, (peer, bucket), &archive_id, &archiver.settings);
            self.role.mirroring.get_or_insert_with(start);
        }
        let row = rows::standby(&self.archiver.cluster.image()).ok_or(StandbyError::Changed)?;
        if !row.followed.as_ref().is_some_and(|followed| followed.is_promoted) {
            self.commit_promotion(bucket, &archive_id, promoting).await?;
            self.apply_promotion(bucket, row).await?;
        }
        if self.assign_leaders().await? {
            let image = self.archiver.cluster.image();
            let removals =
                [STANDBY_KEY, ROLE_CHANGE_KEY].map(|it| archive_rows::remove(&image, it));
            self.edit_role(removals.into()).await?;
            let loss = rows::promotion(&image).and_then(|row| row.promotion.loss);
            tracing::info!(may_be_lost = loss, "the cluster is the primary");
        }
        Ok(())
    }

    /// Makes the promotion's point the newest, unless an earlier attempt has written it.
    async fn commit_promotion(
        &mut self,
        bucket: &Bucket,
        archive_id: &str,
        promoting: Promoting,
    ) -> Result<(), ControllerError> {
        let image = self.current_image().await?;
        self.lineage = archive_rows::lineage(&image);
        let head = bucket.head_near(promoting.after).await?;
        let head = head.ok_or_else(|| ControllerError::Disappeared(bucket.url().to_owned()))?;
        if let Some(error) = &head.unreadable {
            return Err(error.clone().into());
        }
        let newest = &head.point;
        let writer = newest.writer();
        let is_own = writer.archive_id == archive_id && writer.since == newest.id;
        if is_own && newest.id.sequence > promoting.after && self.lineage.includes(newest) {
            self.set_newest(head.point, Instant::now());
            return Ok(());
        }
        let is_lossless = promoting.is_lossless && newest.id.sequence == promoting.after;
        let allows_partial = match rows::requested(&image) {
            Some(RoleChange::Failover { allows_partial }) => allows_partial,
            _ if is_lossless => false,
            _ => return Err(ControllerError::Promotion(Wait::NotDemoted.to_string())),
        };
        let Some(id) = decisions::point_to_promote(newest, allows_partial) else {
            return Err(ControllerError::Promotion(Wait::NoCompletePoint.to_string()));
        };
        let chosen = if id == newest.id { newest } else { &bucket.point(id.sequence).await? };
        let now_ms = self.archiver.cluster.clock.now_ms();
        let point =
            head.promote(chosen, decisions::next_writer(newest, archive_id, is_lossless, now_ms));
        self.commit(bucket, Some(newest), point, Instant::now()).await
    }

    async fn apply_promotion(
        &mut self,
        bucket: &Bucket,
        row: StandbyRow,
    ) -> Result<(), ControllerError> {
        let point = Arc::clone(&self.newest);
        let gap = PRODUCER_ID_GAP;
        planted!(ProducerIdsReusedAfterFailover, gap => 0);
        self.apply_point(bucket, &point, gap).await?;

        let cluster = &self.archiver.cluster;
        let image = cluster.image();
        let writer = point.writer();
        let followed = Some(Followed { is_promoted: true, ..followed(&row, bucket, &point) });
        let promotion = Promotion {
            number: writer.promotions,
            last_failover: writer.last_failover,
            time_ms: writer.promoted_ms,
            point: writer.continued,
            loss: decisions::describe_loss(&point),
        };
        let first_producer_id = producer_ids::base(&cluster.id) + image.next_producer_id();
        let row = StandbyRow { followed: followed.clone(), ..row };
        let mut edits = self.with_location(&image, bucket, &row);
        edits.push(archive_rows::set(&image, PROMOTION_KEY, &PromotionRow { promotion, followed }));
        edits.push(archive_rows::set(&image, FIRST_PRODUCER_ID_KEY, &first_producer_id));
        self.edit_role(edits).await
    }

    /// Returns whether all partitions have leaders. After a short wait for all replicas, one suffices.
    async fn assign_leaders(&mut self) -> Result<bool, ControllerError> {
        let image = self.archiver.cluster.image();
        let (reports, has_all) = self.collect_reports().await;
        let behind: usize = reports.values().map(|report| report.behind).sum();
        let waited = self.role.promoted_at.get_or_insert_with(Instant::now).elapsed();
        if (behind > 0 || !has_all) && waited < self.archiver.settings.promotion_grace() {
            self.role.waiting_for =
                Some(format!("{behind} replicas are copying their last records"));
            return Ok(false);
        }
        let mut brokers = BTreeMap::new();
        for (id, report) in reports {
            let partitions =
                report.ready.into_iter().map(|(topic, index)| (topic.0, index)).collect();
            brokers.insert(id, ReadyReplicas { broker_epoch: report.broker_epoch, partitions });
        }
        let command = AssignLeaders {
            row: raw_row(&image)?,
            leader_epochs: Arc::new(self.leader_epochs(&image).await?),
            brokers: Arc::new(brokers),
        };
        match self.repeat(command).await {
            Err(ControllerError::Standby(error @ StandbyError::NoReplica { .. })) => {
                let obstacle = decisions::promotion_obstacle(&image, &Point::default());
                self.role.waiting_for = Some(obstacle.map_or(error.to_string(), |it| it.message));
                Ok(false)
            }
            assigned => assigned.map(|()| true),
        }
    }

    /// Returns the first leader epoch of each topic, from the promotion's point.
    async fn leader_epochs(
        &self,
        image: &MetadataImage,
    ) -> Result<BTreeMap<protocol::Uuid, i32>, ControllerError> {
        let followed = rows::standby(image).and_then(|row| row.followed);
        let id = followed.ok_or(StandbyError::Changed)?.point;
        let point: &Point = match id == self.newest.id {
            true => &self.newest,
            false => &self.archiver.stores.get(Source::Own)?.point(id.sequence).await?,
        };
        let gap = RECOVERY_EPOCH_GAP;
        planted!(PromotedEpochNotRaised, gap => 0);
        let epochs =
            point.topics.iter().map(|(id, it)| (id.0, it.leader_epoch.saturating_add(gap)));
        Ok(epochs.collect())
    }
}
