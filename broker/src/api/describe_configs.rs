//! DescribeConfigs: each config's value, source and synonyms.

use std::collections::HashSet;

use protocol::messages::describe_configs_request::DescribeConfigsResource;
use protocol::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use protocol::messages::{DescribeConfigsRequest, DescribeConfigsResponse};
use protocol::{ErrorCode, Str};
use quorum::MetadataImage;
use quorum::record::ConfigResource;

use super::resource;
use crate::cluster::Cluster;
use crate::config::{
    ConfigDef, Configs, Entry, Kind, Source, Update, broker_configs, group_configs, topic_configs,
    without_effect,
};
use crate::session::RequestContext;

pub(crate) async fn handle(
    cluster: &Cluster,
    _ctx: &RequestContext,
    request: DescribeConfigsRequest,
    _version: i16,
) -> DescribeConfigsResponse {
    let image = cluster.image();
    let (synonyms, docs) = (request.include_synonyms, request.include_documentation);
    let results = request
        .resources
        .iter()
        .map(|asked| {
            let (error, configs) = match describe(cluster, &image, asked) {
                Ok(found) => (None, found),
                Err(error) => (Some(error), Vec::new()),
            };
            let (code, message) = error.unwrap_or((ErrorCode::NONE, String::new()));
            DescribeConfigsResult {
                error_code: code.into(),
                error_message: Some(Str::from(message)).filter(|text| !text.is_empty()),
                resource_type: asked.resource_type,
                resource_name: asked.resource_name.clone(),
                configs: configs.into_iter().map(|one| one.into_result(synonyms, docs)).collect(),
            }
        })
        .collect();
    DescribeConfigsResponse { results, ..Default::default() }
}

struct Described {
    def: &'static ConfigDef,
    /// The reason the config has no effect, if any.
    without_effect: Option<&'static str>,
    value: Option<String>,
    /// Values in order of precedence.
    entries: Vec<Entry>,
}

fn describe(
    cluster: &Cluster,
    image: &MetadataImage,
    asked: &DescribeConfigsResource,
) -> Result<Vec<Described>, (ErrorCode, String)> {
    // A missing or empty list selects all keys.
    let keys = asked.configuration_keys.as_ref().filter(|keys| !keys.is_empty());
    let keys: Option<HashSet<&str>> = keys.map(|keys| keys.iter().map(|key| &**key).collect());
    let wanted =
        |def: &&'static ConfigDef| keys.as_ref().is_none_or(|keys| keys.contains(def.name));
    let resource = resource::parse(asked.resource_type, &asked.resource_name)
        .map_err(|error| (ErrorCode::INVALID_REQUEST, error.to_string()))?;
    match resource {
        ConfigResource::Topic(name) => {
            let topic = image.topic(&name).ok_or_else(|| {
                let message = format!("The topic '{name}' does not exist.");
                (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message)
            })?;
            Ok(topic_configs()
                .filter(wanted)
                .map(|def| {
                    let (value, entries) = cluster.configs.explain_topic(image, topic, def);
                    let without_effect = without_effect::of_topic(def.name);
                    Described { def, without_effect, value, entries }
                })
                .collect())
        }
        ConfigResource::Broker(Some(id)) if id == cluster.node_id => Ok(broker_configs()
            .filter(wanted)
            .map(|def| {
                let (value, entries) = cluster.configs.explain_broker(image, def);
                let without_effect = without_effect::of_broker(def.name);
                Described { def, without_effect, value, entries }
            })
            .collect()),
        ConfigResource::Broker(Some(id)) => {
            let message =
                format!("send the request to broker {id}: this is broker {}", cluster.node_id);
            Err((ErrorCode::INVALID_REQUEST, message))
        }
        ConfigResource::Broker(None) => Ok(broker_configs()
            .filter(wanted)
            .filter_map(|def| {
                let entry = Configs::explain_all_brokers(image, def)?;
                let without_effect = without_effect::of_broker(def.name);
                let value = entry.value.clone();
                Some(Described { def, without_effect, value, entries: vec![entry] })
            })
            .collect()),
        ConfigResource::Group(id) if id.is_empty() => {
            Err((ErrorCode::INVALID_REQUEST, "the resource name must be a group id".to_owned()))
        }
        ConfigResource::Group(id) => Ok(group_configs()
            .filter(wanted)
            .map(|def| {
                let (value, entries) = cluster.configs.explain_group(image, &id, def);
                Described { def, without_effect: None, value, entries }
            })
            .collect()),
    }
}

impl Described {
    fn into_result(self, synonyms: bool, docs: bool) -> DescribeConfigsResourceResult {
        let hidden = self.def.is_sensitive();
        let shown = |value: Option<String>| value.filter(|_| !hidden).map(Str::from);
        let source = self.entries.first().map_or(Source::Default, |entry| entry.source);
        // As in Kafka, synonyms without a value are omitted.
        let entries = self.entries.into_iter().filter(|entry| synonyms && entry.value.is_some());
        DescribeConfigsResourceResult {
            name: Str::from(self.def.name),
            value: shown(self.value),
            read_only: self.def.update == Update::ReadOnly,
            config_source: source as i8,
            is_sensitive: hidden,
            synonyms: entries
                .map(|entry| DescribeConfigsSynonym {
                    name: Str::from(entry.name),
                    value: shown(entry.value),
                    source: entry.source as i8,
                })
                .collect(),
            config_type: type_number(self.def.kind),
            documentation: docs.then(|| documentation(self.def, self.without_effect)),
        }
    }
}

/// Returns Kafka's documentation, prefixed with the reason if the config has no effect.
fn documentation(def: &ConfigDef, without_effect: Option<&str>) -> Str {
    match without_effect {
        Some(reason) => Str::from(format!("Has no effect in Vltava: {reason} {}", def.doc)),
        None => Str::from(def.doc),
    }
}

/// `DescribeConfigsResponse.ConfigType` of Kafka's clients.
fn type_number(kind: Kind) -> i8 {
    match kind {
        Kind::Boolean => 1,
        Kind::Text => 2,
        Kind::Int => 3,
        Kind::Short => 4,
        Kind::Long => 5,
        Kind::Double => 6,
        Kind::List => 7,
        Kind::Class => 8,
        Kind::Password => 9,
    }
}
