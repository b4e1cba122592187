//! The keys that say where the cluster is, and where a worker keeps its state. Defaults are Kafka's.

use client::ClientConfig;

use crate::config::{ConfigDef, ConfigKey, ConfigProblem, ConfigType, Parsed, Validator};
use crate::worker::WorkerConfig;

pub(super) const BOOTSTRAP: &str = "bootstrap.servers";
pub(super) const DEFAULT_BOOTSTRAP: &str = "localhost:9092";
pub(super) const OFFSET_FILE: &str = "offset.storage.file.filename";
const GROUP_ID: &str = "group.id";
const CONFIG_TOPIC: &str = "config.storage.topic";
const OFFSET_TOPIC: &str = "offset.storage.topic";
const STATUS_TOPIC: &str = "status.storage.topic";
const OFFSET_PARTITIONS: &str = "offset.storage.partitions";
const STATUS_PARTITIONS: &str = "status.storage.partitions";
const CONFIG_REPLICAS: &str = "config.storage.replication.factor";
const OFFSET_REPLICAS: &str = "offset.storage.replication.factor";
const STATUS_REPLICAS: &str = "status.storage.replication.factor";

const DEFAULT_REPLICAS: i16 = 3;

fn common() -> ConfigDef {
    ConfigDef::new().define(ConfigKey::with_default(BOOTSTRAP, ConfigType::List, DEFAULT_BOOTSTRAP))
}

fn name(key: &str) -> ConfigKey {
    ConfigKey::required(key, ConfigType::String).check(Validator::NonEmpty)
}

pub(super) fn standalone() -> ConfigDef {
    common().define(name(OFFSET_FILE)).extend(crate::standalone::restrictions())
}

pub(super) fn distributed() -> ConfigDef {
    let count = |key, type_, default: i16| {
        ConfigKey::with_default(key, type_, default.to_string()).check(Validator::Custom(|value| {
            match value.parse::<i32>() {
                Ok(-1 | 1..) => Ok(()),
                _ => Err("Value must be at least 1, or -1 for the broker's default".to_owned()),
            }
        }))
    };
    let names = [GROUP_ID, CONFIG_TOPIC, OFFSET_TOPIC, STATUS_TOPIC].map(name);
    let replicas = [CONFIG_REPLICAS, OFFSET_REPLICAS, STATUS_REPLICAS]
        .map(|key| count(key, ConfigType::Short, DEFAULT_REPLICAS));
    names
        .into_iter()
        .chain(replicas)
        .fold(common(), ConfigDef::define)
        .define(count(OFFSET_PARTITIONS, ConfigType::Int, 25))
        .define(count(STATUS_PARTITIONS, ConfigType::Int, 5))
}

/// Gives a worker the group and the topics that [`distributed`] has read.
pub(super) fn set_group(config: &mut WorkerConfig, parsed: &Parsed) {
    let text = |key| parsed.text(key).unwrap_or_default().to_owned();
    let count = |key| parsed.int(key).unwrap_or(-1);
    config.group_id = text(GROUP_ID);
    config.config_topic = text(CONFIG_TOPIC);
    config.offset_topic = text(OFFSET_TOPIC);
    config.status_topic = text(STATUS_TOPIC);
    config.offset_partitions = count(OFFSET_PARTITIONS).try_into().unwrap_or(-1);
    config.status_partitions = count(STATUS_PARTITIONS).try_into().unwrap_or(-1);
    // For a topic without a key of its own.
    config.replication_factor = DEFAULT_REPLICAS;
}

/// The brokers' addresses, without the names of their listeners (`PLAINTEXT://`).
pub(super) fn bootstrap(parsed: &Parsed) -> Result<String, ConfigProblem> {
    let mut addresses = Vec::new();
    for server in parsed.list(BOOTSTRAP) {
        let (listener, address) = server.split_once("://").unwrap_or(("", server));
        if ["SSL", "SASL"].iter().any(|word| listener.to_ascii_uppercase().contains(word)) {
            return Err(ConfigProblem::invalid(BOOTSTRAP, super::unsupported::NO_CLIENT_SECURITY));
        }
        addresses.push(address);
    }
    let addresses = addresses.join(",");
    match ClientConfig::new(&addresses).validate() {
        Ok(()) => Ok(addresses),
        Err(error) => Err(ConfigProblem::invalid(BOOTSTRAP, error)),
    }
}
