//! Records that a cluster is bootstrapped once its active controller responds. This is cleared only
//! if a user accepts the loss of all data.

use std::collections::BTreeSet;

use crds::Reason;
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use kube::ResourceExt;

use super::build;
use super::dereference::Live;
use super::existing::volume_ids;
use super::plan::{Action, Answers, Step};
use super::validate::Wanted;
use crate::clients::safety::{Answer, Brokers, Question, QuorumAnswer};
use crate::cluster_info::identity::{Identity, Known, Noted};
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::reconciler::Reconciled as _;
use crate::reconciler::children::apply_set;
use crate::reconciler::context::Context;
use crate::workload::{PodState, pod_state};

/// Records the active controller's response before any other action. Returns whether it is the
/// first.
pub(super) async fn note(
    ctx: &Context,
    (wanted, live): (&Wanted, &Live),
    brokers: &impl Brokers,
    answers: &Answers,
    step: &Step,
) -> Result<bool, ApiFailure> {
    let Some((config_map, identity)) = written(live) else { return Ok(false) };
    if is_given_up(wanted, live) {
        return Ok(false);
    }
    let asked = match answers.known_quorum() {
        Some(quorum) => Some(quorum.clone()),
        // The plan does not query the quorum of a single broker.
        None if !identity.noted.founded && live.pods.iter().any(is_ready) => {
            match brokers.ask(&Question::Quorum).await {
                Ok(Answer::Quorum(quorum)) => Some(quorum),
                _ => None,
            }
        }
        None => None,
    };
    let Some(quorum) = asked.filter(|quorum| quorum.leader.is_some_and(|id| id >= 0)) else {
        return Ok(false);
    };
    let deletes = matches!(
        step,
        Step::Do(
            Action::Intend(_) | Action::Retire(_) | Action::Forget { .. } | Action::Empty { .. },
            _
        )
    );
    let noted = Noted {
        strict: brokers.are_strict(),
        brokers: holders(wanted, live, &identity.noted),
        ..identity.confirmed(&quorum, deletes)
    };
    let is_first = identity.noted.metadata_offset == 0 && noted.metadata_offset > 0;
    let identity = Identity { noted, ..identity };
    api::set_data(&ctx.client, config_map, &identity.changes(config_map)).await?;
    Ok(is_first)
}

/// Returns the brokers that hold data. After bootstrap, excludes those that never had a volume.
fn holders(wanted: &Wanted, live: &Live, noted: &Noted) -> Vec<i32> {
    let has_volume = |id: &&i32| wanted.claims(live, **id).missing.is_empty();
    let holds = |id: &&i32| noted.founded || has_volume(id);
    noted.brokers.iter().filter(holds).copied().collect()
}

/// Blocks a new bootstrap while former brokers' volumes exist. The cluster ID is unchanged, so
/// scaling up would reuse their conflicting metadata and stop the brokers.
pub(super) fn beside_no_old_volume(step: Step, wanted: &Wanted, live: &Live) -> Step {
    let Step::Do(Action::Empty { id, anew: true, .. }, _) = &step else { return step };
    let others: BTreeSet<i32> = volume_ids(live).into_iter().filter(|other| other != id).collect();
    if others.is_empty() {
        return step;
    }
    let claims = others.iter().flat_map(|id| wanted.claims(live, *id).present);
    let claims: Vec<_> = claims.map(ResourceExt::name_any).collect();
    let text = format!(
        "the cluster cannot be recreated while volumes of its former brokers exist, as their \
         metadata would conflict with that of the new cluster; delete them: kubectl delete pvc \
         {}",
        claims.join(" ")
    );
    Step::Wait(Verdict::stalled(Reason::ReplaceBlocked, text))
}

/// Lets a single broker bootstrap again, discarding all data at the user's request. Makes it the
/// sole voter before deleting its volume, or it would wait indefinitely for former voters.
pub(super) async fn permit_again(
    ctx: &Context,
    wanted: &Wanted,
    live: &Live,
    id: i32,
) -> Result<(), ApiFailure> {
    let (Some(identity), Some(config_map)) = (wanted.identity(), &live.identity) else {
        // The broker predates identities and has no other voters.
        return Ok(());
    };
    let alone =
        Identity { noted: wanted.noted.clone(), ..identity.clone() }.bootstrapped_again_by(id);
    let wanted = Wanted { known: Known::Written(alone.clone()), ..wanted.clone() };
    if let Some(set) = build::set(&wanted, id) {
        apply_set(ctx, crds::cluster::resource::Cluster::MANAGER, &set).await?;
    }
    api::set_data(&ctx.client, config_map, &alone.changes(config_map)).await.map(drop)
}

fn is_ready(pod: &Pod) -> bool {
    pod_state(pod) == PodState::Ready
}

fn written(live: &Live) -> Option<(&ConfigMap, Identity)> {
    let config_map = live.identity.as_ref()?;
    Some((config_map, Identity::read(config_map)?))
}

/// Returns whether the only broker's volume is being replaced, which makes its responses obsolete.
fn is_given_up(wanted: &Wanted, live: &Live) -> bool {
    let replaces = live.status.scaling.as_ref().is_some_and(|s| s.replacing.is_some());
    replaces && wanted.brokers.len() == 1 && live.sets.len() == 1
}

impl Identity {
    /// Returns the facts updated from a quorum response. The log offset is recorded precisely with
    /// `exactly`, as needed before a deletion, and otherwise only when it has doubled.
    pub(crate) fn confirmed(&self, quorum: &QuorumAnswer, exactly: bool) -> Noted {
        let known = self.noted.metadata_offset;
        let now = quorum.high_watermark;
        let is_worth_it = if exactly { now > known } else { now / 2 >= known };
        Noted {
            founded: true,
            metadata_offset: if is_worth_it { now } else { known },
            voters: self.voters_by(quorum),
            ..self.noted.clone()
        }
    }

    /// Returns the current voters once the log is certain to record a voter set. Changes commit one
    /// at a time, so two differences imply one committed change.
    fn voters_by(&self, quorum: &QuorumAnswer) -> Vec<i32> {
        let now: BTreeSet<i32> = quorum.voters.iter().map(|voter| voter.id).collect();
        let first: BTreeSet<i32> = self.voters.iter().copied().collect();
        let has_changed = first.symmetric_difference(&now).count() >= 2;
        if now.is_empty() || (!has_changed && self.noted.voters.is_empty()) {
            return self.noted.voters.clone();
        }
        now.into_iter().collect()
    }
}
