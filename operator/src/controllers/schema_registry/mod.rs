//! `SchemaRegistry`: a StatefulSet of instances without volumes, and the Service of their REST API.

mod build;
mod dereference;
mod permissions;
mod status;
mod validate;

use std::time::Duration;

use crds::{SchemaRegistry, SchemaRegistryStatus};

use crate::controllers::user::worker::{self, Step};
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::reconciler::context::Context;
use crate::reconciler::volumes::Existing;
use crate::reconciler::{Outcome, Reconciled as _, reconciled, stuck_pods};

reconciled!(SchemaRegistry, SchemaRegistryStatus, registry, while_paused = while_paused);

/// Resync interval for ready instances.
const RESYNC: Duration = Duration::from_secs(60);
/// Poll interval during changes.
const POLL: Duration = Duration::from_secs(2);
/// Poll interval while blocked. Cluster changes trigger a reconcile anyway.
const WAIT: Duration = Duration::from_secs(5);

async fn while_paused(object: &SchemaRegistry, ctx: &Context) -> Result<(), ApiFailure> {
    let live = dereference::dereference(object, ctx).await?;
    live.login.require_logins(ctx, live.set.as_ref()).await
}

async fn reconcile(
    object: &SchemaRegistry,
    ctx: &Context,
) -> Result<Outcome<SchemaRegistryStatus>, ApiFailure> {
    if api::is_deleted(object) {
        return Ok(Outcome::Gone);
    }
    let live = dereference::dereference(object, ctx).await?;
    let held_back = async |verdict| {
        live.login.require_logins(ctx, live.set.as_ref()).await?;
        let status = object.status.clone().unwrap_or_default();
        Ok::<_, ApiFailure>(Outcome::Found { verdict, status, again: Some(WAIT) })
    };
    let wanted = match validate::validate(object, &live, &ctx.config.image) {
        Ok(wanted) => wanted,
        Err(verdict) => return held_back(verdict).await,
    };
    let children = build::build(&wanted);
    let step = Step { set: live.set.as_ref(), pods: &live.pods, next: &children.set };
    if let Err(verdict) =
        worker::apply(ctx, &live.login, step, permissions::of(&wanted.config)).await?
    {
        return held_back(verdict).await;
    }
    let existing = Existing { set: live.set.as_ref(), claims: &[] };
    let (applied, _) = children.apply(ctx, SchemaRegistry::MANAGER, existing).await?;
    stuck_pods::delete(ctx, &wanted.namespace, &[&applied], &live.pods).await?;
    let (verdict, status) = status::status(ctx, &wanted, &live.pods, &applied).await;
    let again = if matches!(verdict, Verdict::Ready(..)) { RESYNC } else { POLL };
    Ok(Outcome::Found { verdict, status, again: Some(again) })
}
