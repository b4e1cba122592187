use std::collections::BTreeMap;

use quorum::MetadataImage;
use quorum::image::TopicImage;
use quorum::record::ConfigResource;

use super::conflicts;
use super::def::ConfigDef;
use super::properties::{self, PropertiesError};
use super::synonyms;
use super::table::{broker_config, group_config, topic_config};

/// The effective configuration of this broker and its topics.
#[derive(Clone, Default)]
pub(crate) struct Configs {
    node_id: i32,
    /// Static properties, plus startup arguments such as the data directory and listeners.
    statics: BTreeMap<String, String>,
}

impl std::fmt::Debug for Configs {
    /// Omits values, which may be passwords.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.statics.keys()).finish()
    }
}

/// Where a value comes from; the numbers are those of DescribeConfigs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(i8)]
pub(crate) enum Source {
    /// Set on the topic.
    Topic = 1,
    /// Set on this broker while running.
    DynamicBroker = 2,
    /// Set for all brokers while running.
    DynamicDefaultBroker = 3,
    /// In the broker's properties.
    StaticBroker = 4,
    /// Nothing is set.
    Default = 5,
    /// A log level.
    Logger = 6,
    /// Set on a client metrics subscription.
    ClientMetrics = 7,
    /// Set on the group.
    Group = 8,
}

/// A config's value in one layer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Entry {
    /// The key under which it is set (a topic config may come from a broker config).
    pub(crate) name: &'static str,
    /// The value, in that key's unit.
    pub(crate) value: Option<String>,
    pub(crate) source: Source,
}

impl Configs {
    /// The configs of a broker with these properties.
    ///
    /// # Errors
    /// If a key is unknown or a value is invalid.
    pub(crate) fn new(
        node_id: i32,
        properties: &BTreeMap<String, String>,
    ) -> Result<Self, PropertiesError> {
        properties::check(properties)?;
        properties::warn_about_ignored(properties);
        let mut statics = properties.clone();
        // As in Kafka: tools ask for either name.
        statics.insert("broker.id".to_owned(), node_id.to_string());
        let configs = Self { node_id, statics };
        for conflict in conflicts::in_properties(&configs) {
            tracing::warn!("{conflict}");
        }
        Ok(configs)
    }

    /// Exposes a value from outside the properties to DescribeConfigs.
    pub(crate) fn set_static(&mut self, key: &str, value: String) {
        debug_assert!(broker_config(key).is_some(), "{key}");
        self.statics.insert(key.to_owned(), value);
    }

    /// Returns whether `key` is set in the properties or on the command line.
    pub(crate) fn is_static(&self, key: &str) -> bool {
        self.statics.contains_key(key)
    }

    /// A topic config's value, in the topic config's unit.
    pub(crate) fn topic(&self, image: &MetadataImage, topic: &TopicImage, key: &str) -> String {
        if let Some(value) = topic.configs.get(key) {
            return value.trim().to_owned();
        }
        self.topic_default(image, key)
    }

    /// Returns the value for topics without an override.
    pub(crate) fn topic_default(&self, image: &MetadataImage, key: &str) -> String {
        let fallbacks = synonyms::for_topic(key);
        for layer in Layer::ALL {
            for (name, unit) in fallbacks {
                if let Some(value) = self.layer(image, layer, name) {
                    return unit.convert(value);
                }
            }
        }
        topic_config(key).and_then(|def| def.default).unwrap_or_default().to_owned()
    }

    pub(crate) fn topic_long(&self, image: &MetadataImage, topic: &TopicImage, key: &str) -> i64 {
        integer(key, &self.topic(image, topic, key))
    }

    /// Returns a group config's value, or its default.
    pub(crate) fn group(&self, image: &MetadataImage, group_id: &str, key: &str) -> String {
        let value = group_config(key).and_then(|def| self.explain_group(image, group_id, def).0);
        value.unwrap_or_default().trim().to_owned()
    }

    /// A broker config's value; `None` when nothing is set and there is no default.
    pub(crate) fn broker(&self, image: &MetadataImage, key: &str) -> Option<String> {
        let configured = Layer::ALL.into_iter().find_map(|layer| self.layer(image, layer, key));
        let value = configured.or_else(|| broker_config(key).and_then(|def| def.default));
        value.map(str::to_owned)
    }

    pub(crate) fn broker_long(&self, image: &MetadataImage, key: &str) -> i64 {
        integer(key, &self.broker(image, key).unwrap_or_default())
    }

    pub(crate) fn broker_bool(&self, image: &MetadataImage, key: &str) -> bool {
        self.broker(image, key).is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
    }

    /// A broker config of an integer type that cannot change while running.
    pub(crate) fn static_long(&self, key: &str) -> i64 {
        let default = broker_config(key).and_then(|def| def.default);
        integer(key, self.statics.get(key).map(String::as_str).or(default).unwrap_or("0"))
    }

    /// A broker config of type STRING or LIST that cannot change while running; empty when nothing
    /// is set.
    pub(crate) fn static_text(&self, key: &str) -> String {
        let default = broker_config(key).and_then(|def| def.default);
        self.statics.get(key).map(String::as_str).or(default).unwrap_or_default().trim().to_owned()
    }

    /// Returns whether this node has an archive to write or to restore from.
    pub(crate) fn has_archive(&self) -> bool {
        ["archive.url", "archive.recovery.url"].iter().any(|key| !self.static_text(key).is_empty())
    }

    /// A broker config of type BOOLEAN that cannot change while running.
    pub(crate) fn static_bool(&self, key: &str) -> bool {
        let default = broker_config(key).and_then(|def| def.default);
        let value = self.statics.get(key).map(String::as_str).or(default);
        value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
    }

    /// Returns a topic config's values in order of precedence. Never empty.
    pub(crate) fn explain_topic(
        &self,
        image: &MetadataImage,
        topic: &TopicImage,
        def: &'static ConfigDef,
    ) -> (Option<String>, Vec<Entry>) {
        let mut entries = Vec::new();
        if let Some(value) = topic.configs.get(def.name) {
            let value = Some(value.clone());
            entries.push(Entry { name: def.name, value, source: Source::Topic });
        }
        let fallbacks = synonyms::for_topic(def.name);
        self.explain(image, fallbacks.iter().map(|(name, _)| *name), &mut entries);
        if entries.is_empty() {
            let value = def.default.map(str::to_owned);
            entries.push(Entry { name: def.name, value, source: Source::Default });
        }
        (Some(self.topic(image, topic, def.name)).filter(|_| def.default.is_some()), entries)
    }

    /// Returns a broker config's values in order of precedence. Never empty.
    pub(crate) fn explain_broker(
        &self,
        image: &MetadataImage,
        def: &'static ConfigDef,
    ) -> (Option<String>, Vec<Entry>) {
        let mut entries = Vec::new();
        let names = std::iter::once(def.name).chain(synonyms::for_broker(def.name).iter().copied());
        self.explain(image, names, &mut entries);
        if entries.is_empty() {
            entries.push(Entry { name: def.name, value: None, source: Source::Default });
        }
        (self.broker(image, def.name), entries)
    }

    /// Returns a group config's values in order of precedence.
    pub(crate) fn explain_group(
        &self,
        image: &MetadataImage,
        group_id: &str,
        def: &'static ConfigDef,
    ) -> (Option<String>, Vec<Entry>) {
        let group_value = image.configs(&ConfigResource::Group(group_id.to_owned()));
        let group_value = group_value.and_then(|configs| configs.get(def.name)).cloned();
        let broker_default = broker_config(&format!("group.{}", def.name));
        let mut entries = Vec::new();
        if group_value.is_some() {
            entries.push(Entry {
                name: def.name,
                value: group_value.clone(),
                source: Source::Group,
            });
        }
        self.explain(image, broker_default.into_iter().map(|def| def.name), &mut entries);
        let value = group_value.or_else(|| self.broker(image, broker_default?.name));
        (value.or_else(|| def.default.map(str::to_owned)), entries)
    }

    /// Returns a config's dynamic cluster-wide default.
    pub(crate) fn explain_all_brokers(
        image: &MetadataImage,
        def: &'static ConfigDef,
    ) -> Option<Entry> {
        let value = image.configs(&ConfigResource::Broker(None))?.get(def.name)?.clone();
        let source = Source::DynamicDefaultBroker;
        Some(Entry { name: def.name, value: Some(value), source })
    }

    fn explain(
        &self,
        image: &MetadataImage,
        names: impl Iterator<Item = &'static str> + Clone,
        entries: &mut Vec<Entry>,
    ) {
        for layer in Layer::ALL {
            for name in names.clone() {
                if let Some(value) = self.layer(image, layer, name) {
                    let value = Some(value.to_owned());
                    entries.push(Entry { name, value, source: layer.source() });
                }
            }
        }
        for def in names.filter_map(broker_config) {
            if let Some(default) = def.default {
                let value = Some(default.to_owned());
                entries.push(Entry { name: def.name, value, source: Source::Default });
            }
        }
    }

    fn layer<'a>(&'a self, image: &'a MetadataImage, layer: Layer, key: &str) -> Option<&'a str> {
        let map = match layer {
            Layer::Broker => image.configs(&ConfigResource::Broker(Some(self.node_id)))?,
            Layer::AllBrokers => image.configs(&ConfigResource::Broker(None))?,
            Layer::Statics => &self.statics,
        };
        // A properties file keeps trailing whitespace, as Java does.
        map.get(key).map(|value| value.trim())
    }
}

/// Where broker configs are set.
#[derive(Debug, Clone, Copy)]
enum Layer {
    Broker,
    AllBrokers,
    Statics,
}

impl Layer {
    const ALL: [Layer; 3] = [Layer::Broker, Layer::AllBrokers, Layer::Statics];

    fn source(self) -> Source {
        match self {
            Layer::Broker => Source::DynamicBroker,
            Layer::AllBrokers => Source::DynamicDefaultBroker,
            Layer::Statics => Source::StaticBroker,
        }
    }
}

/// Parses a validated value, which fails only for a key of another type.
fn integer(key: &str, value: &str) -> i64 {
    value.trim().parse().unwrap_or_else(|_| {
        debug_assert!(false, "{key}={value} is not an integer");
        0
    })
}
