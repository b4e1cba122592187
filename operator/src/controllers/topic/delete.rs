//! Handles the deletion of a Topic object.

use std::time::Duration;

use crds::topic::CONFIRM_DELETION;
use crds::{Reason, Topic, TopicStatus};
use kube::ResourceExt as _;

use super::{POLL_INTERVAL, STALLED_INTERVAL, dereference, internal, plan, validate};
use crate::clients::kafka::KafkaError;
use crate::kubernetes::{Health, KubeError, api, conditions, finalizer};
use crate::reconciler::references::{ResolvedCluster, is_standby};
use crate::reconciler::topics::deletion::{self, DeletionDecision, Successors};
use crate::reconciler::topics::grace::GRACE;
use crate::reconciler::{Context, Outcome, publish, remote};

/// The cluster in which a topic is to be deleted.
struct Target {
    /// The key of the operator's client.
    address: String,
    /// The prefix of a tenant, or else empty.
    prefix: String,
    successors: Successors,
}

/// Deletes the topic if the spec requests it, the cluster exists and no other object refers to it.
pub(super) async fn delete(
    object: &Topic,
    ctx: &Context,
) -> Result<Outcome<TopicStatus>, KubeError> {
    if !finalizer::has(object) || !validate::needs_finalizer(object) {
        return release(object, ctx).await;
    }
    let topic = object.kafka_name();
    let cluster = dereference::dereference(object, ctx).await?.cluster;
    if is_standby(cluster.as_ref()) {
        return keep(object, ctx, "its cluster is a standby, which follows the primary").await;
    }
    let target = match Box::pin(target(object, cluster, ctx)).await? {
        Some(Ok(target)) if !topic.starts_with(&target.prefix) => {
            return keep(object, ctx, "it does not have the tenant's prefix").await;
        }
        Some(target) => target,
        None => return keep(object, ctx, "its Cluster or RemoteCluster is gone").await,
    };
    let successors = target.as_ref().map_or(Successors::SameCluster, |target| target.successors);
    match (ctx.topic_deletions.decide(&ctx.client, object, successors).await?, target) {
        (DeletionDecision::Kept(other), _) => {
            keep(object, ctx, &format!("Topic {other} names it")).await
        }
        (DeletionDecision::Unconfirmed, _) => hold(object, ctx).await,
        (_, Err(waiting)) => Ok(deleting(object, waiting.message().to_owned(), POLL_INTERVAL)),
        (DeletionDecision::Undecided(left), Ok(target)) => {
            Box::pin(announce(object, ctx, &target, left)).await
        }
        (DeletionDecision::Deleted, Ok(target)) => {
            Box::pin(delete_topic(object, ctx, &target)).await
        }
    }
}

/// Returns `None` if the cluster is gone or being deleted. The inner error is the reason to wait.
async fn target(
    object: &Topic,
    cluster: Option<ResolvedCluster>,
    ctx: &Context,
) -> Result<Option<Result<Target, Health>>, KubeError> {
    let Some(cluster) = cluster else { return Ok(None) };
    match (&cluster.remote, cluster.deleting) {
        (None, true) => Ok(None),
        (Some(_), true) => Ok(host_of_tenant(object, ctx).await?.map(Ok)),
        (Some(Err(waiting)), false) => Ok(Some(Err(waiting.clone()))),
        (_, false) => {
            let prefix = cluster.prefix().to_owned();
            Ok(Some(Ok(Target {
                address: cluster.address,
                prefix,
                successors: Successors::SameCluster,
            })))
        }
    }
}

/// Returns the Cluster behind a tenant's terminating RemoteCluster. Deleting a namespace deletes the
/// tenant's credentials immediately, so the operator uses its own, and checks the prefix itself.
async fn host_of_tenant(object: &Topic, ctx: &Context) -> Result<Option<Target>, KubeError> {
    let namespace = object.namespace().unwrap_or_default();
    let found = remote::get(ctx, &namespace, &object.spec.cluster_ref.name).await?;
    let Some(found) = found else { return Ok(None) };
    let host = remote::host(&found, ctx).await?.filter(|(host, _)| !api::is_deleted(host));
    let Some((host, tenant)) = host else { return Ok(None) };
    let home = host.namespace().unwrap_or_default();
    let name = host.name_any();
    let address = ctx.kafka.prepare(&ctx.client, &home, &name).await?;
    Ok(Some(Target { address, prefix: tenant.prefix, successors: Successors::AnyCluster }))
}

/// Holds a Topic of a mass deletion until it is confirmed.
async fn hold(object: &Topic, ctx: &Context) -> Result<Outcome<TopicStatus>, KubeError> {
    if !object.annotations().contains_key(deletion::HELD) {
        api::annotate(&ctx.client, object, deletion::HELD, "true").await?;
    }
    let text = format!(
        "more than {} topics were deleted together: confirm with the annotation \
         {CONFIRM_DELETION}=true, or keep this one with deletionPolicy: retain",
        deletion::MAX_UNCONFIRMED
    );
    let health = Health::stalled(Reason::Deleting, text);
    let status = object.status.clone().unwrap_or_default();
    Ok(Outcome::Reconciled { health, status, requeue: STALLED_INTERVAL })
}

/// Reports the deletion that follows the grace period, unless the topic would be kept anyway.
async fn announce(
    object: &Topic,
    ctx: &Context,
    target: &Target,
    left: Duration,
) -> Result<Outcome<TopicStatus>, KubeError> {
    // An object that may not delete its topic is stalled, so the others need no requests.
    if object.status.as_ref().is_some_and(|status| conditions::is_stalled(&status.conditions))
        && let Ok(Some(cause)) = reason_to_keep(object, ctx, target).await
    {
        return keep(object, ctx, &cause).await;
    }
    let text = format!(
        "topic {} is about to be deleted with all its records, unless another Topic object names \
         it within {} s of the deletion of this one",
        object.kafka_name(),
        GRACE.as_secs()
    );
    // Delay slightly so that objects deleted together share one lookup.
    Ok(deleting(object, text, left + deletion::MAX_AGE))
}

/// Deletes the topic and all its records, if the object still asks for that.
async fn delete_topic(
    cached: &Topic,
    ctx: &Context,
    target: &Target,
) -> Result<Outcome<TopicStatus>, KubeError> {
    let namespace = cached.namespace().unwrap_or_default();
    let name = cached.name_any();
    if let Err(cause) = ctx.check_namespace_managed(&namespace).await? {
        return Ok(deleting(cached, cause.to_string(), POLL_INTERVAL));
    }
    // Bypass the cache, which can be minutes stale. The user may have changed the policy.
    let object = api::get::<Topic>(&ctx.client, &namespace, &name).await?;
    let is_target = |object: &Topic| object.uid() == cached.uid() && finalizer::has(object);
    let Some(object) = object.filter(is_target) else { return Ok(Outcome::Deleted) };
    let topic = object.kafka_name();
    if !validate::needs_finalizer(&object) || !topic.starts_with(&target.prefix) {
        return release(&object, ctx).await;
    }
    let result = match reason_to_keep(&object, ctx, target).await {
        Ok(Some(cause)) => return keep(&object, ctx, &cause).await,
        Ok(None) => ctx.kafka.delete_topic(&target.address, topic).await,
        Err(failure) => Err(failure),
    };
    if let Err(failure) = result {
        let text = format!("the topic could not be deleted: {failure}");
        return Ok(deleting(&object, text, POLL_INTERVAL));
    }
    tracing::info!(topic, object = name, "deleted a topic, as its spec asks");
    release(&object, ctx).await
}

/// Returns why the object may not delete its topic, if it may not.
async fn reason_to_keep(
    object: &Topic,
    ctx: &Context,
    target: &Target,
) -> Result<Option<String>, KafkaError> {
    if let Some(owner) = Box::pin(internal::owner(object, (ctx, target.prefix.as_str()))).await? {
        return Ok(Some(format!("it holds the state of {owner}")));
    }
    let recorded_id = object.status.as_ref().and_then(|status| status.topic_id.as_deref());
    let live = ctx.kafka.topic(&target.address, object.kafka_name()).await?;
    let is_foreign = live.is_some_and(|live| !plan::is_deletable(&object.spec, recorded_id, &live));
    Ok(is_foreign.then(|| "this object never adopted it".to_owned()))
}

/// Releases the object, and reports that its topic remains despite `deletionPolicy: delete`.
async fn keep(
    object: &Topic,
    ctx: &Context,
    cause: &str,
) -> Result<Outcome<TopicStatus>, KubeError> {
    let outcome = release(object, ctx).await?;
    let text = format!("topic {} is kept, because {cause}", object.kafka_name());
    Box::pin(publish(object, ctx, &Health::reconciling(Reason::Deleting, text))).await;
    Ok(outcome)
}

async fn release(object: &Topic, ctx: &Context) -> Result<Outcome<TopicStatus>, KubeError> {
    finalizer::set(&ctx.client, object, false).await?;
    Ok(Outcome::Deleted)
}

fn deleting(object: &Topic, text: String, requeue: Duration) -> Outcome<TopicStatus> {
    let status = object.status.clone().unwrap_or_default();
    Outcome::Reconciled { health: Health::reconciling(Reason::Deleting, text), status, requeue }
}
