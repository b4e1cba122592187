//! Config resources and their rendering.

use protocol::Str;
use protocol::messages::DescribeConfigsRequest;
use protocol::messages::describe_configs_request::DescribeConfigsResource;
use protocol::messages::describe_configs_response::DescribeConfigsResourceResult as Config;
use serde_json::{Value, json};

use crate::error::{Refusal, check};
use crate::http::segment;
use crate::v3::clusters::named_broker;
use crate::v3::resource::Cluster;

/// Indexed by Kafka's config source id.
const SOURCES: [&str; 7] = [
    "UNKNOWN",
    "DYNAMIC_TOPIC_CONFIG",
    "DYNAMIC_BROKER_CONFIG",
    "DYNAMIC_DEFAULT_BROKER_CONFIG",
    "STATIC_BROKER_CONFIG",
    "DEFAULT_CONFIG",
    "DYNAMIC_BROKER_LOGGER_CONFIG",
];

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
    pub(super) fn in_kafka(&self) -> (i8, Str, Option<i32>) {
        match self {
            Owner::Topic(name) => (2, name.into(), None),
            Owner::Broker(id) => (4, id.to_string().into(), Some(*id)),
            Owner::Cluster => (4, Str::EMPTY, None),
        }
    }

    /// Returns the configs sorted by name.
    pub(super) async fn configs(&self, cluster: &Cluster) -> Result<Vec<Value>, Refusal> {
        let (resource_type, resource_name, broker) = self.in_kafka();
        let resources = vec![DescribeConfigsResource {
            resource_type,
            resource_name,
            configuration_keys: None,
        }];
        let request =
            DescribeConfigsRequest { resources, include_synonyms: true, ..Default::default() };
        let mut configs = Vec::new();
        for result in cluster.admin().request(broker, &request).await?.results {
            check(result.error_code, result.error_message.as_ref())?;
            configs.extend(result.configs);
        }
        configs.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(configs.iter().map(|config| self.shown(cluster, config)).collect())
    }

    fn shown(&self, cluster: &Cluster, config: &Config) -> Value {
        let source = |code: i8| {
            usize::try_from(code).ok().and_then(|at| SOURCES.get(at)).unwrap_or(&SOURCES[0])
        };
        let value = |value: &Option<Str>| json!(value.as_deref().filter(|_| !config.is_sensitive));
        let synonyms = config.synonyms.iter().map(|it| {
            json!({ "name": it.name.as_str(), "value": value(&it.value), "source": source(it.source) })
        });
        let mut members = json!({
            "name": config.name.as_str(),
            "value": value(&config.value),
            "is_default": *source(config.config_source) == "DEFAULT_CONFIG",
            "is_read_only": config.read_only,
            "is_sensitive": config.is_sensitive,
            "source": source(config.config_source),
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
