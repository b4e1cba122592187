//! Makes a primary a standby.
//!
//! The demotion's row makes the brokers reject writes. The usual rounds continue until a point is final.
//! To cancel, the controller commits an ordinary point first, so that no delayed final one can follow.

use std::sync::Arc;

use archive::Bucket;
use archive_api::RoleChange;
use archive_api::admin::ROLE_CHANGE_KEY;
use quorum::MetadataImage;
use quorum::image::DEMOTION_KEY;
use tokio::time::Instant;

use super::Problem;
use super::decisions::{self, Wait};
use super::following::followed;
use super::watch::PeerWatch;
use crate::archiving::controller::{ControllerError, Term};
use crate::archiving::standby::rows::{self, DemotionRow, Followed, StandbyRow};
use crate::archiving::{backups, rows as archive_rows};

/// What a round does for a demotion.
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
        let Some((RoleChange::Demote, requested_at)) = request.filter(|_| !image.is_read_only())
        else {
            return;
        };
        let view = watch.view();
        let decision = if view.read_at < Some(requested_at) || self.archive_id.is_none() {
            Err(Wait::PeerUnread)
        } else if archive_rows::topics(&image).next().is_some() {
            Err(Wait::Restoring)
        } else {
            decisions::may_demote(&self.newest, view.copy.as_deref())
        };
        self.role.waiting_for = decision.as_ref().err().map(|wait| match &self.error {
            Some(error) => format!("this cluster's archive fails: {error}"),
            None => wait.to_string(),
        });
        if decision.is_ok() {
            let edits = vec![
                archive_rows::set(&image, ROLE_CHANGE_KEY, &RoleChange::Demote),
                archive_rows::set(&image, DEMOTION_KEY, &DemotionRow::default()),
            ];
            match self.edit_role(edits).await {
                Ok(()) => tracing::info!("demoting the primary, which accepts no more writes"),
                Err(error) => {
                    let is_stalled = !error.is_transient();
                    self.role.problem = Some(Problem { message: error.to_string(), is_stalled });
                }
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
        let request = archive_rows::remove(&image, ROLE_CHANGE_KEY);
        let mut edits = vec![archive_rows::remove(&image, DEMOTION_KEY)];
        if self.newest.is_final {
            let kept = Some(self.newest.id.sequence);
            let followed =
                Followed { kept, ..followed(&StandbyRow::default(), bucket, &self.newest) };
            let standby =
                StandbyRow { followed: Some(followed), promoting: None, is_fenced: row.is_fenced };
            edits.extend(self.with_location(&image, bucket, &standby));
            // A cancellation has come too late. As a promotion, it would apply to the peer's next demotion.
            edits.push(request);
            edits.extend(backups::forget_all(&image));
            self.edit_role(edits).await?;
            tracing::info!(point = self.newest.id.sequence, "the cluster is a standby");
        } else if demotion == Demotion::Cancel && Demotion::of(&image) == Demotion::Cancel {
            edits.push(request);
            self.edit_role(edits).await?;
            tracing::info!("the demotion is cancelled");
        } else {
            let reason = self.newest.partial_reason.as_deref();
            let reason = reason.unwrap_or("not all writes have been replicated yet");
            self.role.waiting_for = Some(format!("the last restore point is not final: {reason}"));
        }
        Ok(())
    }
}
