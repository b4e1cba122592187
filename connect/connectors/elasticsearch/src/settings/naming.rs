//! Maps topics to indexes or data streams.

use std::collections::BTreeMap;

use crate::keys::Vendor;

pub(crate) const TIMESTAMP: &str = "@timestamp";
const MAX_NAME_BYTES: usize = 255;
const MAX_NAMESPACE_BYTES: usize = 100;

#[derive(Debug)]
pub(crate) enum Naming {
    /// The topic's name, or its entry in `renamed`, in lower case after this prefix.
    Topic { prefix: String, renamed: BTreeMap<String, String>, vendor: Vendor },
    /// `type-dataset-`, and a namespace that may have the topic in it.
    Namespace { prefix: String, namespace: String },
    /// Existing resources by topic, as listed in `key`.
    Listed { key: &'static str, names: BTreeMap<String, String> },
}

#[derive(Debug)]
pub(crate) struct Stream {
    pub(crate) timestamp: Timestamp,
    /// None where the server has a template already.
    pub(crate) template: Option<Template>,
}

/// An index template that is created before its data stream.
#[derive(Debug)]
pub(crate) struct Template {
    pub(crate) name: Option<String>,
    pub(crate) timestamp_field: String,
}

/// Where a document's `@timestamp` comes from.
#[derive(Debug)]
pub(crate) enum Timestamp {
    Record,
    RecordIfAbsent,
    /// The first of these that the document has. Without any, the document stays as it is.
    Fields(Vec<String>),
}

/// A topic that maps to no valid index.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NameError {
    #[error("{key} lacks the topic {topic}")]
    Unlisted { key: &'static str, topic: String },
    #[error("{0:?} is not a valid index name")]
    Invalid(String),
}

impl Naming {
    pub(crate) fn name(&self, topic: &str) -> Result<String, NameError> {
        let name = match self {
            Naming::Topic { prefix, renamed, vendor } => {
                let name = renamed.get(topic).map_or(topic, String::as_str);
                format!("{prefix}{}", index_name(name, *vendor))
            }
            Naming::Namespace { prefix, namespace } => {
                let namespace = namespace.replace("${topic}", &topic.to_lowercase());
                format!("{prefix}{}", truncate(&namespace, MAX_NAMESPACE_BYTES))
            }
            Naming::Listed { key, names } => names
                .get(topic)
                .ok_or_else(|| NameError::Unlisted { key, topic: topic.to_owned() })?
                .clone(),
        };
        check(&name).map(|()| name)
    }
}

fn truncate(text: &str, bytes: usize) -> &str {
    &text[..text.floor_char_boundary(bytes)]
}

fn index_name(topic: &str, vendor: Vendor) -> String {
    let (name, invalid_prefixes) = match vendor {
        Vendor::Confluent => (topic.to_lowercase(), &['-', '_'][..]),
        Vendor::Aiven => (topic.to_lowercase().replace(':', "_"), &['-', '_', '+'][..]),
    };
    let name = truncate(&name, MAX_NAME_BYTES);
    match name.strip_prefix(invalid_prefixes).unwrap_or(name) {
        dots @ ("." | "..") => dots.replace('.', "dot"),
        name => name.to_owned(),
    }
}

/// The servers' rules. In a path, a name such as `*`, `a,b` or `_all` would stand for other
/// indexes.
pub(super) fn check(name: &str) -> Result<(), NameError> {
    let is_invalid = matches!(name, "" | "." | "..")
        || name.len() > MAX_NAME_BYTES
        || name.starts_with(['-', '_', '+'])
        || name.contains(|c: char| c.is_control() || "\\/*?\"<>| ,#:".contains(c));
    if is_invalid { Err(NameError::Invalid(name.to_owned())) } else { Ok(()) }
}
