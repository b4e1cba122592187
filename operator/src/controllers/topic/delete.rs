//! Handles the deletion of a Topic object.

use std::time::Duration;

use crds::topic::CONFIRM_DELETION;
use crds::{Reason, Topic, TopicStatus};
use kube::ResourceExt as _;

use super::{POLL, STALLED, dereference, internal, plan, validate};
use crate::clients::kafka::KafkaFailure;
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::kubernetes::finalizer;
use crate::reconciler::Outcome;
use crate::reconciler::context::Context;
use crate::reconciler::references::ClusterFound;
use crate::reconciler::topics::deletion::{self, Fate};
use crate::reconciler::topics::grace::GRACE;

/// Deletes the topic if the spec requests it, the cluster exists and no other object refers to it.
pub(super) async fn delete(
    object: &Topic,
    ctx: &Context,
) -> Result<Outcome<TopicStatus>, ApiFailure> {
    if !finalizer::has(object) {
        return Ok(Outcome::Gone);
    }
    let found = dereference::dereference(object, ctx).await?;
    let cluster = found.cluster.as_ref().filter(|cluster| !cluster.deleting);
    if let (Some(cluster), true) = (cluster, validate::needs_finalizer(object)) {
        let (topic, name) = (object.kafka_name(), object.name_any());
        match ctx.others.fate(&ctx.client, object).await? {
            Fate::Undecided(left) => {
                let text = format!(
                    "topic {topic} is about to be deleted with all its records, unless another Topic object names it within {} s of \
                     the deletion of this one",
                    GRACE.as_secs()
                );
                // Delay slightly so that objects deleted together share one lookup.
                return Ok(deleting(object, text, left + deletion::FRESH));
            }
            Fate::Kept(other) => {
                tracing::info!(
                    topic,
                    object = name,
                    other,
                    "kept a topic: another object names it"
                );
            }
            Fate::Unconfirmed => {
                if !object.annotations().contains_key(deletion::HELD) {
                    api::annotate(&ctx.client, object, deletion::HELD, "true").await?;
                }
                let text = format!(
                    "more than {} topics were deleted together: confirm with the annotation \
                     {CONFIRM_DELETION}=true, or keep this one with deletionPolicy: retain",
                    deletion::MAX_UNCONFIRMED
                );
                let verdict = Verdict::stalled(Reason::Deleting, text);
                let status = object.status.clone().unwrap_or_default();
                return Ok(Outcome::Found { verdict, status, again: Some(STALLED) });
            }
            Fate::Deleted => return delete_topic(object, ctx, cluster).await,
        }
    }
    finalizer::set(&ctx.client, object, false).await?;
    Ok(Outcome::Gone)
}

/// Deletes the topic and all its records, if the object still asks for that.
async fn delete_topic(
    seen: &Topic,
    ctx: &Context,
    cluster: &ClusterFound,
) -> Result<Outcome<TopicStatus>, ApiFailure> {
    let (namespace, name) = (seen.namespace().unwrap_or_default(), seen.name_any());
    if let Err(why) = ctx.may_act(&namespace).await? {
        return Ok(deleting(seen, why, POLL));
    }
    if let Some(Err(why)) = &cluster.remote {
        return Ok(deleting(seen, why.message().to_owned(), POLL));
    }
    // Bypass the cache, which can be minutes stale. The user may have changed the policy.
    let object = api::get::<Topic>(&ctx.client, &namespace, &name).await?;
    let is_meant = |object: &Topic| object.uid() == seen.uid() && finalizer::has(object);
    let Some(object) = object.filter(is_meant) else { return Ok(Outcome::Gone) };
    if let Some(owner) = internal::owner(&object, (ctx, cluster)).await? {
        tracing::info!(topic = object.kafka_name(), owner, "kept an internal topic");
    } else if validate::needs_finalizer(&object)
        && object.kafka_name().starts_with(cluster.prefix())
        && let Err(failure) = delete_if_taken(&object, ctx, &cluster.address).await
    {
        let text = format!("the topic could not be deleted: {failure}");
        return Ok(deleting(&object, text, POLL));
    }
    finalizer::set(&ctx.client, &object, false).await?;
    Ok(Outcome::Gone)
}

/// Deletes the topic, unless the object was rejected and never modified it.
async fn delete_if_taken(object: &Topic, ctx: &Context, address: &str) -> Result<(), KafkaFailure> {
    let (topic, name) = (object.kafka_name(), object.name_any());
    let known = object.status.as_ref().and_then(|status| status.topic_id.as_deref());
    let live = ctx.kafka.topic(address, topic).await?;
    if live.is_some_and(|live| !plan::goes_with(&object.spec, known, &live)) {
        tracing::info!(topic, object = name, "kept a topic: the object never took it over");
        return Ok(());
    }
    ctx.kafka.delete_topic(address, topic).await?;
    tracing::info!(topic, object = name, "deleted a topic, as its spec asks");
    Ok(())
}

fn deleting(object: &Topic, text: String, again: Duration) -> Outcome<TopicStatus> {
    let status = object.status.clone().unwrap_or_default();
    Outcome::Found { verdict: Verdict::working(Reason::Deleting, text), status, again: Some(again) }
}
