//! Asks the API server whether it would admit the pod that replaces a running one.

use crds::Reason;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolumeClaimVolumeSource, Pod, Volume};
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, Resource as _, ResourceExt as _};

use super::quota;
use crate::kubernetes::labels::SKIP_PREFLIGHT;
use crate::kubernetes::{Health, KubeError};
use crate::reconciler::Context;

/// Returns whether a resource asks for restarts without a dry run or a trial.
pub(crate) fn skips_preflight(resource: &ObjectMeta) -> bool {
    let skip = resource.annotations.as_ref().and_then(|all| all.get(SKIP_PREFLIGHT));
    skip.is_some_and(|skip| skip.trim().eq_ignore_ascii_case("true"))
}

/// One pod of a StatefulSet, before and after an update.
pub(crate) struct Replacement<'a> {
    pub(super) set: &'a StatefulSet,
    pub(super) current: Option<&'a Pod>,
    pub(super) next: Pod,
}

impl<'a> Replacement<'a> {
    /// Builds the pod that `set` would create once it is updated to `next`.
    pub(crate) fn new(
        ctx: &Context,
        (set, pods): (&'a StatefulSet, &'a [Pod]),
        next: StatefulSet,
        ordinal: i32,
    ) -> Option<Self> {
        let name = format!("{}-{ordinal}", set.name_any());
        let next = ctx.platform.adapt(next).spec?;
        let mut spec = next.template.spec?;
        for claim in next.volume_claim_templates.iter().flatten() {
            let claim_name = format!("{}-{name}", claim.name_any());
            let source = PersistentVolumeClaimVolumeSource { claim_name, read_only: None };
            spec.volumes.get_or_insert_default().push(Volume {
                name: claim.name_any(),
                persistent_volume_claim: Some(source),
                ..Default::default()
            });
        }
        let current = pods.iter().find(|pod| pod.name_any() == name);
        let metadata = ObjectMeta {
            name: Some(name),
            namespace: set.namespace(),
            // Some admission policies reject pods without an owner.
            owner_references: set.owner_ref(&()).map(|owner| vec![owner]),
            ..next.template.metadata?
        };
        Some(Self { set, current, next: Pod { metadata, spec: Some(spec), status: None } })
    }

    /// Returns a health status if the next pod would be rejected.
    pub(crate) async fn dry_run(&self, ctx: &Context) -> Result<Option<Health>, KubeError> {
        let namespace = self.next.namespace().unwrap_or_default();
        let pods = Api::<Pod>::namespaced(ctx.client.clone(), &namespace);
        let params = PostParams { dry_run: true, field_manager: None };
        let Err(error) = pods.create(&params, &self.next).await else { return Ok(None) };
        let failure = KubeError::new("create its replacement in a dry run", error);
        let fits = self.current.is_some_and(|pod| quota::fits_without(pod, &failure.describe()));
        // The API server notices that the name is in use only after validation and admission.
        if failure.code() == Some(409) || fits {
            return Ok(None);
        }
        if !failure.is_rejection() {
            return Err(failure);
        }
        // A policy may reject only the operator's pods, but its response does not reveal that.
        let text = format!("pod {} keeps its previous spec: {failure}", self.next.name_any());
        Ok(Some(failed(Reason::ApiError, &text)))
    }
}

/// Returns the health status of a failed check, with the way to skip it.
pub(crate) fn failed(reason: Reason, cause: &str) -> Health {
    let text = format!("{cause}; to restart anyway, set the annotation {SKIP_PREFLIGHT}=true");
    Health::stalled(reason, text)
}
