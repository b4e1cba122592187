//! Brokers, topics and partitions.

use client::{PartitionInfo, TopicDescription, TopicPartition};
use serde_json::{Map, Value, json};

use crate::error::{Code, Refusal};
use crate::http::{Answer, Call, ok};
use crate::produce;

pub(super) async fn brokers(call: Call) -> Answer {
    let brokers = call.admin().describe_cluster().await?.brokers;
    ok(json!({ "brokers": brokers.iter().map(|broker| broker.id).collect::<Vec<_>>() }))
}

pub(super) async fn topics(call: Call) -> Answer {
    let topics = call.admin().list_topics().await?.into_iter();
    ok(topics.filter(|topic| !topic.is_internal).map(|topic| topic.name).collect())
}

pub(super) async fn topic(call: Call) -> Answer {
    let TopicDescription { name, partitions, .. } = describe(&call).await?;
    let mut configs = Map::new();
    for (_, entries) in call.admin().describe_topic_configs(std::slice::from_ref(&name)).await? {
        configs.extend(entries?.into_iter().map(|entry| (entry.name, entry.value.into())));
    }
    let partitions: Value = partitions.iter().map(shown).collect();
    ok(json!({ "name": name, "configs": configs, "partitions": partitions }))
}

pub(super) async fn partitions(call: Call) -> Answer {
    ok(describe(&call).await?.partitions.iter().map(shown).collect())
}

pub(super) async fn partition(call: Call) -> Answer {
    ok(shown(&named_partition(&call).await?))
}

pub(super) async fn offsets(call: Call) -> Answer {
    let id = TopicPartition::new(call.name("topic").to_owned(), named_partition(&call).await?.id);
    let [first, end] = super::offset_range(&call, &id).await?;
    ok(json!({ "beginning_offset": first, "end_offset": end }))
}

async fn describe(call: &Call) -> Result<TopicDescription, Refusal> {
    let described = produce::describe(&call.session, call.name("topic")).await;
    described.map_err(|why| why.recoded(Code::NoResource, Code::NoTopic))
}

async fn named_partition(call: &Call) -> Result<PartitionInfo, Refusal> {
    let number = call.number("partition")?;
    let found = describe(call).await?.partitions.into_iter().find(|it| Some(it.id) == number);
    found.ok_or_else(|| Code::NoPartition.with("the topic has no such partition"))
}

fn shown(partition: &PartitionInfo) -> Value {
    let PartitionInfo { id, leader, replicas, isr, .. } = partition;
    let replica = |broker| json!({ "broker": broker, "leader": broker == leader, "in_sync": isr.contains(broker) });
    json!({ "partition": id, "leader": leader, "replicas": replicas.iter().map(replica).collect::<Value>() })
}
