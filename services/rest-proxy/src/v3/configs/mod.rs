//! Reads and changes the configs of a topic, of a broker, or of all brokers.

mod of_topics;
mod owner;

use client::{AlterOptions, ConfigOp};
use serde::Deserialize;

pub(super) use self::of_topics::alter_topics;
use self::owner::Owner;
use super::resource::Cluster;
use super::topics;
use crate::error::{Code, Refusal};
use crate::http::{Answer, Lenient, Small, no_content};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Update {
    value: Option<Lenient<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Batch {
    data: Vec<Change>,
    validate_only: Option<Lenient<bool>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Change {
    name: String,
    value: Option<Lenient<String>>,
    operation: Option<String>,
}

impl Change {
    fn into_op(self) -> Result<(String, ConfigOp), Refusal> {
        let operation = self.operation.map(|name| name.trim().to_ascii_uppercase());
        match (operation.as_deref(), self.value) {
            (None | Some("SET"), Some(value)) => Ok((self.name, ConfigOp::Set(value.0))),
            (Some("DELETE"), _) => Ok((self.name, ConfigOp::Delete)),
            _ => Err(Code::BadRequest
                .with(format!("{} needs a value, or the operation DELETE", self.name))),
        }
    }
}

pub(super) async fn list(cluster: Cluster) -> Answer {
    let owner = Owner::named(&cluster).await?;
    cluster.list(owner.kind(), owner.configs(&cluster).await?)
}

pub(super) async fn one(cluster: Cluster) -> Answer {
    let owner = Owner::named(&cluster).await?;
    let found = owner
        .configs(&cluster)
        .await?
        .into_iter()
        .filter(|it| it["name"] == cluster.name("config"));
    cluster.one_or_list("config", owner.kind(), found)
}

pub(super) async fn of_all_brokers(cluster: Cluster) -> Answer {
    let mut all = Vec::new();
    for broker in cluster.admin().describe_cluster().await?.brokers {
        all.extend(Owner::Broker(broker.id).configs(&cluster).await?);
    }
    cluster.list("KafkaBrokerConfig", all)
}

/// Omits topics that the caller cannot describe or that were just deleted.
pub(super) async fn of_all_topics(cluster: Cluster) -> Answer {
    let mut all = Vec::new();
    for topic in topics::all(&cluster, false).await? {
        match Owner::Topic(topic.name).configs(&cluster).await {
            Err(why) if why.is(Code::Unauthorized) || why.is(Code::NoResource) => {}
            configs => all.extend(configs?),
        }
    }
    cluster.list("KafkaTopicConfig", all)
}

pub(super) async fn set(cluster: Cluster, Small(given): Small<Update>) -> Answer {
    let change =
        Change { name: cluster.name("config").to_owned(), value: given.value, operation: None };
    alter_all(cluster, Small(Batch { data: vec![change], validate_only: None })).await
}

pub(super) async fn reset(cluster: Cluster) -> Answer {
    let change = Change {
        name: cluster.name("config").to_owned(),
        value: None,
        operation: Some("DELETE".to_owned()),
    };
    alter_all(cluster, Small(Batch { data: vec![change], validate_only: None })).await
}

/// Applies all changes atomically.
pub(super) async fn alter_all(cluster: Cluster, Small(given): Small<Batch>) -> Answer {
    let (resource_type, name, broker) = Owner::named(&cluster).await?.in_kafka();
    let ops = given.data.into_iter().map(Change::into_op).collect::<Result<_, _>>()?;
    let validate_only = given.validate_only.is_some_and(|flag| flag.0);
    let options = AlterOptions::default().broker(broker).validate_only(validate_only);
    for (_, result) in
        cluster.admin().alter_configs(resource_type, vec![(name, ops)], options).await?
    {
        result?;
    }
    no_content()
}
