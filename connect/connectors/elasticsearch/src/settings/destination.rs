//! Parses the destination keys, which Confluent and Aiven name differently.

use std::collections::BTreeMap;

use connect_api::config::ConfigProblem;

use super::naming::{Naming, Stream, TIMESTAMP, Template, Timestamp, check};
use crate::keys::{INDEX_MAP, TIMESTAMP_FIELD, Values, Vendor, aiven, confluent};

pub(super) fn read(
    vendor: Vendor,
    values: &Values,
) -> Result<(Naming, Option<Stream>), ConfigProblem> {
    let (naming, stream) = match vendor {
        Vendor::Confluent => read_confluent(values)?,
        Vendor::Aiven => read_aiven(values)?,
    };
    if !matches!(naming, Naming::Topic { .. }) && !values.list(INDEX_MAP).is_empty() {
        let reason = "a data stream or resource mapping already names the destination; remove it";
        return Err(ConfigProblem::invalid(INDEX_MAP, reason));
    }
    Ok((naming, stream))
}

fn read_confluent(values: &Values) -> Result<(Naming, Option<Stream>), ConfigProblem> {
    use confluent::{RESOURCE_TYPE, RESOURCES, STREAM_DATASET, STREAM_NAMESPACE, STREAM_TYPE};
    let kinds = [
        ("disabled", None),
        ("index", Some(false)),
        ("alias_index", Some(false)),
        ("datastream", Some(true)),
        ("alias_datastream", Some(true)),
    ];
    let type_ = values.text(STREAM_TYPE).filter(|type_| !type_.eq_ignore_ascii_case("none"));
    let (naming, is_stream) =
        match (values.choice(RESOURCE_TYPE, &kinds)?, type_, values.text(STREAM_DATASET)) {
            (Some(is_stream), ..) => (listed(values, RESOURCES)?, is_stream),
            (None, ..) if !values.list(RESOURCES).is_empty() => {
                return Err(requires_key_error(RESOURCES, RESOURCE_TYPE));
            }
            (None, None, None) => (
                Naming::Topic {
                    prefix: String::new(),
                    renamed: pairs(values, INDEX_MAP)?,
                    vendor: Vendor::Confluent,
                },
                false,
            ),
            (None, Some(type_), Some(dataset)) => {
                let namespace = values.text(STREAM_NAMESPACE).unwrap_or("${topic}").to_lowercase();
                let naming = Naming::Namespace {
                    prefix: format!("{type_}-{dataset}-").to_lowercase(),
                    namespace,
                };
                naming
                    .name("topic")
                    .map_err(|reason| ConfigProblem::invalid(STREAM_DATASET, reason))?;
                (naming, true)
            }
            (None, Some(_), None) => return Err(requires_key_error(STREAM_TYPE, STREAM_DATASET)),
            (None, None, Some(_)) => return Err(requires_key_error(STREAM_DATASET, STREAM_TYPE)),
        };
    let fields = values.list(TIMESTAMP_FIELD);
    let timestamp = if fields.is_empty() { Timestamp::Record } else { Timestamp::Fields(fields) };
    Ok((naming, is_stream.then_some(Stream { timestamp, template: None })))
}

fn read_aiven(values: &Values) -> Result<(Naming, Option<Stream>), ConfigProblem> {
    use aiven::{RESOURCE_TYPE, RESOURCES, STREAM_PREFIX, STREAMS, TEMPLATE};
    let kinds = [
        ("none", None),
        ("index", Some(false)),
        ("index_alias", Some(false)),
        ("data_stream", Some(true)),
    ];
    let (naming, is_stream) = match values.choice(RESOURCE_TYPE, &kinds)? {
        Some(is_stream) => (listed(values, RESOURCES)?, is_stream),
        None if !values.list(RESOURCES).is_empty() => {
            return Err(requires_key_error(RESOURCES, RESOURCE_TYPE));
        }
        None => {
            let prefix = if values.is_true(STREAMS) { values.text(STREAM_PREFIX) } else { None };
            let prefix = prefix.map_or_default(|prefix| prefix.to_lowercase() + "-");
            let naming =
                Naming::Topic { prefix, renamed: pairs(values, INDEX_MAP)?, vendor: Vendor::Aiven };
            naming.name("topic").map_err(|reason| ConfigProblem::invalid(STREAM_PREFIX, reason))?;
            (naming, values.is_true(STREAMS))
        }
    };
    let field = values.text(TIMESTAMP_FIELD).unwrap_or(TIMESTAMP);
    let timestamp =
        if field == TIMESTAMP { Timestamp::RecordIfAbsent } else { Timestamp::Fields(Vec::new()) };
    let name = values.text(TEMPLATE).map(str::to_owned);
    let template = Some(Template { name, timestamp_field: field.to_owned() });
    Ok((naming, is_stream.then_some(Stream { timestamp, template })))
}

fn requires_key_error(key: &str, other: &str) -> ConfigProblem {
    ConfigProblem::invalid(key, format!("it needs {other}"))
}

fn listed(values: &Values, key: &'static str) -> Result<Naming, ConfigProblem> {
    let names = pairs(values, key)?;
    if names.is_empty() {
        return Err(ConfigProblem::invalid(key, "give topic:name for each topic"));
    }
    Ok(Naming::Listed { key, names })
}

fn pairs(values: &Values, key: &str) -> Result<BTreeMap<String, String>, ConfigProblem> {
    let invalid = |reason| ConfigProblem::invalid(key, reason);
    let mut names = BTreeMap::new();
    for pair in values.list(key) {
        let (topic, name) =
            pair.split_once(':').ok_or_else(|| invalid(format!("{pair:?} is not topic:name")))?;
        let topic = topic.trim();
        let name = name.trim();
        check(name).map_err(|error| ConfigProblem::invalid(key, error))?;
        if names.insert(topic.to_owned(), name.to_owned()).is_some() {
            return Err(invalid(format!("the topic {topic} is listed twice")));
        }
    }
    Ok(names)
}
