//! `StreamsApp`: a StatefulSet of Streams workers that run the topology of the spec.

mod build;
mod dereference;
mod edit;
mod events;
mod partitions;
mod permissions;
mod probe;
mod recreate;
mod reset;
mod status;
mod validate;

use std::time::{Duration, Instant};

use crds::StreamsAppStatus;
use crds::streams_app::resource::StreamsApp;

use self::dereference::Live;
use self::events::Notice;
use self::reset::Request;
use self::validate::Wanted;
use crate::controllers::user::worker::{self, Step};
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::names::streams_app as names;
use crate::reconciler::context::Context;
use crate::reconciler::diagnosis::{self, Suspect};
use crate::reconciler::volumes::{self, Existing};
use crate::reconciler::{Outcome, Reconciled as _, children, reconciled, stuck_pods};

reconciled!(StreamsApp, StreamsAppStatus, streamsapp, while_paused = while_paused);

/// Interval for refreshing the tasks and lag of ready workers.
const RESYNC: Duration = Duration::from_secs(15);
/// Poll interval during changes.
const POLL: Duration = Duration::from_secs(2);
/// Poll interval while blocked. Cluster and topic changes trigger a reconcile anyway.
const WAIT: Duration = Duration::from_secs(5);

async fn while_paused(object: &StreamsApp, ctx: &Context) -> Result<(), ApiFailure> {
    let live = dereference::dereference(object, ctx).await?;
    live.login.require_logins(ctx, live.set.as_ref()).await
}

async fn reconcile(
    object: &StreamsApp,
    ctx: &Context,
) -> Result<Outcome<StreamsAppStatus>, ApiFailure> {
    if api::is_deleted(object) {
        return Ok(Outcome::Gone);
    }
    let live = dereference::dereference(object, ctx).await?;
    let held_back = async |verdict| {
        live.login.require_logins(ctx, live.set.as_ref()).await?;
        // Stopping needs no valid spec.
        if let Some(set) = live.set.as_ref().filter(|_| object.spec.replicas == 0) {
            children::scale(&ctx.client, set, 0).await?;
        }
        let before = object.status.clone().unwrap_or_default();
        let (verdict, status) = status::held_back(before, &live, verdict);
        Ok::<_, ApiFailure>(Outcome::Found { verdict, status, again: Some(WAIT) })
    };
    let (wanted, notices) = match admit(object, ctx, &live).await? {
        Ok(admitted) => admitted,
        Err(verdict) => return held_back(verdict).await,
    };
    if let Some(verdict) = permissions::refusal(object, &live) {
        return held_back(verdict).await;
    }
    let children = build::build(&wanted);
    let step = Step { set: live.set.as_ref(), pods: &live.pods, next: &children.set };
    if let Err(verdict) = worker::apply(ctx, &live.login, step, permissions::of(object)).await? {
        return held_back(verdict).await;
    }
    let existing = Existing { set: live.set.as_ref(), claims: &live.claims };
    let (applied, refused) = children.apply(ctx, StreamsApp::MANAGER, existing).await?;
    for notice in notices {
        notice.publish(object, ctx).await;
    }
    let workers = probe::probe(ctx, &wanted, &live.pods).await;
    if probe::may_be_stuck(&workers) {
        stuck_pods::delete(ctx, &wanted.namespace, &[&applied], &live.pods).await?;
    }
    let (verdict, mut status) = status::status(&wanted, &live, &applied, &workers);
    if let (Some(uid), Some(before)) = (&object.metadata.uid, &object.status) {
        ctx.lag_pace.limit(uid, before, &mut status, Instant::now());
    }
    let verdict =
        diagnosis::explain(ctx, &wanted.namespace, suspect(&wanted, &live), verdict).await;
    let verdict = worker::too_old(&live.pods).unwrap_or(verdict);
    let verdict = refused.map_or(verdict, |failure| failure.verdict());
    let verdict = volumes::report(&live.claims, &wanted.storage, verdict);
    let again = if matches!(verdict, Verdict::Ready(..)) { RESYNC } else { POLL };
    Ok(Outcome::Found { verdict, status, again: Some(again) })
}

/// Returns what may be applied and its Events, or the blocking verdict. A pending reset runs first.
async fn admit(
    object: &StreamsApp,
    ctx: &Context,
    live: &Live,
) -> Result<Result<(Wanted, Vec<Notice>), Verdict>, ApiFailure> {
    let wanted = match validate::validate(object, live, &ctx.config.image, ctx.config.check_app) {
        Ok(wanted) => wanted,
        Err(verdict) => return Ok(Err(verdict)),
    };
    let skipped = match (wanted.reset, ctx.apps) {
        (Request::Due, Some(library)) => {
            if let Err(verdict) = partitions::check(ctx, &wanted, live).await {
                return Ok(Err(verdict));
            }
            let done = reset::advance(ctx, library, &wanted, live).await?;
            return Ok(done.map(|()| (wanted, vec![Notice::Reset])));
        }
        (Request::Due, None) => Some("this operator was built without the Streams library"),
        (Request::Skipped(why), _) => Some(why),
        (Request::Nothing, _) => None,
    };
    // Record this first, since the edit check may block all applies until the next value.
    if let Some(why) = skipped {
        reset::record(ctx, &wanted, live).await?;
        Notice::ResetSkipped(why).publish(object, ctx).await;
    }
    let checked = ctx.apps.map_or(Ok(Vec::new()), |library| edit::check(library, &wanted, live));
    Ok(match checked {
        Ok(notices) => partitions::check(ctx, &wanted, live).await.map(|()| (wanted, notices)),
        Err(verdict) => Err(verdict),
    })
}

/// Returns the object whose Events may explain the first missing worker.
fn suspect(wanted: &Wanted, live: &Live) -> Option<Suspect> {
    let set = names::common(&wanted.name);
    (0..wanted.replicas).find_map(|ordinal| {
        let name = names::pod(&wanted.name, ordinal);
        let pod = live.pods.iter().find(|pod| pod.metadata.name.as_ref() == Some(&name));
        Suspect::of(pod, &set, &build::volume(&name))
    })
}
