//! The claims of the brokers' volumes: each is applied whatever becomes of the others, and what the API server refuses is shown.

use crds::Reason;
use crds::cluster::resource::Cluster;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;

use super::dereference::Live;
use super::names;
use super::validate::Wanted;
use crate::api::{self, ApiFailure};
use crate::claim_owner;
use crate::context::Context;
use crate::drive::Reconciled as _;
use crate::verdict::Verdict;
use crate::volumes;

/// A claim that could not be applied. It keeps back nothing else: neither a change of the pods nor another broker's claim.
#[derive(Debug)]
pub(crate) struct Refused {
    failure: ApiFailure,
    /// Whether there is no such claim yet, so that its broker cannot start.
    is_missing: bool,
}

/// Why no broker may be made: one of them would have the volume of an object of another kind.
pub(super) async fn of_another_kind(
    ctx: &Context,
    wanted: &Wanted,
    live: &Live,
) -> Result<Option<Verdict>, ApiFailure> {
    for id in wanted.ids() {
        let volume = names::volume(&wanted.name, id);
        if live.claim(&volume).is_some() {
            continue;
        }
        let claim = api::get(&ctx.client, &wanted.namespace, &volume).await?;
        let verdict = claim.and_then(|claim| claim_owner::refusal(&claim, names::OWNER_KEY));
        if verdict.is_some() {
            return Ok(verdict);
        }
    }
    Ok(None)
}

/// Applies the claims; gives the first that failed, one that is missing before one that is there and could not be changed.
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

/// A claim that was there is applied to just that one: the API server refuses to make another one of an apply that names a UID. So a
/// volume that goes in this moment is not made anew unseen.
fn as_seen(mut claim: PersistentVolumeClaim, live: &Live) -> PersistentVolumeClaim {
    claim.metadata.uid = live.claim(&claim.name_any()).and_then(ResourceExt::uid);
    claim
}

impl Refused {
    /// The verdict, given that of everything else. That a volume which is there could not be changed, such as made larger, is said once
    /// everything else is as it should be. That one could not be made is said at once: its broker waits for that.
    pub(super) fn with(&self, rest: Verdict) -> Verdict {
        let failure = self.failure.describe();
        let text = match &rest {
            Verdict::Ready(..) => failure,
            _ if !self.is_missing => return rest,
            // A person has to do something about that too.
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
