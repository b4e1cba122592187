//! Applies the brokers' claims independently and reports rejections.

use crds::Reason;
use crds::cluster::resource::Cluster;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;

use super::dereference::Live;
use super::validate::Wanted;
use crate::cluster_info::members::node_id;
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::reconciler::context::Context;
use crate::reconciler::{Reconciled as _, volumes};

/// A claim that failed to apply. It does not block pod changes or other claims.
#[derive(Debug)]
pub(crate) struct Refused {
    failure: ApiFailure,
    /// Whether the claim does not exist yet, so its broker cannot start.
    is_missing: bool,
}

/// Fails if a broker's claim belongs to someone else.
pub(super) async fn check_owners(
    ctx: &Context,
    wanted: &Wanted,
    live: &Live,
) -> Result<(), ApiFailure> {
    let (owner, namespace) = (wanted.as_owner(), &wanted.namespace);
    for volume in wanted.ids().into_iter().flat_map(|id| wanted.claims(live, id).missing) {
        api::get_owned::<PersistentVolumeClaim>(&ctx.client, &owner, namespace, &volume).await?;
    }
    Ok(())
}

/// Applies the claims and returns the first failure, preferring failed creations over failed
/// updates.
pub(super) async fn apply(
    ctx: &Context,
    live: &Live,
    claims: Vec<PersistentVolumeClaim>,
) -> Option<Refused> {
    let claims: Vec<_> = claims.into_iter().map(|claim| as_seen(claim, live)).collect();
    let mut refused = Vec::new();
    for (claim, failure) in api::apply_each(&ctx.client, Cluster::MANAGER, &claims).await {
        let result = match live.claim(&claim.name_any()) {
            Some(there) => volumes::correct(ctx, Cluster::MANAGER, there, claim, failure).await,
            None => Err(failure),
        };
        let is_missing = claim.uid().is_none();
        refused.extend(result.err().map(|failure| Refused { failure, is_missing }));
    }
    refused.into_iter().min_by_key(|refused| !refused.is_missing)
}

/// Adds the claims that differ from their pool's storage settings to the verdict.
pub(super) fn report(wanted: &Wanted, live: &Live, mut verdict: Verdict) -> Verdict {
    for pool in wanted.pools.iter() {
        for (index, storage) in pool.volumes.iter().enumerate() {
            let is_selected = |claim: &&PersistentVolumeClaim| {
                node_id(*claim).is_some_and(|id| {
                    wanted.members().get(id) == pool.member.as_ref()
                        && wanted.volumes(id).get(index) == claim.metadata.name.as_ref()
                })
            };
            let claims: Vec<_> = live.claims.iter().filter(is_selected).cloned().collect();
            verdict = volumes::report(&claims, storage, verdict);
        }
    }
    verdict
}

/// Sets the observed UID, so that the apply cannot silently recreate a concurrently deleted claim.
fn as_seen(mut claim: PersistentVolumeClaim, live: &Live) -> PersistentVolumeClaim {
    claim.metadata.uid = live.claim(&claim.name_any()).and_then(ResourceExt::uid);
    claim
}

impl Refused {
    /// Merges this failure into the overall verdict. A failed creation is reported immediately,
    /// since it blocks a broker. A failed update, such as a resize, is reported once everything
    /// else has converged.
    pub(super) fn with(&self, rest: Verdict) -> Verdict {
        let failure = self.failure.describe();
        let text = match &rest {
            Verdict::Ready(..) => failure,
            _ if !self.is_missing => return rest,
            // Both problems require user action.
            Verdict::Stalled(reason, text) => {
                return Verdict::stalled(*reason, format!("{text}; {failure}"));
            }
            Verdict::Working(_, text) => format!("{failure}; {text}"),
        };
        match self.failure.is_refusal() {
            true => Verdict::stalled(Reason::ApiError, text),
            false => Verdict::working(Reason::ApiError, text),
        }
    }
}
