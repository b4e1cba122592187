//! Makes a primary a standby.
//!
//! The demotion's row makes the brokers reject writes. The usual rounds continue until a point is final.
//! To cancel, the controller commits an ordinary point first, so that no delayed final one can follow.

use std::sync::Arc;

use archive::{Bucket, Point};
use archive_api::admin::ROLE_CHANGE_KEY;
use archive_api::{Phase, RoleChange};
use quorum::MetadataImage;
use quorum::controller::ArchiveRowEdit;
use quorum::image::DEMOTION_KEY;
use tokio::time::Instant;

use super::Problem;
use super::decisions::{self, Wait};
use super::following::followed;
use super::watch::PeerWatch;
use crate::archiving::controller::{ControllerError, Term};
use crate::archiving::standby::rows::{self, DemotionRow, Followed, StandbyRow};
use crate::archiving::{backups, rows as archive_rows};

/// A round's part in a demotion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::archiving::controller) enum Demotion {
    None,
    /// The point is final if possible.
    Finish,
    Cancel,
}

impl Demotion {
    pub(in crate::archiving::controller) fn of(image: &MetadataImage) -> Self {
        match (rows::demotion(image), rows::requested(image)) {
            (None, _) => Self::None,
            (Some(DemotionRow { is_fenced: true }), _) | (_, Some(RoleChange::Demote)) => {
                Self::Finish
            }
            (Some(_), _) => Self::Cancel,
        }
    }
}

impl Term<'_> {
    /// Watches the peer, and begins a requested demotion once the standby has caught up.
    pub(in crate::archiving::controller) async fn watch_peer(&mut self) {
        let archiver = self.archiver;
        let image = archiver.cluster.image();
        let before = self.role.request;
        let request = self.note_request(&image);
        if image.is_read_only() && (before != request || !self.role.is_demoting) {
            self.failures = 0;
            self.next_round = Instant::now();
        }
        self.role.is_demoting = image.is_read_only();
        self.role.problem = None;
        let Some(peer) = &archiver.stores.peer else { return };
        let start = || PeerWatch::start(Arc::clone(archiver), peer.clone());
        let watch = self.role.watch.get_or_insert_with(start);
        watch.update(&self.newest, request.is_some());
        let view = watch.view();
        let requested_at = request.filter(|it| it.0 == RoleChange::Demote).map(|(_, time)| time);
        let is_read = view.read_at.is_some() && view.read_at >= requested_at;
        let decision = if !is_read || self.archive_id.is_none() {
            Err(Wait::PeerUnread)
        } else if has_unfinished_requests(&image, &self.newest) {
            Err(Wait::Unfinished)
        } else {
            decisions::may_demote(&self.newest, view.copy.as_deref())
        };
        self.role.demotion_blocker = decision.as_ref().err().map(|wait| match &self.error {
            Some(error) => format!("this cluster's archive fails: {error}"),
            None => wait.to_string(),
        });
        if requested_at.is_none() || image.is_read_only() {
            return;
        }
        self.role.waiting_for.clone_from(&self.role.demotion_blocker);
        if decision.is_ok() {
            let edits = vec![
                archive_rows::set(&image, ROLE_CHANGE_KEY, &RoleChange::Demote),
                archive_rows::set(&image, DEMOTION_KEY, &DemotionRow::default()),
            ];
            match self.edit_role(edits).await {
                Ok(()) => tracing::info!("demoting the primary, which accepts no more writes"),
                Err(error) => self.role.problem = Some(Problem::from(&error)),
            }
        }
    }

    /// Records the result of a round that began with `demotion`, and has committed its point.
    pub(in crate::archiving::controller) async fn continue_demotion(
        &mut self,
        bucket: &Bucket,
        demotion: Demotion,
    ) -> Result<(), ControllerError> {
        let image = self.archiver.cluster.image();
        let Some(row) = rows::demotion(&image) else { return Ok(()) };
        if self.newest.is_final {
            let kept = Some(self.newest.id.sequence);
            let followed =
                Followed { kept, ..followed(&StandbyRow::default(), bucket, &self.newest) };
            let standby =
                StandbyRow { followed: Some(followed), promoting: None, is_fenced: row.is_fenced };
            self.end_demotion(&image, self.with_location(&image, bucket, &standby)).await?;
        } else if demotion == Demotion::Cancel && Demotion::of(&image) == Demotion::Cancel {
            let removals =
                [DEMOTION_KEY, ROLE_CHANGE_KEY].map(|it| archive_rows::remove(&image, it));
            self.edit_role(removals.into()).await?;
            tracing::info!("the demotion is cancelled");
        } else {
            let reason = self.newest.partial_reason.as_deref();
            let reason = reason.unwrap_or("not all writes have been replicated yet");
            self.role.waiting_for = Some(format!("the last restore point is not final: {reason}"));
        }
        Ok(())
    }

    /// Returns whether the cluster may use its `archive.url` as a primary. A fenced cluster must not write
    /// its final point to a new, empty location, which would then have another history. Nor may it
    /// follow its peer without that point, which would discard the only copy of its last records.
    pub(in crate::archiving::controller) async fn may_use_location(
        &self,
        bucket: &Bucket,
    ) -> Result<bool, ControllerError> {
        let mut image = self.archiver.cluster.image();
        if self.role.watch.is_some() && self.archive_id.is_none() {
            image = self.current_image().await?;
        }
        let last_url = archive_rows::identity(&image).and_then(|identity| identity.url);
        let last_url = last_url.filter(|url| url != bucket.url());
        let Some((watch, last_url)) = self.role.watch.as_ref().zip(last_url) else {
            return Ok(true);
        };
        if !rows::is_fenced(&image) {
            let view = watch.view();
            let is_overdue = watch.started_at.elapsed() >= self.archiver.settings.stall_timeout();
            return Ok(!view.is_superseded && (view.read_at.is_some() || is_overdue));
        }
        if !bucket.has_reached(0).await? {
            return Err(ControllerError::Unsaved(last_url));
        }
        Ok(true)
    }

    /// Applies `edits`, which add the standby's row, and drops the requests of the primary.
    async fn end_demotion(
        &self,
        image: &MetadataImage,
        mut edits: Vec<ArchiveRowEdit>,
    ) -> Result<(), ControllerError> {
        // A cancellation has come too late. As a promotion, it would apply to the peer's next demotion.
        edits.extend([DEMOTION_KEY, ROLE_CHANGE_KEY].map(|key| archive_rows::remove(image, key)));
        edits.extend(backups::forget_all(image));
        for (name, mut row) in archive_rows::restores(image) {
            if matches!(row.status.phase, Phase::Pending | Phase::Running) {
                row.status.phase = Phase::Failed;
                row.status.message = Some("the cluster has become a standby".to_owned());
                edits.push(archive_rows::set(image, &archive_rows::restore_key(name), &row));
            }
        }
        let topics = archive_rows::topics(image).map(|(id, _)| archive_rows::topic_key(id));
        edits.extend(topics.map(|key| archive_rows::remove(image, &key)));
        self.edit_role(edits).await?;
        tracing::info!(point = self.newest.id.sequence, "the cluster is a standby");
        Ok(())
    }
}

fn has_unfinished_requests(image: &MetadataImage, newest: &Point) -> bool {
    archive_rows::topics(image).next().is_some()
        || archive_rows::restores(image).any(|(_, row)| row.status.phase == Phase::Pending)
        || !backups::pending(image, newest).is_empty()
}
