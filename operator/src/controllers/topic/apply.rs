//! Step 4: applies the change to Kafka.

use client::NewTopic;
use crds::Topic;
use crds::cluster::resource::Cluster;
use kube::ResourceExt as _;

use super::plan::Change;
use crate::clients::access;
use crate::clients::kafka::{KafkaError, with_timeout};
use crate::clients::safety::{Command, CommandResult, MovesResponse, SafetyError, start_throttled};
use crate::cluster_info::bandwidth;
use crate::kubernetes::api;
use crate::reconciler::Context;

pub(crate) async fn apply(
    ctx: &Context,
    address: &str,
    name: &str,
    change: Change,
) -> Result<(), KafkaError> {
    match change {
        Change::Create { partitions, replicas, configs } => {
            let replication_factor = replicas.map_or(-1, |r| i16::try_from(r).unwrap_or(i16::MAX));
            let topic = NewTopic { name: name.to_owned(), partitions, replication_factor, configs };
            let admin = ctx.kafka.admin(address);
            ctx.topic_creations
                .create(address, topic, |all| with_timeout(admin.create_topics(all)))
                .await
        }
        Change::Grow { to, .. } => ctx.kafka.grow_topic(address, name, to).await,
        Change::Configure(changes) => ctx.kafka.alter_topic(address, name, changes).await,
    }
}

/// Starts the next reassignments towards the replication factor and reports progress. Resumes after
/// an interruption, because ongoing reassignments are in the cluster metadata.
pub(crate) async fn resize(
    object: &Topic,
    ctx: &Context,
    replicas: i32,
) -> Result<MovesResponse, SafetyError> {
    let namespace = object.namespace().unwrap_or_default();
    let cluster = &object.spec.cluster_ref.name;
    let parts = access::read_cluster(&ctx.client, &namespace, cluster)
        .await
        .map_err(|failure| SafetyError::Unknown(failure.describe()))?;
    let brokers = parts.brokers((&ctx.http, &ctx.kafka), (cluster, &namespace));
    let command = Command::Resize { topic: object.kafka_name().to_owned(), replicas };
    // The Cluster reports an invalid limit. Nothing is reassigned until it is fixed.
    let limit = api::get::<Cluster>(&ctx.client, &namespace, cluster)
        .await
        .map_err(|failure| SafetyError::Unknown(failure.describe()))?
        .map_or(Ok(None), |cluster| bandwidth::of_cluster(&cluster))
        .map_err(|problem| SafetyError::Unknown(format!("the Cluster's bandwidth {problem}")))?;
    match start_throttled(&brokers, limit, &command).await? {
        CommandResult::Moves(moves) => Ok(moves),
        CommandResult::Done => Err(SafetyError::mismatched()),
    }
}
