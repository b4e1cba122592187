//! The `User` controller. Maintains a client Secret and the user's exact ACLs, credentials and
//! quotas, and corrects drift.
//!
//! [`credential`] and [`password`] compute the Secret's contents. [`plan`] compares the cluster
//! with those and the spec. [`worker`] manages the Users of the operator's workers. [`guest`] and
//! [`tenant`] limit Users of other namespaces, and [`orphans`] revokes principals without a User.

mod apply;
mod brokers;
mod credential;
mod dereference;
mod files;
mod guest;
mod orphans;
mod password;
mod permissions;
mod plan;
mod revoke;
mod secret;
mod tenant;
mod validate;
pub(crate) mod worker;

use std::time::Duration;

use crds::user::resource::{User, UserStatus};
use crds::{LocalRef, Reason};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;

pub(crate) use self::dereference::cluster_namespace;
pub(crate) use self::orphans::revoke_orphans;
pub(crate) use self::permissions::Rights;
use self::validate::Refusal;
pub(crate) use self::validate::SCRAM_LISTENER;
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::{self, Verdict};
use crate::kubernetes::finalizer;
use crate::reconciler::context::Context;
use crate::reconciler::{Outcome, reconciled};

reconciled!(User, UserStatus, user);

/// Resync interval of a ready user, with 20% jitter to spread the load.
const RESYNC: Duration = Duration::from_secs(60);
/// Poll interval while a change propagates to the brokers.
const APPLYING: Duration = Duration::from_secs(1);
/// Retry interval while waiting for a cluster. Cluster changes also trigger a reconcile.
const POLL: Duration = Duration::from_secs(5);
/// Retry interval while stalled, in case the fix produces no watch event.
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
    Ok(outcome(conditions::keep_ready(&before, object.metadata.generation, verdict), status))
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
