//! Partitions, their replicas, offsets and reassignments.

use client::{PartitionInfo, TopicPartition};
use serde_json::{Value, json};

use super::clusters::named_broker;
use super::resource::Cluster;
use super::topics;
use crate::error::Refusal;
use crate::http::{Answer, ok, segment};
use crate::v2::offset_range;

pub(super) fn path(topic: &str, partition: i32) -> String {
    format!("/topics/{}/partitions/{partition}", segment(topic))
}

/// Builds a partition or one of its subresources. `below` is the URL and name suffix.
fn resource(
    cluster: &Cluster,
    kind: &str,
    (topic, id): (&str, i32),
    below: [&str; 2],
    mut members: Value,
) -> Value {
    (members["topic_name"], members["partition_id"]) = (topic.into(), id.into());
    let name = format!("/topic={}/partition={id}{}", segment(topic), below[1]);
    cluster.resource(kind, &format!("{}{}", path(topic, id), below[0]), &name, members)
}

async fn named(cluster: &Cluster) -> Result<PartitionInfo, Refusal> {
    let mut all = topics::named(cluster).await?.partitions.into_iter();
    all.find(|it| cluster.selects(cluster.name("topic"), it.id))
        .ok_or_else(|| cluster.missing("partition"))
}

pub(super) async fn list(cluster: Cluster) -> Answer {
    let topic = topics::named(&cluster).await?;
    let found = topic.partitions.iter().filter(|it| cluster.selects(&topic.name, it.id)).map(|it| {
        let path = path(&topic.name, it.id);
        let members = json!({
            "leader": (it.leader >= 0).then(|| cluster.related(&format!("{path}/replicas/{}", it.leader))),
            "replicas": cluster.related(&format!("{path}/replicas")),
            "reassignment": cluster.related(&format!("{path}/reassignment")),
        });
        resource(&cluster, "KafkaPartition", (&topic.name, it.id), ["", ""], members)
    });
    cluster.one_or_list("partition", "KafkaPartition", found)
}

pub(super) async fn offsets(cluster: Cluster) -> Answer {
    let (topic, id) = (cluster.name("topic"), named(&cluster).await?.id);
    let [first, end] = offset_range(&cluster, &TopicPartition::new(topic.to_owned(), id)).await?;
    let members = json!({ "earliest_offset": first, "latest_offset": end });
    let below = ["/offset", "/offset_type=earliest_and_latest"];
    ok(resource(&cluster, "KafkaPartitionWithOffsets", (topic, id), below, members))
}

pub(super) async fn replicas(cluster: Cluster) -> Answer {
    let (partition, wanted) = (named(&cluster).await?, cluster.number("broker")?);
    let found = partition.replicas.iter().filter(|broker| wanted.is_none_or(|it| it == **broker));
    let found = found.map(|broker| replica(&cluster, cluster.name("topic"), &partition, *broker));
    cluster.one_or_list("broker", "KafkaReplica", found)
}

pub(super) async fn replicas_of_broker(cluster: Cluster) -> Answer {
    let (broker, topics) = (named_broker(&cluster).await?.id, topics::all(&cluster, true).await?);
    let all = topics.iter().flat_map(|topic| topic.partitions.iter().map(|it| (&topic.name, it)));
    let hosted = all.filter(|(_, partition)| partition.replicas.contains(&broker));
    cluster.list(
        "KafkaReplica",
        hosted.map(|(topic, partition)| replica(&cluster, topic, partition, broker)),
    )
}

fn replica(cluster: &Cluster, topic: &str, of: &PartitionInfo, broker: i32) -> Value {
    let members = json!({
        "broker_id": broker,
        "is_leader": of.leader == broker,
        "is_in_sync": of.isr.contains(&broker),
        "broker": cluster.related(&format!("/brokers/{broker}")),
    });
    let below = [format!("/replicas/{broker}"), format!("/replica={broker}")];
    resource(cluster, "KafkaReplica", (topic, of.id), [&below[0], &below[1]], members)
}

pub(super) async fn reassignments(cluster: Cluster) -> Answer {
    let listed = cluster.admin().list_partition_reassignments(None).await?;
    let selected = listed.iter().filter(|(id, _)| cluster.selects(&id.topic, id.partition));
    let found = selected.map(|(id, reassignment)| {
        let members = json!({
            "adding_replicas": reassignment.adding_replicas,
            "removing_replicas": reassignment.removing_replicas,
            "replicas": cluster.related(&format!("{}/replicas", path(&id.topic, id.partition))),
        });
        let id = (id.topic.as_str(), id.partition);
        resource(&cluster, "KafkaReassignment", id, ["/reassignment"; 2], members)
    });
    cluster.one_or_list("partition", "KafkaReassignment", found)
}
