//! Joining, leaving and rejoining the group.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::assembly::Running;
use super::{Life, START_BACK_OFF};
use crate::herder::machine::Share;
use crate::herder::service::{Phase, Started};
use crate::membership::{Admission, Membership, OwnGroup};

/// Time spent outside a group with other config topics, in multiples of `worker.sync.timeout.ms`.
/// Each join attempt can stall the group for one timeout.
const ABSENCE_IN_SYNC_TIMEOUTS: u32 = 10;

/// A reason to leave and rejoin the group.
enum Departure {
    /// Another worker joined with the same instance ID.
    Replaced,
    OtherConfigTopic,
}

impl Life {
    /// Participates in the group until `stop`, then closes the herder. Returns the membership for
    /// the caller to end.
    pub(super) async fn serve(
        &self,
        running: Running,
        own_group: &OwnGroup,
        stop: &CancellationToken,
    ) -> Option<Membership> {
        let (worker, mut names) = (Arc::clone(&running.worker), self.names.clone());
        let mut moves = own_group.is_in_use.subscribe();
        loop {
            let has_moved = *moves.borrow_and_update();
            names.group.clone_from(if has_moved { &own_group.id } else { &self.names.group });
            if has_moved {
                own_group.warn();
            }
            // Avoid transactional ID collisions with unrelated workers that share this `group.id`.
            self.settings.tasks.group_id.lock().clone_from(&names.group);
            let joined = self.keep_trying(|| async { Membership::join(&worker, names.clone()) });
            let Some(membership) = stop.run_until_cancelled(joined).await else {
                running.close().await;
                return None;
            };
            let mut absence = Duration::ZERO;
            tokio::select! {
                () = stop.cancelled() => {
                    // Heartbeats continue, so that tasks can commit.
                    running.close().await;
                    return Some(membership);
                }
                () = membership.serve(self.changes.subscribe()) => {}
                _ = moves.changed() => {}
                departure = self.follow_admissions(&membership, &worker, own_group) => match departure {
                    Departure::Replaced => names = names.renamed(),
                    Departure::OtherConfigTopic => absence = self.absence(),
                },
            }
            self.release_everything(&worker).await;
            membership.leave().await;
            stop.run_until_cancelled(tokio::time::sleep(absence)).await;
        }
    }

    fn absence(&self) -> Duration {
        Duration::from_millis(self.settings.group().sync_timeout_ms.into())
            * ABSENCE_IN_SYNC_TIMEOUTS
    }

    /// Handles admission results until the worker must leave the group.
    async fn follow_admissions(
        &self,
        membership: &Membership,
        worker: &Arc<Started>,
        own: &OwnGroup,
    ) -> Departure {
        let (group, mut admissions) = (&self.config.group_id, membership.admission());
        loop {
            let admission = admissions.borrow_and_update().clone();
            match admission {
                Admission::Pending => {}
                Admission::Admitted => {
                    self.phase.send_replace(Phase::Started(Arc::clone(worker)));
                }
                Admission::Replaced => return Departure::Replaced,
                Admission::Refused(why) => {
                    self.show_rejected(&why);
                    tokio::time::sleep(START_BACK_OFF).await;
                    membership.try_again();
                }
                Admission::OtherConfigTopic(protocol)
                    if OwnGroup::may_leave_workers_behind(protocol, &worker.peers.keys) =>
                {
                    self.show_rejected(
                        "its workers do not all have the same config.storage.topic; give each set of topics its own group.id",
                    );
                    return Departure::OtherConfigTopic;
                }
                Admission::OtherConfigTopic(_) => {
                    tracing::warn!(
                        "workers with another config.storage.topic use the group.id {group}; this one uses {} instead",
                        own.id
                    );
                    self.keep_trying(|| worker.write_encoded(vec![own.record()])).await;
                }
            }
            if admissions.changed().await.is_err() {
                return Departure::Replaced;
            }
        }
    }

    /// Reports a rejection. This also applies to a previously admitted worker, which now runs
    /// nothing.
    fn show_rejected(&self, why: &str) {
        let why = format!("it cannot join the group.id {}: {why}", self.config.group_id);
        tracing::warn!(why, "the worker runs no connectors; trying again");
        self.phase.send_replace(Phase::Starting(format!("Worker is not in its group: {why}")));
    }

    async fn release_everything(&self, worker: &Started) {
        if worker.assign(Share::default()).await.is_ok() {
            let mut changes = self.changes.subscribe();
            // Cannot fail, since this worker owns the sender.
            let _ = changes.wait_for(|_| worker.machine.lock().has_released()).await;
        }
    }
}
