//! `Connector`: created, configured, started and stopped through the REST API of its Connect.

mod access;
mod apply;
mod auto_restart;
mod compare;
mod dereference;
mod marker;
mod operations;
mod permissions;
mod plan;
mod request;
mod send;
mod status;
mod status_details;
mod topic_names;
mod validate;
mod workers;

use std::time::Duration;

use crds::connect::resource::Connect;
use crds::connector::resource::Connector;
use crds::{ConnectorState, ConnectorStatus, Reason};
use kube::ResourceExt as _;

use crate::clients::connect_rest::{ConnectRest, RestFailure};
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::kubernetes::finalizer;
use crate::names;
use crate::reconciler::context::Context;
use crate::reconciler::{Outcome, reconciled};

pub(crate) use self::marker::is_marked;
pub(crate) use self::permissions::{Needs, consumer_group};
use self::plan::{Change, Live};
use self::validate::Wanted;
pub(crate) use self::workers::runs_on;

reconciled!(Connector, ConnectorStatus, connector);

/// Resync interval, since Connect sends no notification when a task fails.
const RESYNC: Duration = Duration::from_secs(10);
/// Poll interval while waiting for the Connect, whose changes trigger a reconcile anyway.
const WAIT: Duration = Duration::from_secs(5);
/// Poll interval during changes.
const POLL: Duration = Duration::from_secs(1);

async fn reconcile(
    object: &Connector,
    ctx: &Context,
) -> Result<Outcome<ConnectorStatus>, ApiFailure> {
    if api::is_deleted(object) {
        return delete(object, ctx).await;
    }
    let found = dereference::dereference(object, ctx).await?;
    let found = workers::apply(object, found, ctx).await?;
    let (mut verdict, status) = match validate::validate(object, found.as_ref()) {
        Ok((wanted, connect)) => match look_and_act(object, connect, ctx, &wanted).await? {
            Ok(found) => found,
            Err(failure) => (because(failure), object.status.clone().unwrap_or_default()),
        },
        Err(verdict) => (verdict, object.status.clone().unwrap_or_default()),
    };
    if matches!(verdict, Verdict::Ready(..)) {
        verdict = found.and_then(|connect| workers::unready(object, &connect)).unwrap_or(verdict);
    }
    let again = match &verdict {
        Verdict::Working(
            Reason::ConnectNotReady | Reason::ConnectNotFound | Reason::ConnectorFailed,
            _,
        ) => WAIT,
        Verdict::Working(..) => POLL,
        Verdict::Ready(..) | Verdict::Stalled(..) => RESYNC,
    };
    Ok(Outcome::Found { verdict, status, again: Some(again) })
}

/// Reads the connector, updates the finalizer, handles annotations and makes the next change.
async fn look_and_act(
    object: &Connector,
    connect: &Connect,
    ctx: &Context,
    wanted: &Wanted,
) -> Result<Result<(Verdict, ConnectorStatus), RestFailure>, ApiFailure> {
    let (rest, login) = dereference::workers(connect, ctx).await?;
    let live = match apply::look(&rest, wanted, connect).await {
        Ok(live) => live,
        Err(failure) => return Ok(Err(failure)),
    };
    // Dedicated workers are deleted with the object.
    if object.spec.workers.is_none()
        && let Some(needed) = compare::needs_finalizer(wanted, &live)
    {
        finalizer::set(&ctx.client, object, needed).await?;
    }
    let conflict = dereference::group_conflict(object, connect, ctx).await?;
    if let Some(verdict) = conflict.or(dereference::remote_problem(object, connect, ctx).await?) {
        return Ok(keep_config(&rest, wanted, &live, verdict).await);
    }
    let operated = operations::operate(object, ctx, &rest, wanted, &live).await?;
    let sends_config =
        matches!(plan::plan(wanted, &live), Some(Change::Create | Change::Reconfigure));
    if let Some(verdict) = access::waits(object, &login).filter(|_| sends_config) {
        return Ok(keep_config(&rest, wanted, &live, verdict).await);
    }
    let result = match carry_out(&rest, wanted, &live).await {
        Err(mut failure) if sends_config && live.config.is_some() => {
            if let RestFailure::Refused(text) = &mut failure {
                text.push_str("; the connector keeps its previous configuration");
            }
            keep_config(&rest, wanted, &live, because(failure)).await
        }
        result => result,
    };
    Ok(result.map(|(verdict, status)| match (verdict, operated) {
        (Verdict::Ready(reason, text), Some(Verdict::Ready(_, note))) => {
            (Verdict::Ready(reason, format!("{text}; {note}")), status)
        }
        (Verdict::Ready(..), Some(operated)) => (operated, status),
        (verdict, _) => (verdict, status),
    }))
}

/// Sends one change if needed, or else reports the state.
async fn carry_out(
    rest: &ConnectRest,
    wanted: &Wanted,
    live: &Live,
) -> Result<(Verdict, ConnectorStatus), RestFailure> {
    if let Some(change) = plan::plan(wanted, live) {
        tracing::info!(connector = wanted.name, change = change.describe(), "changing a connector");
        apply::apply(rest, wanted, &change).await?;
        let status =
            live.info.as_ref().map(|info| status::copy(info, &wanted.config)).unwrap_or_default();
        return Ok((Verdict::working(Reason::Applying, change.describe()), status));
    }
    if let Some(config) = compare::with_secrets(wanted, live) {
        rest.reconfigure(&wanted.url, &wanted.name, &config).await?;
    }
    Ok(status::status(wanted, live))
}

/// Applies `spec.state` while `verdict` prevents a change of configuration.
async fn keep_config(
    rest: &ConnectRest,
    wanted: &Wanted,
    live: &Live,
    verdict: Verdict,
) -> Result<(Verdict, ConnectorStatus), RestFailure> {
    // A connector does not resume with a configuration that is about to be replaced.
    let is_due = wanted.state != ConnectorState::Running || matches!(verdict, Verdict::Stalled(..));
    if let Some(change) = plan::turn(wanted, live).filter(|_| is_due) {
        apply::apply(rest, wanted, &change).await?;
    }
    Ok((verdict, status::status(wanted, live).1))
}

fn because(failure: RestFailure) -> Verdict {
    match failure {
        RestFailure::Refused(text) => Verdict::stalled(Reason::ConnectorRefused, text),
        RestFailure::NotTaken(text) | RestFailure::Later(text) => {
            Verdict::working(Reason::Unreachable, format!("the Connect workers: {text}"))
        }
    }
}

/// Handles deletion. The Connect cleans up marked connectors. Unmarked ones have a finalizer and
/// are deleted here if the Connect still exists. Dedicated workers are left to garbage collection.
async fn delete(object: &Connector, ctx: &Context) -> Result<Outcome<ConnectorStatus>, ApiFailure> {
    if !finalizer::has(object) {
        return Ok(Outcome::Gone);
    }
    let found = dereference::dereference(object, ctx).await?;
    let found = found.filter(|_| object.spec.workers.is_none());
    let namespace = object.namespace().unwrap_or_default();
    if let (Some(_), Err(why)) = (&found, ctx.may_act(&namespace).await?) {
        let status = object.status.clone().unwrap_or_default();
        let verdict = Verdict::working(Reason::Deleting, why);
        return Ok(Outcome::Found { verdict, status, again: Some(WAIT) });
    }
    if let Some(connect) = found.filter(|connect| !api::is_deleted(connect))
        && let (rest, _) = dereference::workers(&connect, ctx).await?
        && let url = names::connect::url(&connect.name_any(), &namespace)
        && let Err(failure) = rest.delete(&url, &object.name_any()).await
    {
        let text = format!("the connector could not be deleted from its workers: {failure}");
        let status = object.status.clone().unwrap_or_default();
        let verdict = Verdict::working(Reason::Deleting, text);
        return Ok(Outcome::Found { verdict, status, again: Some(POLL) });
    }
    finalizer::set(&ctx.client, object, false).await?;
    Ok(Outcome::Gone)
}
