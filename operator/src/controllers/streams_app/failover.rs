//! Discards the workers' local state after a failover.
//!
//! The state of a former primary's workers can include records that the failover has lost. Workers
//! would treat the changelogs as truncated, and write that state back. Their volumes are therefore
//! deleted while they are stopped, which also works for other programs, and the workers restore
//! their state from the changelogs.

use crds::Reason;
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::ResourceExt as _;

use super::dereference::Live;
use super::validate::Desired;
use crate::controllers::rollout;
use crate::kubernetes::{Health, KubeError, api};
use crate::names::streams_app as names;
use crate::reconciler::Context;

/// StatefulSet annotation with the number of the last failover before its volumes were created.
pub(super) const FAILOVER: &str = "vltava.dev/failover";

pub(super) fn recorded(set: &StatefulSet) -> Option<i64> {
    set.annotations().get(FAILOVER)?.parse().ok()
}

/// Deletes volumes from before the last failover. Returns a health status until they are gone.
pub(super) async fn discard_state(
    ctx: &Context,
    desired: &Desired,
    live: &Live,
) -> Result<Option<Health>, KubeError> {
    let Some(set) = live.set.as_ref().filter(|set| recorded(set) != desired.failover) else {
        return Ok(None);
    };
    let waiting = |text: &str| {
        let text = format!("discarding the local state from before the failover: {text}");
        Ok(Some(Health::reconciling(Reason::Applying, text)))
    };
    if let Err(cause) = ctx.check_namespace_managed(&desired.namespace).await? {
        return waiting(&cause.to_string());
    }
    rollout::stop(&ctx.client, set).await?;
    if let Some(pod) = live.pods.first() {
        return waiting(&format!("waiting for pod {} to end", pod.name_any()));
    }
    let owner = names::labels(&desired.name).owned_by(None);
    let claims: Vec<_> = live.claims.iter().filter(|claim| owner.check(*claim).is_ok()).collect();
    for claim in claims.iter().filter(|claim| !api::is_deleted(**claim)) {
        api::delete(&ctx.client, *claim).await?;
    }
    match claims.first() {
        Some(claim) => waiting(&format!("deleting PersistentVolumeClaim {}", claim.name_any())),
        None => Ok(None),
    }
}
