//! Lists, describes, grows and deletes topics.

use std::collections::HashMap;

use client::{TopicDescription, TopicQuery};
use serde::Deserialize;
use serde_json::{Value, json};

use super::resource::{Cluster, constant_of};
use crate::error::Refusal;
use crate::http::{Answer, Lenient, Small, no_content, ok, segment};
use crate::produce;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Growth {
    partitions_count: Lenient<i32>,
}

pub(super) async fn named(cluster: &Cluster) -> Result<TopicDescription, Refusal> {
    produce::describe(&cluster.session, cluster.name("topic")).await
}

/// Lists the topics visible to the caller. Internal topics are included only on request.
pub(super) async fn all(
    cluster: &Cluster,
    with_internal: bool,
) -> Result<Vec<TopicDescription>, Refusal> {
    let listed = cluster.admin().list_topics().await?.into_iter();
    let names: Vec<_> =
        listed.filter(|it| with_internal || !it.is_internal).map(|it| it.name).collect();
    let mut topics = cluster.admin().describe_topics(&names).await?;
    topics.retain(|topic| topic.error.is_none());
    Ok(topics)
}

pub(super) async fn list(cluster: Cluster) -> Answer {
    let topics = all(&cluster, false).await?;
    cluster.list(
        "KafkaTopic",
        with_operations(&cluster, "includeAuthorizedOperations", &topics).await?,
    )
}

pub(super) async fn one(cluster: Cluster) -> Answer {
    let topic = [named(&cluster).await?];
    let found = with_operations(&cluster, "include_authorized_operations", &topic).await?;
    cluster.one_or_list("topic", "KafkaTopic", found)
}

/// Returns the topics, with their authorized operations if the query sets this flag.
async fn with_operations(
    cluster: &Cluster,
    flag: &str,
    topics: &[TopicDescription],
) -> Result<Vec<Value>, Refusal> {
    let mut granted = HashMap::new();
    if cluster.parsed(flag)? == Some(true) {
        let query = TopicQuery::by_names(topics.iter().map(|topic| &topic.name));
        granted = cluster.admin().authorized_topic_operations(query).await?;
    }
    let one = |topic: &TopicDescription| {
        let mut shown = described(cluster, topic);
        let allowed = granted.get(&topic.name).into_iter().flatten();
        shown["authorized_operations"] = allowed.map(constant_of).collect();
        shown
    };
    Ok(topics.iter().map(one).collect())
}

pub(super) async fn grow(cluster: Cluster, Small(given): Small<Growth>) -> Answer {
    let (topic, count) = (named(&cluster).await?, given.partitions_count.0);
    for (_, outcome) in cluster.admin().create_partitions(&[(topic.name.clone(), count)]).await? {
        outcome?;
    }
    cluster.session.client.refresh_topics(&[(&topic.name).into()]).await;
    let mut shown = described(&cluster, &topic);
    shown["partitions_count"] = count.into();
    ok(shown)
}

pub(super) async fn delete(cluster: Cluster) -> Answer {
    let name = cluster.name("topic").to_owned();
    for (_, outcome) in cluster.admin().delete_topics(std::slice::from_ref(&name)).await? {
        outcome?;
    }
    cluster.session.client.refresh_topics(&[name.into()]).await;
    no_content()
}

fn described(cluster: &Cluster, topic: &TopicDescription) -> Value {
    let replicas = topic.partitions.first().map_or(0, |partition| partition.replicas.len());
    let mut shown = shown(cluster, &topic.name, topic.partitions.len() as i64, replicas as i64);
    shown["is_internal"] = topic.is_internal.into();
    shown
}

pub(super) fn shown(cluster: &Cluster, name: &str, partitions: i64, replicas: i64) -> Value {
    let path = format!("/topics/{}", segment(name));
    let members = json!({
        "topic_name": name,
        "is_internal": false,
        "replication_factor": replicas,
        "partitions_count": partitions,
        "partitions": cluster.related(&format!("{path}/partitions")),
        "configs": cluster.related(&format!("{path}/configs")),
        "partition_reassignments": cluster.related(&format!("{path}/partitions/-/reassignment")),
        "authorized_operations": [],
    });
    cluster.resource("KafkaTopic", &path, &format!("/topic={}", segment(name)), members)
}
