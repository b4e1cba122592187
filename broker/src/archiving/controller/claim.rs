//! Confirms that the controller may continue the archive, and commits points to it.
//!
//! The archive must have this cluster's id, and its newest point must be in the cluster's
//! [`archive::Lineage`]. Otherwise the controller writes nothing until an administrator resumes the archive.
//!
//! A fresh copy of the disks knows the newest point too. It therefore lets the original write first.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use archive::{Bucket, Head, Point};
use archive_api::admin::RESUME_KEY;
use quorum::MetadataImage;
use quorum::controller::{EditArchiveRows, Entropy, ReadBarrier};
use tokio::time::Instant;

use super::scrubs::Scrubber;
use super::{ControllerError, Term};
use crate::archiving::backups;
use crate::archiving::rows::{self, IDENTITY_KEY, Identity, LINEAGE_KEY};
use crate::archiving::standby::fencing::is_late_copy;
use crate::entropy::SystemEntropy;

/// The number of intervals without a new point after which another writer counts as stopped.
const QUIET_INTERVALS: u32 = 3;

impl Term<'_> {
    /// Confirms that the archive is this cluster's and usable, and reads its newest point.
    pub(super) async fn claim(&mut self, bucket: &Bucket) -> Result<String, ControllerError> {
        let identity = self.identity().await?;
        let exists = self.confirm_ownership(bucket, &identity).await?;
        let image = self.current_image().await?;
        self.lineage = rows::lineage(&image);
        let mut head = bucket.head_after(&self.newest).await?;
        while let Some(late) = head.take_if(|head| is_late_copy(&image, &head.point)) {
            tracing::warn!(
                point = late.point.id.sequence,
                "deleting a point that was mirrored late"
            );
            bucket.delete_copy(&late.point).await?;
            head = bucket.head_after(&self.newest).await?;
        }
        match head {
            Some(head) => self.continue_from(bucket, head).await?,
            None if exists && self.newest.id.sequence == 0 => {
                return Err(ControllerError::Disappeared(bucket.url().to_owned()));
            }
            None => {}
        }
        self.superseded_by = None;
        self.archiver.may_be_clone.store(false, Ordering::Relaxed);
        Ok(identity.archive_id)
    }

    pub(super) async fn identity(&self) -> Result<Identity, ControllerError> {
        let cluster = &self.archiver.cluster;
        loop {
            let image = cluster.image();
            if let Some(identity) = rows::identity(&image) {
                return Ok(identity);
            }
            let new = Identity { archive_id: SystemEntropy.uuid().to_string(), url: None };
            let edit = rows::set(&image, IDENTITY_KEY, &new);
            cluster.controller.submit(EditArchiveRows(vec![edit])).await?;
        }
    }

    /// Checks the owner of the location, or claims an empty one. Returns whether it has points.
    async fn confirm_ownership(
        &mut self,
        bucket: &Bucket,
        identity: &Identity,
    ) -> Result<bool, ControllerError> {
        let cluster = &self.archiver.cluster;
        let url = bucket.url().to_owned();
        // An empty location may be a mount point without its volume, so nothing is written there.
        let has_newest =
            identity.url.is_some() && bucket.has_reached(self.newest.id.sequence).await?;
        let exists = has_newest || (self.newest.id.sequence > 0 && bucket.has_reached(0).await?);
        match &identity.url {
            _ if exists => {
                bucket.check_owner(&identity.archive_id).await?;
                bucket.probe().await?;
            }
            Some(last_url) if *last_url == url => return Err(ControllerError::Disappeared(url)),
            Some(_) if cluster.image().topics().iter().any(|topic| topic.is_tiered()) => {
                return Err(ControllerError::Emptied(url));
            }
            _ => bucket.claim(&identity.archive_id, &cluster.id).await?,
        }
        if exists && !has_newest {
            let sequence = self.newest.id.sequence;
            if bucket.has_reached(sequence.saturating_sub(1)).await? {
                tracing::warn!(point = sequence, "writing a missing restore point again");
                bucket.commit(&self.newest).await?;
            } else {
                // The store may be an older copy, so its end is compared with the lineage as at a start.
                self.scrubber = Scrubber::new(self.archiver.settings.clone());
                self.set_newest(Point::default(), Instant::now());
                self.next_to_expire = None;
            }
            self.scrubber.request_checks();
        }
        Ok(exists)
    }

    /// Returns an image with every committed change, which also confirms that this node still leads.
    pub(super) async fn current_image(&self) -> Result<Arc<MetadataImage>, ControllerError> {
        self.archiver.cluster.controller.submit(ReadBarrier).await?;
        Ok(self.archiver.cluster.image())
    }

    async fn continue_from(&mut self, bucket: &Bucket, head: Head) -> Result<(), ControllerError> {
        // The head may name objects that no check has seen.
        self.scrubber.restart_verification();
        if !self.lineage.includes_head(&head) {
            return self.take_over(bucket, &head).await;
        }
        let sequence = head.sequence();
        let committed = self.lineage.committed();
        let readable = head.point.id.sequence;
        if readable < committed {
            // New points would take the numbers of the missing ones, which could then never return.
            if !self.may_resume(&self.archiver.cluster.image(), sequence) {
                let url = bucket.url().to_owned();
                return Err(ControllerError::RolledBack { url, sequence: readable, committed });
            }
            let own = Some(&head.point);
            return self.commit(bucket, own, head.take_over(own), Instant::now()).await;
        }
        if self.archiver.may_be_clone.load(Ordering::Relaxed) && !self.is_quiet(sequence) {
            return Err(ControllerError::CopiedDirectory(bucket.url().to_owned()));
        }
        let Some(damage) = head.damaged.first() else {
            self.set_newest(head.point, Instant::now());
            return Ok(());
        };
        // A point that is only inaccessible for a moment may have a backup.
        if !self.is_quiet(sequence) {
            return Err(ControllerError::DamagedHead(damage.reason.clone()));
        }
        tracing::error!(error = damage.reason, "continuing from an earlier restore point");
        self.commit(bucket, Some(&head.point), head.skip_damaged(), Instant::now()).await
    }

    /// Continues after another history, if an administrator has asked for that and its writer has stopped.
    async fn take_over(&mut self, bucket: &Bucket, head: &Head) -> Result<(), ControllerError> {
        let image = self.current_image().await?;
        let sequence = head.sequence();
        if rows::lineage(&image) != self.lineage {
            return Err(ControllerError::OtherController);
        }
        if !self.may_resume(&image, sequence) {
            return Err(ControllerError::Superseded { url: bucket.url().to_owned(), sequence });
        }
        // These deletions belong to the restored metadata, and the names may have been reused since.
        let edits = backups::forget_deletions(&image);
        self.archiver.cluster.controller.submit(EditArchiveRows(edits)).await?;
        let own = self.lineage.last_point(bucket).await?;
        self.commit(bucket, own.as_ref(), head.take_over(own.as_ref()), Instant::now()).await?;
        tracing::warn!(
            point = sequence,
            "resumed the archive; a backup retains the state that this cluster lacks"
        );
        Ok(())
    }

    /// Reports that the archive is suspended at point `sequence`, and returns whether it may continue.
    fn may_resume(&mut self, image: &MetadataImage, sequence: u64) -> bool {
        self.superseded_by = Some(sequence);
        self.is_quiet(sequence) && rows::get(image, RESUME_KEY) == Some(sequence)
    }

    /// Notes the archive's highest number, and returns whether any other writer has stopped.
    pub(super) fn is_quiet(&mut self, sequence: u64) -> bool {
        self.observed_head.take_if(|(observed, _)| *observed != sequence);
        let (_, since) = self.observed_head.get_or_insert((sequence, Instant::now()));
        since.elapsed() >= self.archiver.settings.interval * QUIET_INTERVALS
    }

    /// Adds `point` to the lineage, and then to the archive. `parent` is the point that it continues.
    pub(super) async fn commit(
        &mut self,
        bucket: &Bucket,
        parent: Option<&Point>,
        point: Point,
        dated_at: Instant,
    ) -> Result<(), ControllerError> {
        let cluster = &self.archiver.cluster;
        let previous = parent.filter(|parent| parent.id.sequence + 1 == point.id.sequence);
        let token = Some(fastrand::u64(..));
        let point = Point { token, parent: previous.and_then(|it| it.token), ..point };
        let image = cluster.image();
        let lineage = self.lineage.with_attempt(parent, &point);
        let edits = EditArchiveRows(vec![rows::set(&image, LINEAGE_KEY, &lineage)]);
        if rows::lineage(&image) != self.lineage || !cluster.controller.submit(edits).await? {
            return Err(ControllerError::OtherController);
        }
        self.lineage = lineage;
        bucket.commit(&point).await?;
        self.set_newest(point, dated_at);
        Ok(())
    }

    pub(super) fn set_newest(&mut self, point: Point, dated_at: Instant) {
        self.newest = Arc::new(point);
        self.newest_at = dated_at;
        self.scrubber.set_newest(&self.newest);
    }
}
