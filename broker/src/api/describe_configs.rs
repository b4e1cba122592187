//! DescribeConfigs: each config's value, source and synonyms.

use std::collections::HashSet;
use std::sync::Arc;

use protocol::messages::describe_configs_request::DescribeConfigsResource;
use protocol::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use protocol::messages::{DescribeConfigsRequest, DescribeConfigsResponse};
use protocol::{ErrorCode, Str};
use quorum::MetadataImage;
use quorum::record::ConfigResource;
use security::acl::{Operation, ResourceType};

use super::resource::{self, Resource};
use super::{health_report, missing_topic};
use crate::archiving::Archiver;
use crate::authorization::Authorization;
use crate::cluster::Cluster;
use crate::config::{
    ConfigDef, Configs, Entry, Kind, Source, Update, broker_configs, client_metrics, group_configs,
    ignored, listener_config, topic_configs,
};
use crate::loggers;
use crate::monitor::Monitor;
use crate::session::RequestContext;

pub(crate) async fn handle(
    cluster: &Cluster,
    monitor: &Monitor,
    archiver: &Option<Arc<Archiver>>,
    authorization: &Authorization,
    ctx: &RequestContext,
    request: DescribeConfigsRequest,
    _version: i16,
) -> DescribeConfigsResponse {
    let is_archive = |it: &DescribeConfigsResource| it.resource_type == resource::ARCHIVE;
    let archive = match archiver {
        Some(archiver) if request.resources.iter().any(is_archive) => {
            Some(archiver.describe().await)
        }
        _ => None,
    };
    let image = cluster.image();
    let synonyms = request.include_synonyms;
    let docs = request.include_documentation;
    let may_describe = |resource_type: ResourceType, name: &str| {
        authorization.allows(&ctx.identity, Operation::Describe, resource_type, name)
    };
    let mut reports = HashSet::new();
    let results = request
        .resources
        .iter()
        .map(|requested| {
            let described = match requested.resource_type {
                health::report::RESOURCE_TYPE | resource::ARCHIVE
                    if !reports.insert(requested.resource_type) =>
                {
                    Err((ErrorCode::INVALID_REQUEST, "request each report only once".to_owned()))
                }
                health::report::RESOURCE_TYPE => {
                    health_report::describe(monitor, cluster.node_id, requested, may_describe)
                }
                _ => describe(cluster, archive.as_ref(), &image, requested, synonyms, docs),
            };
            let (error, configs) = match described {
                Ok(found) => (None, found),
                Err(error) => (Some(error), Vec::new()),
            };
            let (code, message) = error.unwrap_or((ErrorCode::NONE, String::new()));
            DescribeConfigsResult {
                error_code: code.into(),
                error_message: Some(Str::from(message)).filter(|text| !text.is_empty()),
                resource_type: requested.resource_type,
                resource_name: requested.resource_name.clone(),
                configs,
            }
        })
        .collect();
    DescribeConfigsResponse { results, ..Default::default() }
}

fn archive_status(
    archive: Option<&archive_api::Status>,
) -> Result<Vec<DescribeConfigsResourceResult>, (ErrorCode, String)> {
    let no_archive = || (ErrorCode::INVALID_REQUEST, "this broker has no archive.url".to_owned());
    let entries = archive_api::admin::status_entries(archive.ok_or_else(no_archive)?.clone());
    let result = |(name, value): (String, String)| DescribeConfigsResourceResult {
        name: name.into(),
        value: Some(value.into()),
        read_only: true,
        ..Default::default()
    };
    Ok(entries.into_iter().map(result).collect())
}

struct Described {
    name: Str,
    def: &'static ConfigDef,
    /// The reason the config has no effect, if any.
    ignored: Option<&'static str>,
    value: Option<String>,
    /// Values in order of precedence.
    entries: Vec<Entry>,
}

fn describe(
    cluster: &Cluster,
    archive: Option<&archive_api::Status>,
    image: &MetadataImage,
    requested: &DescribeConfigsResource,
    synonyms: bool,
    docs: bool,
) -> Result<Vec<DescribeConfigsResourceResult>, (ErrorCode, String)> {
    // A missing or empty list selects all keys.
    let keys: HashSet<&str> =
        requested.configuration_keys.iter().flatten().map(|key| &**key).collect();
    let is_requested = |name: &str| keys.is_empty() || keys.contains(name);
    let resource =
        resource::parse(requested.resource_type, &requested.resource_name, cluster.node_id)
            .map_err(|error| (error.code(), error.to_string()))?;
    let described = match resource {
        Resource::Configs(resource) => {
            let mut described = configs(cluster, image, &resource, |def| is_requested(def.name))?;
            described.extend(listener_overrides(image, &resource));
            described
        }
        Resource::ClientMetrics(name) => subscription(image, &name),
        Resource::Archive => return archive_status(archive),
        Resource::Loggers => {
            return Ok(loggers::levels()
                .into_iter()
                .filter(|(name, _)| is_requested(name))
                .map(logger)
                .collect());
        }
    };
    let described = described.into_iter().filter(|config| is_requested(&config.name));
    Ok(described.map(|config| config.into_result(synonyms, docs)).collect())
}

fn configs(
    cluster: &Cluster,
    image: &MetadataImage,
    resource: &ConfigResource,
    is_requested: impl Fn(&&'static ConfigDef) -> bool,
) -> Result<Vec<Described>, (ErrorCode, String)> {
    let configs = &cluster.configs;
    match resource {
        ConfigResource::Topic(name) => {
            let missing = || (missing_topic(name), format!("The topic '{name}' does not exist."));
            let topic = image.topic(name).ok_or_else(missing)?;
            let describe_one = |def| {
                Described::new(def, ignored::for_topic, configs.explain_topic(image, topic, def))
            };
            Ok(topic_configs().filter(is_requested).map(describe_one).collect())
        }
        ConfigResource::Broker(Some(id)) if *id == cluster.node_id => {
            let describe_one =
                |def| Described::new(def, ignored::for_broker, configs.explain_broker(image, def));
            Ok(broker_configs().filter(is_requested).map(describe_one).collect())
        }
        ConfigResource::Broker(Some(id)) => {
            let message =
                format!("send the request to broker {id}: this is broker {}", cluster.node_id);
            Err((ErrorCode::INVALID_REQUEST, message))
        }
        ConfigResource::Broker(None) => {
            let describe_one = |def| {
                let entry = Configs::explain_all_brokers(image, def)?;
                Some(Described::single(def, ignored::for_broker, entry.value, entry.source))
            };
            Ok(broker_configs().filter(is_requested).filter_map(describe_one).collect())
        }
        ConfigResource::Group(id) if id.is_empty() => {
            Err((ErrorCode::INVALID_REQUEST, "the resource name must be a group id".to_owned()))
        }
        ConfigResource::Group(id) => {
            let describe_one =
                |def| Described::new(def, |_| None, configs.explain_group(image, id, def));
            Ok(group_configs().filter(is_requested).map(describe_one).collect())
        }
    }
}

/// Describes a broker's dynamic configs that have a listener prefix.
fn listener_overrides(image: &MetadataImage, resource: &ConfigResource) -> Vec<Described> {
    let source = match resource {
        ConfigResource::Broker(Some(_)) => Source::DynamicBroker,
        ConfigResource::Broker(None) => Source::DynamicDefaultBroker,
        _ => return Vec::new(),
    };
    let describe_one = |(key, value): (&String, &String)| {
        let def = listener_config(key)?;
        let value = Some(value.clone());
        let described = Described::single(def, ignored::for_broker, value, source);
        Some(Described { name: key.into(), ..described })
    };
    image.configs(resource).into_iter().flatten().filter_map(describe_one).collect()
}

fn subscription(image: &MetadataImage, name: &str) -> Vec<Described> {
    let describe_one = |def: &'static ConfigDef| {
        let (value, source) =
            match image.client_metrics().get(name).and_then(|all| all.get(def.name)) {
                Some(value) => (Some(value.clone()), Source::ClientMetrics),
                None => (def.default.map(str::to_owned), Source::Default),
            };
        Described::single(def, |_| None, value, source)
    };
    client_metrics::CONFIGS.iter().map(describe_one).collect()
}

fn logger((name, level): (String, String)) -> DescribeConfigsResourceResult {
    DescribeConfigsResourceResult {
        name: name.into(),
        value: Some(level.into()),
        config_source: Source::Logger as i8,
        ..Default::default()
    }
}

/// Returns the reason that a key has no effect, if any.
type IgnoredReasonFn = fn(&str) -> Option<&'static str>;

impl Described {
    fn new(
        def: &'static ConfigDef,
        reason: IgnoredReasonFn,
        (value, entries): (Option<String>, Vec<Entry>),
    ) -> Self {
        Self { name: def.name.into(), def, ignored: reason(def.name), value, entries }
    }

    /// Describes a value that has no fallbacks.
    fn single(
        def: &'static ConfigDef,
        reason: IgnoredReasonFn,
        value: Option<String>,
        source: Source,
    ) -> Self {
        Self::new(def, reason, (value.clone(), vec![Entry { name: def.name, value, source }]))
    }

    fn into_result(self, synonyms: bool, docs: bool) -> DescribeConfigsResourceResult {
        let is_hidden = self.def.is_sensitive();
        let displayed = |value: Option<String>| {
            if is_hidden { None } else { value.map(|value| self.def.canonical(&value).into()) }
        };
        let source = self.entries.first().map_or(Source::Default, |entry| entry.source);
        // As in Kafka, synonyms without a value are omitted.
        let entries = self.entries.into_iter().filter(|entry| synonyms && entry.value.is_some());
        DescribeConfigsResourceResult {
            name: self.name,
            value: displayed(self.value),
            read_only: self.def.update == Update::ReadOnly,
            config_source: source as i8,
            is_sensitive: is_hidden,
            synonyms: entries
                .map(|entry| DescribeConfigsSynonym {
                    name: Str::from(entry.name),
                    value: displayed(entry.value),
                    source: entry.source as i8,
                })
                .collect(),
            config_type: type_number(self.def.kind),
            documentation: docs.then(|| documentation(self.def, self.ignored)),
        }
    }
}

/// Returns Kafka's documentation, prefixed with the reason if the config has no effect.
fn documentation(def: &ConfigDef, ignored: Option<&str>) -> Str {
    match ignored {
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
