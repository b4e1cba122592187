//! Brokers, topics and partitions.

use client::{PartitionInfo, TopicDescription, TopicPartition};
use serde_json::{Map, Value, json};

use crate::error::{Code, RestError};
use crate::http::{HandlerResult, RequestContext, ok};
use crate::produce;

pub(super) async fn brokers(cx: RequestContext) -> HandlerResult {
    let brokers = cx.admin().describe_cluster().await?.brokers;
    ok(json!({ "brokers": brokers.iter().map(|broker| broker.id).collect::<Vec<_>>() }))
}

pub(super) async fn topics(cx: RequestContext) -> HandlerResult {
    let topics = cx.admin().list_topics().await?.into_iter();
    ok(topics.filter(|topic| !topic.is_internal).map(|topic| topic.name).collect())
}

pub(super) async fn topic(cx: RequestContext) -> HandlerResult {
    let TopicDescription { name, partitions, .. } = describe(&cx).await?;
    let mut configs = Map::new();
    for (_, entries) in cx.admin().describe_topic_configs(std::slice::from_ref(&name)).await? {
        configs.extend(entries?.into_iter().map(|entry| (entry.name, entry.value.into())));
    }
    let partitions: Value = partitions.iter().map(to_json).collect();
    ok(json!({ "name": name, "configs": configs, "partitions": partitions }))
}

pub(super) async fn partitions(cx: RequestContext) -> HandlerResult {
    ok(describe(&cx).await?.partitions.iter().map(to_json).collect())
}

pub(super) async fn partition(cx: RequestContext) -> HandlerResult {
    ok(to_json(&partition_from_path(&cx).await?))
}

pub(super) async fn offsets(cx: RequestContext) -> HandlerResult {
    let id = TopicPartition::new(cx.name("topic").to_owned(), partition_from_path(&cx).await?.id);
    let [first, end] = super::offset_range(&cx, &id).await?;
    ok(json!({ "beginning_offset": first, "end_offset": end }))
}

async fn describe(cx: &RequestContext) -> Result<TopicDescription, RestError> {
    let described = produce::describe(&cx.session, cx.name("topic")).await;
    described.map_err(|error| error.map_code(Code::NoResource, Code::NoTopic))
}

async fn partition_from_path(cx: &RequestContext) -> Result<PartitionInfo, RestError> {
    let number = cx.number("partition")?;
    let found = describe(cx).await?.partitions.into_iter().find(|it| Some(it.id) == number);
    found.ok_or_else(|| Code::NoPartition.with("the topic has no such partition"))
}

fn to_json(partition: &PartitionInfo) -> Value {
    let PartitionInfo { id, leader, replicas, isr, .. } = partition;
    let replica = |broker| json!({ "broker": broker, "leader": broker == leader, "in_sync": isr.contains(broker) });
    json!({ "partition": id, "leader": leader, "replicas": replicas.iter().map(replica).collect::<Value>() })
}
