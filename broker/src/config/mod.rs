//! Broker and topic configs: definitions, validation and effective values.
//!
//! | module | purpose |
//! |---|---|
//! | `keys` | one row per config: name, type, default, allowed values, update mode, effect, documentation |
//! | `key` | the typed key that a row defines |
//! | `def`, `error` | one definition, and the check of a value against it |
//! | `synonyms` | which broker configs a topic config falls back to, with their units |
//! | `effective` | [`Configs`]: effective values and their sources |
//! | `schema` | the same rows as the controller sees them ([`quorum::controller::ConfigSchema`]) |
//! | `group_rules`, `offset_reset` | limits and formats of group configs |
//! | `client_metrics` | the configs of client metrics subscriptions |
//! | `properties` | a broker's properties file |
//! | `accepted` | undocumented keys that Kafka accepts |
//! | `conflicts` | conflicting values |
//! | `ignored` | why some configs have no effect |
//! | `markdown` | the reference page |
//!
//! Layers, first wins: topic or group, this broker (dynamic), all brokers (dynamic), this broker's
//! properties, default.

mod accepted;
pub(crate) mod client_metrics;
mod conflicts;
mod def;
mod effective;
mod error;
mod group_rules;
pub(crate) mod ignored;
mod key;
pub(crate) mod keys;
mod markdown;
mod offset_reset;
mod properties;
mod schema;
mod synonyms;
mod tiering;

pub(crate) use accepted::listener_config;
pub(crate) use def::{ConfigDef, Kind, Update, list_items};
pub(crate) use effective::{Configs, Entry, Source};
pub use ignored::for_topic as why_topic_config_is_ignored;
pub(crate) use key::{BrokerKey, GroupKey, TopicKey};
pub(crate) use keys::{broker_configs, group_configs, topic_configs};
pub use markdown::markdown;
pub(crate) use offset_reset::OffsetReset;
pub use properties::{
    PropertiesError, check as check_broker_configs, is_known as is_broker_config,
    why_ignored as why_broker_config_is_ignored,
};
pub(crate) use schema::{TableSchema, super_users};
pub use schema::{TopicConfigError, check_topic_configs};

#[cfg(test)]
mod tests;
