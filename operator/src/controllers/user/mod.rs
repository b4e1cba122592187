//! The `User` controller. Maintains a client Secret and the user's exact ACLs, credentials and
//! quotas, and corrects drift.
//!
//! [`credential`] and [`password`] compute the Secret's contents. [`plan`] compares the cluster
//! with those and the spec. [`worker`] manages the Users of the operator's workers. [`guest`] and
//! [`tenant`] limit Users of other namespaces, and [`orphans`] revokes principals without a User.
//! [`standby`] checks that a promotion would keep the password.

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
mod standby;
mod tenant;
mod validate;
pub(crate) mod worker;

use std::time::Duration;

use crds::user::resource::{User, UserStatus};
use crds::{LocalRef, Reason};
use k8s_openapi::jiff::Timestamp;

pub(crate) use self::dereference::cluster_namespace;
pub(crate) use self::orphans::revoke_orphans;
pub(crate) use self::permissions::Permissions;
pub(crate) use self::standby::{UncheckedUsers, unchecked_users};
pub(crate) use self::validate::SCRAM_LISTENER;
use self::validate::ValidationError;
use crate::kubernetes::{Health, KubeError, api, conditions, finalizer};
use crate::reconciler::{Context, Outcome, reconciled};

reconciled!(User, UserStatus, user);

/// Resync interval of a ready user, with 20% jitter to spread the load.
const RESYNC_INTERVAL: Duration = Duration::from_secs(60);
/// Poll interval while a change propagates to the brokers.
const APPLYING_INTERVAL: Duration = Duration::from_secs(1);
/// Retry interval while waiting for a cluster. Cluster changes also trigger a reconcile.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// Retry interval while stalled, in case the fix produces no watch event.
const STALLED_INTERVAL: Duration = Duration::from_secs(15);
/// Interval of the password checks on a standby. Its promotion triggers a reconcile.
const STANDBY_INTERVAL: Duration = Duration::from_secs(20);

async fn reconcile(object: &User, ctx: &Context) -> Result<Outcome<UserStatus>, KubeError> {
    let live = dereference::dereference(object, ctx).await?;
    if api::is_deleted(object) {
        let waiting = revoke::on_deletion(object, &live, ctx).await?;
        return Ok(waiting.map_or(Outcome::Deleted, |health| outcome(health, status_of(object))));
    }
    let mut status = status_of(object);
    let health = match validate::validate(object, &live) {
        Ok(desired) => {
            let check = standby::check(object, (&desired, &live), ctx, &mut status);
            if let Some(health) = Box::pin(check).await {
                let requeue = match health.reason() {
                    Reason::Unreachable => APPLYING_INTERVAL,
                    _ => STANDBY_INTERVAL,
                };
                return Ok(Outcome::Reconciled { health, status, requeue });
            }
            finalizer::set(&ctx.client, object, true).await?;
            status.principal = Some(desired.principal.to_string());
            let (health, credential) = apply::apply(object, &desired, &live, ctx).await?;
            if let Some(credential) = credential {
                status.binding = Some(LocalRef::new(object.secret_name()));
                status.issued_at = Some(credential.issued_at.to_string());
                status.previous_valid_until = credential.overlap_end().map(|end| end.to_string());
            }
            health
        }
        Err(ValidationError::Other(health)) => health,
        Err(ValidationError::NotGranted(health)) => {
            let waiting = revoke::revoke_access(object, &live, ctx).await?;
            if waiting.is_none() {
                status = UserStatus::default();
            }
            waiting.unwrap_or(health)
        }
    };
    let before = status_of(object).conditions;
    Ok(outcome(conditions::keep_ready(&before, object.metadata.generation, health), status))
}

fn status_of(object: &User) -> UserStatus {
    object.status.clone().unwrap_or_default()
}

fn outcome(health: Health, status: UserStatus) -> Outcome<UserStatus> {
    let mut requeue = match &health {
        Health::Ready(..) => backoff::jitter(RESYNC_INTERVAL, 0.8..1.2),
        Health::Reconciling(Reason::Applying | Reason::Deleting, _) => APPLYING_INTERVAL,
        Health::Reconciling(..) => POLL_INTERVAL,
        Health::Stalled(..) => STALLED_INTERVAL,
    };
    let end = status.previous_valid_until.as_deref().and_then(|end| end.parse::<Timestamp>().ok());
    if let Some(Ok(left)) = end.map(|end| Duration::try_from(end.duration_since(Timestamp::now())))
    {
        requeue = requeue.min(left + APPLYING_INTERVAL);
    }
    Outcome::Reconciled { health, status, requeue }
}
