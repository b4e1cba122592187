//! The PodDisruptionBudget of a companion or a gateway, which exists only on request.

use crds::cluster::resource::Cluster;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::{Resource as _, ResourceExt as _};

use crate::kubernetes::labels::Labels;
use crate::kubernetes::{KubeError, api};
use crate::reconciler::{Context, Reconcile as _};
use crate::workload::{self, PodExtras};

/// Applies the budget that `extras` asks for, or deletes an existing one.
pub(super) async fn reconcile(
    ctx: &Context,
    cluster: &Cluster,
    (labels, name): (Labels<'_>, &str),
    extras: Option<&PodExtras>,
) -> Result<(), KubeError> {
    let namespace = cluster.namespace().unwrap_or_default();
    let owner = cluster.controller_owner_ref(&());
    if let Some(extras) = extras.filter(|extras| extras.has_budget()) {
        let budget = extras.budget(workload::budget(labels, name.to_owned(), &namespace, owner));
        return api::apply(&ctx.client, Cluster::MANAGER, &budget).await.map(drop);
    }
    let existing = api::get::<PodDisruptionBudget>(&ctx.client, &namespace, name).await?;
    let owner = labels.owned_by(owner);
    match existing.filter(|budget| owner.owns(budget)) {
        Some(budget) => api::delete(&ctx.client, &budget).await,
        None => Ok(()),
    }
}
