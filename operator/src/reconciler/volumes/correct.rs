//! Handles a claim whose update the API server rejects.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt as _;

use super::has_volume;
use crate::kubernetes::api::{self, ApiFailure};
use crate::reconciler::context::Context;

/// Corrects a claim that cannot be updated, where possible. A later reconcile recreates a deleted
/// claim.
pub(crate) async fn correct(
    ctx: &Context,
    manager: &str,
    there: &PersistentVolumeClaim,
    wanted: &PersistentVolumeClaim,
    refusal: ApiFailure,
) -> Result<(), ApiFailure> {
    if !refusal.is_invalid() {
        return Err(refusal);
    }
    match (has_volume(there), api::is_deleted(there)) {
        (true, true) => Err(refusal),
        (true, false) => match in_its_class(there, wanted) {
            Some(claim) => api::apply(&ctx.client, manager, &claim).await.map(drop),
            None => Err(refusal),
        },
        (false, true) => Ok(()),
        (false, false) => recreate(ctx, there, refusal).await,
    }
}

async fn recreate(
    ctx: &Context,
    there: &PersistentVolumeClaim,
    refusal: ApiFailure,
) -> Result<(), ApiFailure> {
    let (namespace, name) = (there.namespace().unwrap_or_default(), there.name_any());
    if ctx.may_act(&namespace).await?.is_err() {
        return Err(refusal);
    }
    tracing::info!(namespace, claim = name, "recreating a changed claim that has no volume");
    // The precondition fails if the claim has just been bound.
    api::delete_unchanged(&ctx.client, there).await
}

/// Returns the desired claim with the existing storage class, if the classes differ.
fn in_its_class(
    there: &PersistentVolumeClaim,
    wanted: &PersistentVolumeClaim,
) -> Option<PersistentVolumeClaim> {
    let class = |claim: &PersistentVolumeClaim| claim.spec.as_ref()?.storage_class_name.clone();
    let mut claim = wanted.clone();
    claim.spec.as_mut()?.storage_class_name = class(there);
    (class(there) != class(wanted)).then_some(claim)
}
