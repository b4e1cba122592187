//! Protects the internal topics of workloads from Topic objects.

use std::sync::Arc;

use crds::{DeletionPolicy, Reason, Topic};
use kube::ResourceExt as _;

use super::plan::{Change, Plan};
use crate::clients::kafka::LiveTopic;
use crate::kubernetes::{Health, KubeError};
use crate::reconciler::Context;
use crate::reconciler::internal_topics::InternalTopics;
use crate::reconciler::references::ResolvedCluster;

/// Returns the workload that keeps its state in the object's topic, if any.
pub(super) async fn owner(
    object: &Topic,
    (ctx, prefix): (&Context, &str),
) -> Result<Option<String>, KubeError> {
    let namespace = object.namespace().unwrap_or_default();
    let cluster = &object.spec.cluster_ref.name;
    let read = async { InternalTopics::read(ctx, &namespace, cluster).await.map(Arc::new) };
    let internal_topics =
        ctx.internal_topic_reads.get(ctx, &namespace, cluster, Box::pin(read)).await?;
    // A tenant's Connect adds the prefix to the names of its topics.
    let name = object.kafka_name();
    let owner =
        internal_topics.owner(name).or_else(|| internal_topics.owner(name.strip_prefix(prefix)?));
    Ok(owner.map(str::to_owned))
}

/// Returns a health status if the object could damage an internal topic.
pub(super) async fn conflict(
    object: &Topic,
    (ctx, cluster): (&Context, &ResolvedCluster),
    plan: &Plan,
    live: Option<&LiveTopic>,
) -> Option<Health> {
    let is_harmless = match plan {
        Plan::Nothing => true,
        Plan::Resize(replicas) => live.is_some_and(|live| *replicas >= live.replicas),
        Plan::Change(Change::Create { configs, .. }) => {
            configs.get("cleanup.policy").is_some_and(|policy| policy == "compact")
                && !object.kafka_name().ends_with("-repartition")
        }
        Plan::Change(_) | Plan::Rejected(_) => false,
    };
    if is_harmless && object.spec.deletion_policy != DeletionPolicy::Delete {
        return None;
    }
    let owner = match owner(object, (ctx, cluster.prefix())).await {
        Ok(owner) => owner?,
        Err(failure) => return Some(failure.health()),
    };
    let text = format!(
        "topic {} holds the state of {owner}: a Topic may only add replicas to it, with its current \
         partitions and config and with deletionPolicy: retain",
        object.kafka_name()
    );
    Some(Health::stalled(Reason::Conflict, text))
}
