//! Reads and changes the configs of a topic, of a broker, or of all brokers.

mod batch;
mod resource;

use client::{AlterOptions, ConfigOp};
use serde::Deserialize;

pub(super) use self::batch::alter_topics;
use self::resource::ConfigResource;
use super::resource::Cluster;
use super::topics;
use crate::error::{Code, RestError};
use crate::http::{HandlerResult, JsonBody, Lenient, no_content};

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
    fn into_op(self) -> Result<(String, ConfigOp), RestError> {
        let operation = self.operation.map(|name| name.trim().to_ascii_uppercase());
        match (operation.as_deref(), self.value) {
            (None | Some("SET"), Some(value)) => Ok((self.name, ConfigOp::Set(value.0))),
            (Some("DELETE"), _) => Ok((self.name, ConfigOp::Delete)),
            _ => Err(Code::BadRequest
                .with(format!("{} needs a value, or the operation DELETE", self.name))),
        }
    }
}

pub(super) async fn list(cluster: Cluster) -> HandlerResult {
    let resource = ConfigResource::from_path(&cluster).await?;
    cluster.list(resource.kind(), resource.configs(&cluster).await?)
}

pub(super) async fn get_one(cluster: Cluster) -> HandlerResult {
    let resource = ConfigResource::from_path(&cluster).await?;
    let found = resource
        .configs(&cluster)
        .await?
        .into_iter()
        .filter(|it| it["name"] == cluster.name("config"));
    cluster.one_or_list("config", resource.kind(), found)
}

pub(super) async fn list_for_all_brokers(cluster: Cluster) -> HandlerResult {
    let mut all = Vec::new();
    for broker in cluster.admin().describe_cluster().await?.brokers {
        all.extend(ConfigResource::Broker(broker.id).configs(&cluster).await?);
    }
    cluster.list("KafkaBrokerConfig", all)
}

/// Omits topics that the caller cannot describe or that were just deleted.
pub(super) async fn list_for_all_topics(cluster: Cluster) -> HandlerResult {
    let mut all = Vec::new();
    for topic in topics::all(&cluster, false).await? {
        match ConfigResource::Topic(topic.name).configs(&cluster).await {
            Err(error) if error.is(Code::Unauthorized) || error.is(Code::NoResource) => {}
            configs => all.extend(configs?),
        }
    }
    cluster.list("KafkaTopicConfig", all)
}

pub(super) async fn set(cluster: Cluster, JsonBody(body): JsonBody<Update>) -> HandlerResult {
    let change =
        Change { name: cluster.name("config").to_owned(), value: body.value, operation: None };
    alter_all(cluster, JsonBody(Batch { data: vec![change], validate_only: None })).await
}

pub(super) async fn reset(cluster: Cluster) -> HandlerResult {
    let change = Change {
        name: cluster.name("config").to_owned(),
        value: None,
        operation: Some("DELETE".to_owned()),
    };
    alter_all(cluster, JsonBody(Batch { data: vec![change], validate_only: None })).await
}

/// Applies all changes atomically.
pub(super) async fn alter_all(cluster: Cluster, JsonBody(body): JsonBody<Batch>) -> HandlerResult {
    let (resource_type, name, broker) = ConfigResource::from_path(&cluster).await?.to_kafka();
    let ops = body.data.into_iter().map(Change::into_op).collect::<Result<_, _>>()?;
    let validate_only = body.validate_only.is_some_and(|flag| flag.0);
    let options = AlterOptions::default().broker(broker).validate_only(validate_only);
    for (_, result) in
        cluster.admin().alter_configs(resource_type, vec![(name, ops)], options).await?
    {
        result?;
    }
    no_content()
}
