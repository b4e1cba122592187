//! The active controller's part in a standby, and in the changes of role. The module
//! `archiving::standby` describes the protocol.

mod decisions;
mod demotion;
mod following;
mod mirroring;
mod promotion;
mod watch;

use archive::{Bucket, Object};
use archive_api::{LocationCheck, PointId, Role, RoleChange, StandbyStatus};
use quorum::MetadataImage;
use quorum::controller::{ArchiveRowEdit, Command, EditRoleRows, StandbyError};
use quorum::image::STANDBY_KEY;
use tokio::task::JoinHandle;
use tokio::time::Instant;

pub(super) use self::demotion::Demotion;
use self::following::Applied;
use self::mirroring::{Mirroring, Work};
use self::watch::PeerWatch;
use super::{ControllerError, Term};
use crate::archiving::rows as archive_rows;
use crate::archiving::standby::rows::{self, StandbyRow};

/// A term's state that concerns the cluster's role. A term ends when the cluster becomes a standby or
/// ceases to be one.
#[derive(Default)]
pub(super) struct RoleState {
    mirroring: Option<Mirroring>,
    watch: Option<PeerWatch>,
    applied: Option<Applied>,
    /// The oldest point that a live broker's replica has.
    applied_point: Option<PointId>,
    /// The request, and the time at which this term first saw it.
    request: Option<(RoleChange, Instant)>,
    /// The time at which this term first asked the brokers for the promoted point.
    promoted_at: Option<Instant>,
    is_demoting: bool,
    waiting_for: Option<String>,
    demotion_blocker: Option<String>,
    /// The failure of the last step, or of a replica.
    problem: Option<Problem>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Problem {
    message: String,
    is_stalled: bool,
}

impl From<&ControllerError> for Problem {
    fn from(error: &ControllerError) -> Self {
        Self { message: error.to_string(), is_stalled: !error.is_transient() }
    }
}

/// A background task that is aborted on drop.
struct Task(JoinHandle<()>);

impl Drop for Task {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Term<'_> {
    /// Records that a new cluster with a peer is a standby.
    pub(super) async fn become_standby(&self) -> Result<(), ControllerError> {
        let image = self.current_image().await?;
        // The first broker's registration enables the features only if none has a level yet.
        let has_features = !image.features().is_empty();
        if has_features && rows::is_new_standby(&self.archiver.cluster.configs, &image) {
            self.edit_role(vec![archive_rows::set(&image, STANDBY_KEY, &StandbyRow::default())])
                .await?;
        }
        Ok(())
    }

    /// Does the next work of a standby.
    pub(super) async fn step_as_standby(&mut self) {
        self.note_request(&self.archiver.cluster.image());
        if let Err(error) = self.follow_or_promote().await {
            self.archiver.record_error(&error);
            self.role.problem = Some(Problem::from(&error));
        }
        if self.archive_id.is_some() {
            self.location_check = LocationCheck::Passed;
        }
    }

    async fn follow_or_promote(&mut self) -> Result<(), ControllerError> {
        // A new controller may not have applied its predecessor's decision yet.
        let image = match self.archive_id {
            Some(_) => self.archiver.cluster.image(),
            None => self.current_image().await?,
        };
        let Some(row) = rows::standby(&image) else { return Ok(()) };
        let Some(promoting) = row.promoting else { return self.follow_peer().await };
        self.role.mirroring.take_if(|mirroring| mirroring.work == Work::Copy);
        self.promote(promoting).await
    }

    /// Has a primary's damaged objects copied from its peer. No replica may have their records, for
    /// example in a tiered topic after a promotion.
    pub(super) fn repair_from_peer(&mut self, own: &Bucket) {
        let archiver = self.archiver;
        let mut damage = self.newest.damage.clone();
        damage.retain(|damage| !matches!(damage.object, Object::Point(_)));
        let (Some(peer), Some(archive_id), false) =
            (&archiver.stores.peer, &self.archive_id, damage.is_empty())
        else {
            self.role.mirroring = None;
            return;
        };
        let start = || Mirroring::start(Work::Repair, (peer, own), archive_id, &archiver.settings);
        self.role.mirroring.get_or_insert_with(start).repair_objects(damage);
    }

    /// Returns the request, and notes when it has changed.
    fn note_request(&mut self, image: &MetadataImage) -> Option<(RoleChange, Instant)> {
        let requested = rows::requested(image);
        if self.role.request.map(|(change, _)| change) != requested {
            self.role.request = requested.map(|change| (change, Instant::now()));
            self.role.waiting_for = None;
        }
        self.role.request
    }

    async fn edit_role(&self, edits: Vec<ArchiveRowEdit>) -> Result<(), ControllerError> {
        Ok(self.archiver.cluster.controller.submit(EditRoleRows(edits)).await??)
    }

    /// Submits a command until it has finished its work.
    async fn repeat<C>(&self, command: C) -> Result<(), ControllerError>
    where
        C: Command<Answer = Result<bool, StandbyError>> + Clone + Send + 'static,
    {
        let controller = &self.archiver.cluster.controller;
        while !controller.submit_on_standby(command.clone()).await?? {}
        Ok(())
    }

    pub(super) fn standby_status(&self, image: &MetadataImage) -> Option<StandbyStatus> {
        let role = rows::role(&self.archiver.cluster.configs, image);
        let peer = self.archiver.stores.peer.as_ref().map(|bucket| bucket.url().to_owned());
        let promotion = rows::promotion(image).map(|row| row.promotion);
        if role == Role::Primary && peer.is_none() && promotion.is_none() {
            return None;
        }
        let state = &self.role;
        let (copied, applied_point, problem) = if let Some(watch) = &state.watch {
            let view = watch.view();
            let copy = view.copy.as_deref();
            let problem = state.problem.clone().or(view.problem);
            (copy.map_or_default(archive::Point::copied), copy.and_then(|it| it.followed), problem)
        } else if image.is_standby() {
            let mirror_problem = state.mirroring.as_ref().and_then(|it| it.state().problem);
            let problems = state.problem.clone().into_iter().chain(mirror_problem);
            (self.newest.copied(), state.applied_point, problems.max_by_key(|it| it.is_stalled))
        } else {
            (archive_api::Copied::default(), None, state.problem.clone())
        };
        let requested = rows::requested(image);
        let waiting_for = match role {
            Role::Demoting => self.error.clone().or(state.waiting_for.clone()),
            Role::Primary | Role::Standby if requested.is_none() => None,
            _ => state.waiting_for.clone(),
        };
        Some(StandbyStatus {
            role,
            peer,
            requested,
            waiting_for,
            is_stalled: problem.as_ref().is_some_and(|problem| problem.is_stalled),
            error: problem.map(|problem| problem.message),
            is_fenced: rows::is_fenced(image),
            copied,
            applied_point,
            demotion_blocker: if role == Role::Primary {
                state.demotion_blocker.clone()
            } else {
                None
            },
            promotion,
        })
    }
}
