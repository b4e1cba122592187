//! `User`: a Secret for its clients, and exactly its ACLs, credentials and quotas in the cluster. Drift is put right.
//!
//! [`held`] and [`password`] decide what the Secret holds; [`plan`] compares the cluster with that and with the spec. [`worker`] is the
//! User that the operator makes for its own workers.

mod apply;
mod brokers;
mod dereference;
mod files;
mod held;
mod password;
mod plan;
mod revoke;
mod rights;
mod secret;
mod validate;
pub(crate) mod worker;

use std::time::Duration;

use crds::user::resource::{User, UserStatus};
use crds::{LocalRef, Reason};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;

pub(crate) use self::dereference::cluster_namespace;
pub(crate) use self::rights::Rights;
use self::validate::Refusal;
use crate::api::{self, ApiFailure};
use crate::context::Context;
use crate::drive::{Outcome, reconciled};
use crate::finalizer;
use crate::verdict::{self, Verdict};

reconciled!(User, UserStatus, user);

/// When to compare a ready user with its spec again; a fifth more or less, so that users do not all come at once.
const RESYNC: Duration = Duration::from_secs(60);
/// When to look whether all brokers know of a change.
const APPLYING: Duration = Duration::from_secs(1);
/// When to try again what waits for a cluster; a change of the cluster comes by itself.
const POLL: Duration = Duration::from_secs(5);
/// When to try again what needs a person, who may change something that sends no event.
const STALLED: Duration = Duration::from_secs(15);

async fn reconcile(object: &User, ctx: &Context) -> Result<Outcome<UserStatus>, ApiFailure> {
    let live = dereference::dereference(object, ctx).await?;
    if api::is_deleted(object) {
        let waits = revoke::deleted(object, &live, ctx).await?;
        return Ok(waits.map_or(Outcome::Gone, |verdict| outcome(verdict, status_of(object))));
    }
    let mut status = status_of(object);
    let verdict = match validate::validate(object, &live) {
        Ok(wanted) => {
            finalizer::set(&ctx.client, object, true).await?;
            status.principal = Some(wanted.principal.to_string());
            let (verdict, held) = apply::apply(object, &wanted, &live, ctx).await?;
            if let Some(held) = held {
                status.binding = Some(LocalRef::new(object.name_any()));
                status.issued_at = Some(held.issued_at.to_string());
                status.previous_valid_until = held.overlap_end().map(|end| end.to_string());
            }
            verdict
        }
        Err(Refusal::Other(verdict)) => verdict,
        Err(Refusal::NotGranted(verdict)) => {
            let waits = revoke::withdrawn(object, &live, ctx).await?;
            if waits.is_none() {
                status = UserStatus::default();
            }
            waits.unwrap_or(verdict)
        }
    };
    let before = status_of(object).conditions;
    Ok(outcome(verdict::keep_ready(&before, object.metadata.generation, verdict), status))
}

fn status_of(object: &User) -> UserStatus {
    object.status.clone().unwrap_or_default()
}

fn outcome(verdict: Verdict, status: UserStatus) -> Outcome<UserStatus> {
    let mut again = match &verdict {
        Verdict::Ready(..) => backoff::jitter(RESYNC, 0.8..1.2),
        Verdict::Working(Reason::Applying | Reason::Deleting, _) => APPLYING,
        Verdict::Working(..) => POLL,
        Verdict::Stalled(..) => STALLED,
    };
    let end = status.previous_valid_until.as_deref().and_then(|end| end.parse::<Timestamp>().ok());
    if let Some(Ok(left)) = end.map(|end| Duration::try_from(end.duration_since(Timestamp::now())))
    {
        again = again.min(left + APPLYING);
    }
    Outcome::Found { verdict, status, again: Some(again) }
}
