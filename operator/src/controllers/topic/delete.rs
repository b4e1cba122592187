//! Handles the deletion of a Topic object.

use std::time::Duration;

use crds::topic::CONFIRM_DELETION;
use crds::{Reason, Topic, TopicStatus};
use kube::ResourceExt as _;

use super::{POLL_INTERVAL, STALLED_INTERVAL, dereference, internal, plan, validate};
use crate::clients::kafka::KafkaError;
use crate::kubernetes::{Health, KubeError, api, finalizer};
use crate::reconciler::references::ResolvedCluster;
use crate::reconciler::topics::deletion::{self, DeletionDecision};
use crate::reconciler::topics::grace::GRACE;
use crate::reconciler::{Context, Outcome};

/// Deletes the topic if the spec requests it, the cluster exists and no other object refers to it.
pub(super) async fn delete(
    object: &Topic,
    ctx: &Context,
) -> Result<Outcome<TopicStatus>, KubeError> {
    if !finalizer::has(object) {
        return Ok(Outcome::Deleted);
    }
    let found = dereference::dereference(object, ctx).await?;
    let cluster = found.cluster.as_ref().filter(|cluster| !cluster.deleting);
    if let (Some(cluster), true) = (cluster, validate::needs_finalizer(object)) {
        let (topic, name) = (object.kafka_name(), object.name_any());
        match ctx.topic_deletions.decide(&ctx.client, object).await? {
            DeletionDecision::Undecided(left) => {
                let text = format!(
                    "topic {topic} is about to be deleted with all its records, unless another Topic object names it within {} s of \
                     the deletion of this one",
                    GRACE.as_secs()
                );
                // Delay slightly so that objects deleted together share one lookup.
                return Ok(deleting(object, text, left + deletion::MAX_AGE));
            }
            DeletionDecision::Kept(other) => {
                tracing::info!(
                    topic,
                    object = name,
                    other,
                    "kept a topic: another object names it"
                );
            }
            DeletionDecision::Unconfirmed => {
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
                return Ok(Outcome::Reconciled { health, status, requeue: STALLED_INTERVAL });
            }
            DeletionDecision::Deleted => return delete_topic(object, ctx, cluster).await,
        }
    }
    finalizer::set(&ctx.client, object, false).await?;
    Ok(Outcome::Deleted)
}

/// Deletes the topic and all its records, if the object still asks for that.
async fn delete_topic(
    cached: &Topic,
    ctx: &Context,
    cluster: &ResolvedCluster,
) -> Result<Outcome<TopicStatus>, KubeError> {
    let (namespace, name) = (cached.namespace().unwrap_or_default(), cached.name_any());
    if let Err(cause) = ctx.check_namespace_managed(&namespace).await? {
        return Ok(deleting(cached, cause.to_string(), POLL_INTERVAL));
    }
    if let Some(Err(cause)) = &cluster.remote {
        return Ok(deleting(cached, cause.message().to_owned(), POLL_INTERVAL));
    }
    // Bypass the cache, which can be minutes stale. The user may have changed the policy.
    let object = api::get::<Topic>(&ctx.client, &namespace, &name).await?;
    let is_target = |object: &Topic| object.uid() == cached.uid() && finalizer::has(object);
    let Some(object) = object.filter(is_target) else { return Ok(Outcome::Deleted) };
    if let Some(owner) = internal::owner(&object, (ctx, cluster)).await? {
        tracing::info!(topic = object.kafka_name(), owner, "kept an internal topic");
    } else if validate::needs_finalizer(&object)
        && object.kafka_name().starts_with(cluster.prefix())
        && let Err(failure) = delete_if_adopted(&object, ctx, &cluster.address).await
    {
        let text = format!("the topic could not be deleted: {failure}");
        return Ok(deleting(&object, text, POLL_INTERVAL));
    }
    finalizer::set(&ctx.client, &object, false).await?;
    Ok(Outcome::Deleted)
}

/// Deletes the topic, unless the object was rejected and never modified it.
async fn delete_if_adopted(object: &Topic, ctx: &Context, address: &str) -> Result<(), KafkaError> {
    let (topic, name) = (object.kafka_name(), object.name_any());
    let recorded_id = object.status.as_ref().and_then(|status| status.topic_id.as_deref());
    let live = ctx.kafka.topic(address, topic).await?;
    if live.is_some_and(|live| !plan::is_deletable(&object.spec, recorded_id, &live)) {
        tracing::info!(topic, object = name, "kept a topic: the object never took it over");
        return Ok(());
    }
    ctx.kafka.delete_topic(address, topic).await?;
    tracing::info!(topic, object = name, "deleted a topic, as its spec asks");
    Ok(())
}

fn deleting(object: &Topic, text: String, requeue: Duration) -> Outcome<TopicStatus> {
    let status = object.status.clone().unwrap_or_default();
    Outcome::Reconciled { health: Health::reconciling(Reason::Deleting, text), status, requeue }
}
