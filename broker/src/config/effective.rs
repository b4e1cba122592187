use std::collections::BTreeMap;

use quorum::MetadataImage;
use quorum::image::{ConfigMap, TopicImage};
use quorum::record::ConfigResource;

use super::conflicts;
use super::def::ConfigDef;
use super::key::{BrokerKey, GroupKey, TopicKey, Value};
use super::keys::{self, broker_config};
use super::properties::{self, PropertiesError};
use super::synonyms;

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
        statics.insert(keys::BROKER_ID.to_string(), node_id.to_string());
        let configs = Self { node_id, statics };
        for conflict in conflicts::in_properties(&configs) {
            tracing::warn!("{conflict}");
        }
        Ok(configs)
    }

    /// Exposes a value from outside the properties to DescribeConfigs.
    pub(crate) fn set_static<T>(&mut self, key: BrokerKey<T>, value: String) {
        self.statics.insert(key.to_string(), value);
    }

    /// Returns the static values of `key`, including those for single listeners and mechanisms.
    pub(crate) fn static_variants<T>(&self, key: BrokerKey<T>) -> impl Iterator<Item = &str> {
        let variants = self.statics.iter().filter(move |(name, _)| name.ends_with(key.name()));
        variants.map(|(_, value)| value.as_str())
    }

    /// Returns whether `key` is set in the properties or on the command line.
    pub(crate) fn is_static<T>(&self, key: BrokerKey<T>) -> bool {
        self.statics.contains_key(key.name())
    }

    /// Returns a broker config's value at startup, ignoring dynamic changes.
    pub(crate) fn static_value<T: Value>(&self, key: BrokerKey<T>) -> T {
        key.parse_or_default(self.statics.get(key.name()).map(String::as_str))
    }

    /// Returns a broker config's current value.
    pub(crate) fn broker<T: Value>(&self, image: &MetadataImage, key: BrokerKey<T>) -> T {
        key.parse_or_default(self.broker_by_name(image, key.name()))
    }

    /// Returns a broker config's dynamic or static override for one listener.
    pub(crate) fn listener_override<T: Value>(
        &self,
        image: &MetadataImage,
        listener: &str,
        key: BrokerKey<T>,
    ) -> Option<T> {
        let name = format!("listener.name.{}.{key}", listener.to_ascii_lowercase());
        T::from_text(self.broker_by_name(image, &name)?)
    }

    /// Returns a topic config's value, in the topic config's unit.
    pub(crate) fn topic<T: Value>(
        &self,
        image: &MetadataImage,
        topic: &TopicImage,
        key: TopicKey<T>,
    ) -> T {
        key.get(&topic.configs).unwrap_or_else(|| self.topic_default(image, key))
    }

    /// Returns the value for topics without an override.
    pub(crate) fn topic_default<T: Value>(&self, image: &MetadataImage, key: TopicKey<T>) -> T {
        key.parse_or_default(Some(self.topic_default_text(image, key.def).as_str()))
    }

    /// Returns the unparsed value for topics without an override.
    pub(crate) fn topic_default_text(&self, image: &MetadataImage, def: &ConfigDef) -> String {
        let fallbacks = synonyms::for_topic(def.name);
        for layer in Layer::ALL {
            for (name, unit) in fallbacks {
                if let Some(value) = self.layer(image, layer, name) {
                    return unit.convert(value);
                }
            }
        }
        def.default.unwrap_or_default().to_owned()
    }

    /// Returns the value for a group with these overrides.
    pub(crate) fn group<T: Value>(
        &self,
        image: &MetadataImage,
        overrides: Option<&ConfigMap>,
        key: GroupKey<T>,
    ) -> T {
        let default = || key.parse_or_default(self.broker_by_name(image, &format!("group.{key}")));
        overrides.and_then(|overrides| key.get(overrides)).unwrap_or_else(default)
    }

    /// Returns the value at startup for groups without an override.
    pub(crate) fn static_group_default<T: Value>(&self, key: GroupKey<T>) -> T {
        key.parse_or_default(self.static_by_name(&format!("group.{key}")))
    }

    /// Returns whether this node has an archive to write or to restore from.
    pub(crate) fn has_archive(&self) -> bool {
        let urls = [keys::ARCHIVE_URL, keys::ARCHIVE_RECOVERY_URL];
        urls.into_iter().any(|key| !self.static_value(key).is_empty())
    }

    /// Like [`Self::static_value`], for a name that is known only at run time.
    pub(crate) fn static_by_name(&self, name: &str) -> Option<&str> {
        self.statics.get(name).map(|value| value.trim()).or_else(|| broker_config(name)?.default)
    }

    fn broker_by_name<'a>(&'a self, image: &'a MetadataImage, name: &str) -> Option<&'a str> {
        let configured = Layer::ALL.into_iter().find_map(|layer| self.layer(image, layer, name));
        configured.or_else(|| broker_config(name)?.default)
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
        let value = match topic.configs.get(def.name) {
            Some(value) => value.trim().to_owned(),
            None => self.topic_default_text(image, def),
        };
        (def.default.is_some().then_some(value), entries)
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
        (self.broker_by_name(image, def.name).map(str::to_owned), entries)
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
        let value = group_value
            .or_else(|| self.broker_by_name(image, broker_default?.name).map(str::to_owned));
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
