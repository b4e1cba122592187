//! The cluster and its brokers.

use client::Node;
use serde_json::{Value, json};

use super::resource::Cluster;
use crate::error::Refusal;
use crate::http::{Answer, ok};

pub(super) async fn list(cluster: Cluster) -> Answer {
    cluster.list("KafkaCluster", [shown(&cluster).await?])
}

pub(super) async fn one(cluster: Cluster) -> Answer {
    ok(shown(&cluster).await?)
}

async fn shown(cluster: &Cluster) -> Result<Value, Refusal> {
    let controller = cluster.admin().describe_cluster().await?.controller_id;
    let members = json!({
        "controller": (controller >= 0).then(|| cluster.related(&format!("/brokers/{controller}"))),
        "acls": cluster.related("/acls"),
        "brokers": cluster.related("/brokers"),
        "broker_configs": cluster.related("/broker-configs"),
        "consumer_groups": cluster.related("/consumer-groups"),
        "topics": cluster.related("/topics"),
        "partition_reassignments": cluster.related("/topics/-/partitions/-/reassignment"),
    });
    Ok(cluster.resource("KafkaCluster", "", "", members))
}

pub(super) async fn brokers(cluster: Cluster) -> Answer {
    let brokers = cluster.admin().describe_cluster().await?.brokers;
    cluster.list("KafkaBroker", brokers.iter().map(|node| shown_broker(&cluster, node)))
}

pub(super) async fn broker(cluster: Cluster) -> Answer {
    ok(shown_broker(&cluster, &named_broker(&cluster).await?))
}

pub(super) async fn named_broker(cluster: &Cluster) -> Result<Node, Refusal> {
    let (id, brokers) =
        (cluster.number("broker")?, cluster.admin().describe_cluster().await?.brokers);
    brokers.into_iter().find(|node| Some(node.id) == id).ok_or_else(|| cluster.missing("broker"))
}

fn shown_broker(cluster: &Cluster, Node { id, host, port, rack }: &Node) -> Value {
    let path = format!("/brokers/{id}");
    let members = json!({
        "broker_id": id,
        "host": host,
        "port": port,
        "rack": rack,
        "configs": cluster.related(&format!("{path}/configs")),
        "partition_replicas": cluster.related(&format!("{path}/partition-replicas")),
    });
    cluster.resource("KafkaBroker", &path, &format!("/broker={id}"), members)
}
