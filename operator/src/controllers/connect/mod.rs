//! `Connect`: a StatefulSet of workers with a volume each, and the Service of their REST API.

mod build;
mod dereference;
mod mounts;
mod network_policy;
mod orphans;
mod permissions;
mod size;
mod status;
mod validate;

use std::time::Duration;

use crds::ConnectStatus;
use crds::connect::resource::Connect;
use kube::ResourceExt as _;

use self::dereference::Live;
use self::validate::Wanted;
use crate::controllers::user::worker::{self, Step};
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::names::connect as names;
use crate::reconciler::children::Children;
use crate::reconciler::context::Context;
use crate::reconciler::diagnosis::{self, Suspect};
use crate::reconciler::volumes::{self, Existing};
use crate::reconciler::{Outcome, Reconciled as _, reconciled, stuck_pods};
use crate::workload::{PodState, pod_state, set_state};
pub(crate) use network_policy::operator_peer;

reconciled!(Connect, ConnectStatus, connect, while_paused = while_paused);

/// Resync interval for ready workers.
const RESYNC: Duration = Duration::from_secs(60);
/// Poll interval during changes.
const POLL: Duration = Duration::from_secs(2);
/// Poll interval while blocked. Cluster changes trigger a reconcile anyway.
const WAIT: Duration = Duration::from_secs(5);

async fn reconcile(object: &Connect, ctx: &Context) -> Result<Outcome<ConnectStatus>, ApiFailure> {
    if api::is_deleted(object) {
        return Ok(Outcome::Gone);
    }
    let live = dereference::dereference(object, ctx).await?;
    let found = carry_out(object, &live, ctx).await;
    // Do this even if the change is blocked, since existing workers keep running these connectors.
    let deleted = delete_orphans(object, &live, ctx).await;
    let (verdict, status, again) = found?;
    let all_deleted = deleted?;
    let again = match &verdict {
        Verdict::Ready(..) if all_deleted => RESYNC,
        _ => again,
    };
    Ok(Outcome::Found { verdict, status, again: Some(again) })
}

async fn while_paused(object: &Connect, ctx: &Context) -> Result<(), ApiFailure> {
    let live = dereference::dereference(object, ctx).await?;
    protect(object, &live, ctx).await?;
    delete_orphans(object, &live, ctx).await.map(drop)
}

/// Keeps the REST API of existing workers as restricted as their cluster and their Secrets require.
async fn protect(object: &Connect, live: &Live, ctx: &Context) -> Result<(), ApiFailure> {
    live.login.require_logins(ctx, live.set.as_ref()).await?;
    network_policy::keep(ctx, object, live).await
}

/// Creates or updates the workers. Also returns the requeue delay.
async fn carry_out(
    object: &Connect,
    live: &Live,
    ctx: &Context,
) -> Result<(Verdict, ConnectStatus, Duration), ApiFailure> {
    let (wanted, children) = match admit(object, live, ctx).await? {
        Ok(admitted) => admitted,
        Err(verdict) => {
            protect(object, live, ctx).await?;
            return Ok((verdict, object.status.clone().unwrap_or_default(), WAIT));
        }
    };
    network_policy::apply(ctx, object, (&wanted, &children.set), &live.pods).await?;
    let existing = Existing { set: live.set.as_ref(), claims: &live.claims };
    let (applied, refused) = children.apply(ctx, Connect::MANAGER, existing).await?;
    stuck_pods::delete(ctx, &wanted.namespace, &[&applied], &live.pods).await?;
    let (verdict, status) = status::status(ctx, &wanted, live, &applied).await;
    let verdict = diagnosis::explain(ctx, &wanted.namespace, suspect(&wanted, live), verdict).await;
    let verdict = refused.map_or(verdict, |failure| failure.verdict());
    let verdict = volumes::report(&live.claims, &wanted.storage, verdict);
    let verdict = match (verdict, mounts::missing(object, &live.mounted)) {
        (Verdict::Ready(..), Some(missing)) => missing,
        (verdict, _) => verdict,
    };
    Ok((verdict, status, POLL))
}

/// Returns what may be applied now, or the blocking verdict. Creates the workers' User first if
/// needed.
async fn admit(
    object: &Connect,
    live: &Live,
    ctx: &Context,
) -> Result<Result<(Wanted, Children), Verdict>, ApiFailure> {
    let wanted = match validate::validate(object, live, &ctx.config.image) {
        Ok(wanted) => wanted,
        Err(verdict) => return Ok(Err(verdict)),
    };
    let rights = match permissions::of(object, &wanted, live, ctx).await? {
        Ok(rights) => rights,
        Err(verdict) => return Ok(Err(verdict)),
    };
    let children = build::build(&wanted);
    let step = Step { set: live.set.as_ref(), pods: &live.pods, next: &children.set };
    Ok(worker::apply(ctx, &live.login, step, rights).await?.map(|()| (wanted, children)))
}

/// Returns the object whose Events may explain the first unready worker.
fn suspect(wanted: &Wanted, live: &Live) -> Option<Suspect> {
    let pod = |ordinal| {
        let name = names::pod(&wanted.name, ordinal);
        (ordinal, live.pods.iter().find(|pod| pod.name_any() == name))
    };
    let mut pods = (0..wanted.replicas).map(pod);
    let (ordinal, pod) = pods.find(|(_, pod)| pod.map(pod_state) != Some(PodState::Ready))?;
    Suspect::of(pod, &names::common(&wanted.name), &names::volume(&wanted.name, ordinal))
}

/// Deletes connectors whose objects are gone. Returns whether none remain.
async fn delete_orphans(object: &Connect, live: &Live, ctx: &Context) -> Result<bool, ApiFailure> {
    if live.set.as_ref().is_none_or(|set| set_state(set).ready == 0) {
        return Ok(false);
    }
    let Err(why) = orphans::delete(object, live, ctx).await? else { return Ok(true) };
    let (namespace, name) = (object.namespace(), object.name_any());
    tracing::warn!(namespace, name, why, "connectors without an object may be left");
    Ok(false)
}
