//! The claims of workers' volumes, and the StatefulSet of the workers. It makes a claim that is missing, by volume templates that Kubernetes
//! lets nobody change. So, where these are as a claim must not be any more, first the StatefulSet is made anew, and then the claim.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt as _;

use super::{correct, has_volume};
use crate::api::{self, ApiFailure};
use crate::context::Context;
use crate::workload::{Quantities, same_quantities};

/// What there is of a group of workers.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Existing<'a> {
    pub(crate) set: Option<&'a StatefulSet>,
    /// Also those of workers that were scaled away.
    pub(crate) claims: &'a [PersistentVolumeClaim],
}

/// What is done about a claim that could not be applied.
enum Remedy<'a> {
    /// Nothing can be done.
    Report,
    /// The StatefulSet is on its way out.
    Wait,
    /// The StatefulSet has to go first.
    DeleteSet(&'a StatefulSet),
    /// See [`correct`].
    Correct(&'a PersistentVolumeClaim),
}

/// Applies the claims, then the StatefulSet. Gives what the API server made of the StatefulSet, and why a claim could not be applied.
pub(crate) async fn apply(
    ctx: &Context,
    manager: &str,
    existing: Existing<'_>,
    claims: &[PersistentVolumeClaim],
    set: &StatefulSet,
) -> Result<(StatefulSet, Option<ApiFailure>), ApiFailure> {
    let mut refused = None;
    for (wanted, failure) in api::apply_each(&ctx.client, manager, claims).await {
        let result = match existing.remedy(wanted, &failure) {
            Remedy::Report => Err(failure),
            Remedy::Wait => Ok(()),
            Remedy::DeleteSet(set) => match delete_set(ctx, set, failure).await {
                Ok(()) => return Ok((set.clone(), refused)),
                failed => failed,
            },
            Remedy::Correct(there) => correct(ctx, manager, there, wanted, failure).await,
        };
        refused = refused.or(result.err());
    }
    if let Some(going) = existing.set.filter(|set| api::is_deleted(*set)) {
        // What is applied now could make the next one, with the volume templates of this one.
        return Ok((going.clone(), refused));
    }
    // A volume that cannot grow must not keep back a change of the pods, so it is reported after them.
    Ok((api::apply(&ctx.client, manager, set).await?, refused))
}

/// Its pods and claims stay, for the next one: a claim may have got its volume in this moment.
async fn delete_set(
    ctx: &Context,
    set: &StatefulSet,
    refusal: ApiFailure,
) -> Result<(), ApiFailure> {
    let namespace = set.namespace().unwrap_or_default();
    if ctx.may_act(&namespace).await?.is_err() {
        return Err(refusal);
    }
    tracing::info!(
        namespace,
        set = set.name_any(),
        "recreating a StatefulSet without volumes, as its volume templates have changed"
    );
    api::delete_without_dependents(&ctx.client, set).await
}

impl<'a> Existing<'a> {
    fn remedy(&self, wanted: &PersistentVolumeClaim, failure: &ApiFailure) -> Remedy<'a> {
        let mut claims = self.claims.iter();
        let there = claims.find(|claim| claim.metadata.name == wanted.metadata.name);
        let Some(there) = there.filter(|_| failure.is_invalid()) else { return Remedy::Report };
        if has_volume(there) {
            return Remedy::Correct(there);
        }
        match self.set.filter(|set| !makes(set, wanted)) {
            None => Remedy::Correct(there),
            Some(set) if api::is_deleted(set) => Remedy::Wait,
            // The pods of the others may run.
            Some(_) if self.claims.iter().any(has_volume) => Remedy::Report,
            Some(set) => Remedy::DeleteSet(set),
        }
    }
}

/// Whether the StatefulSet would make the claim as it is wanted.
fn makes(set: &StatefulSet, wanted: &PersistentVolumeClaim) -> bool {
    let templates = set.spec.as_ref().and_then(|spec| spec.volume_claim_templates.as_ref());
    let mut templates = templates.into_iter().flatten();
    templates.all(|template| same_class(template, wanted) && same_size(template, wanted))
}

fn same_class(a: &PersistentVolumeClaim, b: &PersistentVolumeClaim) -> bool {
    let class = |claim: &PersistentVolumeClaim| claim.spec.as_ref()?.storage_class_name.clone();
    class(a) == class(b)
}

fn same_size(a: &PersistentVolumeClaim, b: &PersistentVolumeClaim) -> bool {
    same_quantities(requests(a), requests(b))
}

fn requests(claim: &PersistentVolumeClaim) -> Option<&Quantities> {
    claim.spec.as_ref()?.resources.as_ref()?.requests.as_ref()
}

#[cfg(test)]
mod tests;
