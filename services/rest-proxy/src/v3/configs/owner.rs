//! Config resources and their rendering.

use client::{ConfigResourceType, DescribeConfigsOptions, config_source_name};
use protocol::Str;
use protocol::messages::describe_configs_response::DescribeConfigsResourceResult as Config;
use serde_json::{Value, json};

use crate::error::Refusal;
use crate::http::segment;
use crate::v3::clusters::named_broker;
use crate::v3::resource::Cluster;

pub(super) enum Owner {
    Topic(String),
    Broker(i32),
    /// The defaults of all brokers.
    Cluster,
}

impl Owner {
    /// Resolves the resource from the request path.
    pub(super) async fn named(cluster: &Cluster) -> Result<Owner, Refusal> {
        Ok(match (cluster.find("topic"), cluster.find("broker")) {
            (Some(topic), _) => Owner::Topic(topic.to_owned()),
            (_, Some(_)) => Owner::Broker(named_broker(cluster).await?.id),
            _ => Owner::Cluster,
        })
    }

    pub(super) fn kind(&self) -> &'static str {
        match self {
            Owner::Topic(_) => "KafkaTopicConfig",
            Owner::Broker(_) => "KafkaBrokerConfig",
            Owner::Cluster => "KafkaClusterConfig",
        }
    }

    /// Returns the Kafka resource type, the resource name and the broker to query.
    pub(super) fn in_kafka(&self) -> (ConfigResourceType, String, Option<i32>) {
        match self {
            Owner::Topic(name) => (ConfigResourceType::Topic, name.clone(), None),
            Owner::Broker(id) => (ConfigResourceType::Broker, id.to_string(), Some(*id)),
            Owner::Cluster => (ConfigResourceType::Broker, String::new(), None),
        }
    }

    /// Returns the configs sorted by name.
    pub(super) async fn configs(&self, cluster: &Cluster) -> Result<Vec<Value>, Refusal> {
        let (resource_type, name, broker) = self.in_kafka();
        let options = DescribeConfigsOptions::default().broker(broker).include_synonyms();
        let mut configs = Vec::new();
        for (_, result) in
            cluster.admin().describe_configs(resource_type, &[name], &options).await?
        {
            configs.extend(result?);
        }
        configs.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(configs.iter().map(|config| self.shown(cluster, config)).collect())
    }

    fn shown(&self, cluster: &Cluster, config: &Config) -> Value {
        let source = config_source_name(config.config_source);
        let value = |value: &Option<Str>| json!(value.as_deref().filter(|_| !config.is_sensitive));
        let synonyms = config.synonyms.iter().map(|it| {
            json!({
                "name": it.name.as_str(),
                "value": value(&it.value),
                "source": config_source_name(it.source),
            })
        });
        let mut members = json!({
            "name": config.name.as_str(),
            "value": value(&config.value),
            "is_default": source == "DEFAULT_CONFIG",
            "is_read_only": config.read_only,
            "is_sensitive": config.is_sensitive,
            "source": source,
            "synonyms": synonyms.collect::<Value>(),
        });
        let (path, name, (key, owner)) = match self {
            Owner::Topic(topic) => {
                let name = segment(topic);
                (
                    format!("/topics/{name}/configs"),
                    format!("/topic={name}/config"),
                    ("topic_name", json!(topic)),
                )
            }
            Owner::Broker(id) => (
                format!("/brokers/{id}/configs"),
                format!("/broker={id}/config"),
                ("broker_id", json!(id)),
            ),
            Owner::Cluster => (
                "/broker-configs".to_owned(),
                "/broker-config".to_owned(),
                ("config_type", json!("BROKER")),
            ),
        };
        members[key] = owner;
        let config = segment(&config.name);
        cluster.resource(
            self.kind(),
            &format!("{path}/{config}"),
            &format!("{name}={config}"),
            members,
        )
    }
}
