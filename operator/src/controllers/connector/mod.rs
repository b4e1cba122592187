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
mod scale_selector;
mod send;
mod status;
mod status_details;
mod topic_names;
mod unknown_class;
mod validate;
mod workers;

use std::time::Duration;

use crds::connect::resource::Connect;
use crds::connector::resource::Connector;
use crds::{ConnectorStatus, Reason};
use kube::ResourceExt as _;

use crate::clients::connect_rest::{ConnectRest, RestError};
use crate::kubernetes::{Health, KubeError, api, finalizer};
use crate::names;
use crate::reconciler::references::is_standby;
use crate::reconciler::{Context, Outcome, reconciled};

pub(crate) use self::marker::is_marked;
pub(crate) use self::permissions::{RequiredAccess, consumer_group};
use self::plan::{Change, LiveConnector};
use self::validate::Desired;
pub(crate) use self::workers::runs_on;

reconciled!(Connector, ConnectorStatus, connector);

/// Resync interval, since Connect sends no notification when a task fails.
const RESYNC_INTERVAL: Duration = Duration::from_secs(10);
/// Poll interval while waiting for the Connect, whose changes trigger a reconcile anyway.
const BLOCKED_INTERVAL: Duration = Duration::from_secs(5);
/// Poll interval during changes.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

async fn reconcile(
    object: &Connector,
    ctx: &Context,
) -> Result<Outcome<ConnectorStatus>, KubeError> {
    if api::is_deleted(object) {
        return delete(object, ctx).await;
    }
    let found = dereference::dereference(object, ctx).await?;
    let found = workers::apply(object, found, ctx).await?;
    if let Some(connect) = &found
        && request::is_annotated(object.annotations())
        && is_standby(Box::pin(dereference::cluster(connect, ctx)).await?.as_ref())
    {
        Box::pin(operations::skip_requests(object, ctx)).await?;
    }
    let validated = match dereference::name_conflict(object, ctx).await? {
        Some(conflict) => Err(conflict),
        None => validate::validate(object, found.as_ref()),
    };
    let (mut health, status) = match validated {
        Ok((desired, connect)) => match observe_and_apply(object, connect, ctx, &desired).await? {
            Ok(result) => result,
            Err(failure) => (failure_health(failure), object.status.clone().unwrap_or_default()),
        },
        Err(health) => (health, object.status.clone().unwrap_or_default()),
    };
    if matches!(health, Health::Ready(..)) {
        health =
            found.and_then(|connect| workers::unready_health(object, &connect)).unwrap_or(health);
    }
    let requeue = match &health {
        Health::Reconciling(
            Reason::ConnectNotReady | Reason::ConnectNotFound | Reason::ConnectorFailed,
            _,
        ) => BLOCKED_INTERVAL,
        Health::Reconciling(..) => POLL_INTERVAL,
        Health::Ready(..) | Health::Stalled(..) => RESYNC_INTERVAL,
    };
    Ok(Outcome::Reconciled { health, status, requeue })
}

/// Reads the connector, updates the finalizer, handles annotations and makes the next change.
async fn observe_and_apply(
    object: &Connector,
    connect: &Connect,
    ctx: &Context,
    desired: &Desired,
) -> Result<Result<(Health, ConnectorStatus), RestError>, KubeError> {
    let (rest_client, auth) = dereference::workers(connect, ctx).await?;
    let mut live = match apply::observe(&rest_client, desired, connect).await {
        Ok(live) => live,
        Err(failure) => return Ok(Err(failure)),
    };
    let needs_cluster = live.is_idle() || permissions::is_sink(object);
    let cluster = if needs_cluster { dereference::cluster(connect, ctx).await? } else { None };
    live.may_be_restored = live.is_idle() && dereference::is_recovered(connect, cluster.as_ref());
    // Dedicated workers are deleted with the object.
    if object.spec.workers.is_none()
        && let Some(needed) = compare::needs_finalizer(desired, &live)
    {
        finalizer::set(&ctx.client, object, needed).await?;
    }
    let conflict = dereference::group_conflict(object, connect, ctx).await?;
    if let Some(health) = conflict.or_else(|| dereference::remote_problem(object, cluster.as_ref()))
    {
        return Ok(keep_config(&rest_client, desired, &live, health).await);
    }
    let change = plan::plan(desired, &live);
    let request_health =
        operations::run_requests(object, ctx, &rest_client, desired, &live, change).await?;
    let sends_config = matches!(change, Some(Change::Create | Change::Reconfigure));
    if sends_config && let Some(health) = access::check_acls(object, &auth) {
        return Ok(keep_config(&rest_client, desired, &live, health).await);
    }
    let result = execute(&rest_client, desired, &live, change).await;
    let result = match result.map_err(|failure| unknown_class::explain(failure, object, connect)) {
        Err(mut failure) if change.is_some() && live.config.is_some() => {
            if let RestError::Rejected(text) = &mut failure {
                text.push_str("; the connector keeps its previous configuration");
            }
            keep_config(&rest_client, desired, &live, failure_health(failure)).await
        }
        result => result,
    };
    Ok(result.map(|(health, status)| match (health, request_health) {
        (Health::Ready(reason, text), Some(Health::Ready(_, note))) => {
            (Health::Ready(reason, format!("{text}; {note}")), status)
        }
        (Health::Ready(..), Some(request_health)) => (request_health, status),
        (health, _) => (health, status),
    }))
}

/// Sends one change if needed, or else reports the state.
async fn execute(
    rest_client: &ConnectRest,
    desired: &Desired,
    live: &LiveConnector,
    change: Option<Change>,
) -> Result<(Health, ConnectorStatus), RestError> {
    // A redacted value may name the destination, so it is sent before a change that starts tasks.
    if matches!(change, None | Some(Change::SetState("resume" | "pause")))
        && let Some(config) = compare::with_secrets(desired, live)
    {
        rest_client.reconfigure(&desired.url, &desired.name, &config).await?;
    }
    if let Some(change) = change {
        tracing::info!(
            connector = desired.name,
            change = change.describe(),
            "changing a connector"
        );
        apply::apply(rest_client, desired, &change).await?;
        let status =
            live.info.as_ref().map_or_default(|info| status::from_info(info, &desired.config));
        return Ok((Health::reconciling(Reason::Applying, change.describe()), status));
    }
    Ok(status::status(desired, live))
}

/// Applies `spec.state` while `health` prevents a change of configuration.
async fn keep_config(
    rest_client: &ConnectRest,
    desired: &Desired,
    live: &LiveConnector,
    health: Health,
) -> Result<(Health, ConnectorStatus), RestError> {
    let is_stalled = matches!(health, Health::Stalled(..));
    if let Some(change) = plan::without_config(desired, live, is_stalled) {
        apply::apply(rest_client, desired, &change).await?;
    }
    Ok((health, status::status(desired, live).1))
}

fn failure_health(failure: RestError) -> Health {
    match failure {
        RestError::Rejected(text) => Health::stalled(Reason::ConnectorRefused, text),
        RestError::NotProcessed(text) | RestError::Indeterminate(text) => {
            Health::reconciling(Reason::Unreachable, format!("the Connect workers: {text}"))
        }
    }
}

/// Handles deletion. The Connect cleans up marked connectors. Unmarked ones have a finalizer and
/// are deleted here if the Connect still exists. Dedicated workers are left to garbage collection.
async fn delete(object: &Connector, ctx: &Context) -> Result<Outcome<ConnectorStatus>, KubeError> {
    if !finalizer::has(object) {
        return Ok(Outcome::Deleted);
    }
    let mut found = dereference::dereference(object, ctx).await?;
    let has_lost_name = dereference::name_conflict(object, ctx).await?.is_some();
    if object.spec.workers.is_some() || has_lost_name {
        found = None;
    }
    if let Some(connect) = &found
        && is_standby(dereference::cluster(connect, ctx).await?.as_ref())
    {
        // The connector runs in the other region, which deletes it.
        found = None;
    }
    let namespace = object.namespace().unwrap_or_default();
    if let (Some(_), Err(cause)) = (&found, ctx.check_namespace_managed(&namespace).await?) {
        let status = object.status.clone().unwrap_or_default();
        let health = Health::reconciling(Reason::Deleting, cause.to_string());
        return Ok(Outcome::Reconciled { health, status, requeue: BLOCKED_INTERVAL });
    }
    if let Some(connect) = found.filter(|connect| !api::is_deleted(connect))
        && let (rest_client, _) = dereference::workers(&connect, ctx).await?
        && let url = names::connect::url(&connect.name_any(), &namespace)
        && let Err(failure) = rest_client.delete(&url, object.kafka_name()).await
    {
        let text = format!("the connector could not be deleted from its workers: {failure}");
        let status = object.status.clone().unwrap_or_default();
        let health = Health::reconciling(Reason::Deleting, text);
        return Ok(Outcome::Reconciled { health, status, requeue: POLL_INTERVAL });
    }
    finalizer::set(&ctx.client, object, false).await?;
    Ok(Outcome::Deleted)
}
