//! Records that a cluster is bootstrapped once its active controller responds. This is cleared only
//! if a user accepts the loss of all data.

use std::collections::BTreeSet;

use crds::Reason;
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use kube::ResourceExt;

use super::build;
use super::dereference::Live;
use super::existing::volume_ids;
use super::plan::{Action, Responses, Step};
use super::validate::Desired;
use crate::clients::safety::{Brokers, Query, QuorumResponse, Response};
use crate::cluster_info::identity::{Identity, IdentityState, Recorded};
use crate::kubernetes::{Health, KubeError, api};
use crate::reconciler::children::apply_set;
use crate::reconciler::{Context, Reconcile as _};
use crate::workload::{PodState, pod_state};

/// Records the active controller's response before any other action. Returns whether it is the
/// first.
pub(super) async fn record_quorum(
    ctx: &Context,
    (desired, live): (&Desired, &Live),
    brokers: &impl Brokers,
    responses: &Responses,
    step: &Step,
) -> Result<bool, KubeError> {
    let Some((config_map, identity)) = persisted_identity(live) else { return Ok(false) };
    if is_data_discarded(desired, live) {
        return Ok(false);
    }
    let reported = match responses.known_quorum() {
        Some(quorum) => Some(quorum.clone()),
        // The plan does not query the quorum of a single broker.
        None if !identity.recorded.bootstrapped && live.pods.iter().any(is_ready) => {
            match brokers.query(&Query::Quorum).await {
                Ok(Response::Quorum(quorum)) => Some(quorum),
                _ => None,
            }
        }
        None => None,
    };
    let Some(quorum) = reported.filter(|quorum| quorum.leader.is_some_and(|id| id >= 0)) else {
        return Ok(false);
    };
    let may_delete = matches!(
        step,
        Step::Execute(
            Action::RecordIntent(_)
                | Action::Decommission(_)
                | Action::CleanUp { .. }
                | Action::DeleteVolume { .. },
            _
        )
    );
    let recorded = Recorded {
        enforces_min_isr: brokers.enforce_min_isr(),
        brokers: data_brokers(desired, live, &identity.recorded),
        ..identity.with_quorum(&quorum, may_delete)
    };
    let is_first = identity.recorded.metadata_offset == 0 && recorded.metadata_offset > 0;
    let identity = Identity { recorded, ..identity };
    api::set_data(&ctx.client, config_map, &identity.changes(config_map)).await?;
    Ok(is_first)
}

/// Returns the brokers that hold data. After bootstrap, excludes those that never had a volume.
fn data_brokers(desired: &Desired, live: &Live, recorded: &Recorded) -> Vec<i32> {
    let has_volume = |id: &&i32| desired.claims(live, **id).missing.is_empty();
    let has_data = |id: &&i32| recorded.bootstrapped || has_volume(id);
    recorded.brokers.iter().filter(has_data).copied().collect()
}

/// Blocks a new bootstrap while former brokers' volumes exist. The cluster ID is unchanged, so
/// scaling up would reuse their conflicting metadata and stop the brokers.
pub(super) fn block_if_old_volumes(step: Step, desired: &Desired, live: &Live) -> Step {
    let Step::Execute(Action::DeleteVolume { id, rebootstrap: true, .. }, _) = &step else {
        return step;
    };
    let former_ids: BTreeSet<i32> =
        volume_ids(live).into_iter().filter(|other| other != id).collect();
    if former_ids.is_empty() {
        return step;
    }
    let claims = former_ids.iter().flat_map(|id| desired.claims(live, *id).present);
    let claims: Vec<_> = claims.map(ResourceExt::name_any).collect();
    let text = format!(
        "the cluster cannot be recreated while volumes of its former brokers exist, as their \
         metadata would conflict with that of the new cluster; delete them: kubectl delete pvc \
         {}",
        claims.join(" ")
    );
    Step::Wait(Health::stalled(Reason::ReplaceBlocked, text))
}

/// Lets a single broker bootstrap again, discarding all data at the user's request. Makes it the
/// sole voter before deleting its volume, or it would wait indefinitely for former voters.
pub(super) async fn allow_rebootstrap(
    ctx: &Context,
    desired: &Desired,
    live: &Live,
    id: i32,
) -> Result<(), KubeError> {
    let (Some(identity), Some(config_map)) = (desired.identity(), &live.identity) else {
        // The broker predates identities and has no other voters.
        return Ok(());
    };
    let rebootstrapped =
        Identity { recorded: desired.recorded.clone(), ..identity.clone() }.rebootstrapped_by(id);
    let desired = Desired {
        identity_state: IdentityState::Persisted(rebootstrapped.clone()),
        ..desired.clone()
    };
    if let Some(set) = build::set(&desired, id) {
        apply_set(ctx, crds::cluster::resource::Cluster::MANAGER, &set).await?;
    }
    api::set_data(&ctx.client, config_map, &rebootstrapped.changes(config_map)).await.map(drop)
}

fn is_ready(pod: &Pod) -> bool {
    pod_state(pod) == PodState::Ready
}

fn persisted_identity(live: &Live) -> Option<(&ConfigMap, Identity)> {
    let config_map = live.identity.as_ref()?;
    Some((config_map, Identity::read(config_map)?))
}

/// Returns whether the only broker's volume is being replaced, which makes its responses obsolete.
fn is_data_discarded(desired: &Desired, live: &Live) -> bool {
    let is_replacing = live.status.scaling.as_ref().is_some_and(|s| s.replacing.is_some());
    is_replacing && desired.brokers.len() == 1 && live.sets.len() == 1
}

impl Identity {
    /// Returns the facts updated from a quorum response. The log offset is recorded precisely with
    /// `is_exact`, as needed before a deletion, and otherwise only when it has doubled.
    pub(crate) fn with_quorum(&self, quorum: &QuorumResponse, is_exact: bool) -> Recorded {
        let recorded_offset = self.recorded.metadata_offset;
        let high_watermark = quorum.high_watermark;
        let should_record = if is_exact {
            high_watermark > recorded_offset
        } else {
            high_watermark / 2 >= recorded_offset
        };
        Recorded {
            bootstrapped: true,
            metadata_offset: if should_record { high_watermark } else { recorded_offset },
            voters: self.committed_voters(quorum),
            ..self.recorded.clone()
        }
    }

    /// Returns the current voters once the log is certain to record a voter set. Changes commit one
    /// at a time, so two differences imply one committed change.
    fn committed_voters(&self, quorum: &QuorumResponse) -> Vec<i32> {
        let current: BTreeSet<i32> = quorum.voters.iter().map(|voter| voter.id).collect();
        let initial: BTreeSet<i32> = self.voters.iter().copied().collect();
        let has_changed = initial.symmetric_difference(&current).count() >= 2;
        if current.is_empty() || (!has_changed && self.recorded.voters.is_empty()) {
            return self.recorded.voters.clone();
        }
        current.into_iter().collect()
    }
}
