//! Keys for the cluster address and worker storage. Defaults match Kafka's.

use client::{ClientConfig, SecurityProtocol};

use crate::config::{Config, ConfigDef, ConfigKey, ConfigProblem, ConfigType, Parsed, Validator};
use crate::settings::WorkerConfig;
use crate::settings::topics::{
    CONFIG_TOPIC, GROUP_ID, OFFSET_PARTITIONS, OFFSET_TOPIC, PREFIXES, REPLICATION_FACTOR,
    STATUS_PARTITIONS, STATUS_TOPIC,
};

pub(super) const BOOTSTRAP: &str = "bootstrap.servers";
pub(super) const DEFAULT_BOOTSTRAP: &str = "localhost:9092";
pub(super) const OFFSET_FILE: &str = "offset.storage.file.filename";

const DEFAULT_REPLICAS: i16 = 3;
const DEFAULT_OFFSET_PARTITIONS: i16 = 25;
const DEFAULT_STATUS_PARTITIONS: i16 = 5;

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
    let count = |key: &str, type_, default: i16| {
        ConfigKey::with_default(key, type_, default.to_string()).check(Validator::Custom(|value| {
            match value.parse::<i32>() {
                Ok(-1 | 1..) => Ok(()),
                _ => Err("Value must be at least 1, or -1 for the broker's default".to_owned()),
            }
        }))
    };
    let names = [GROUP_ID, CONFIG_TOPIC, OFFSET_TOPIC, STATUS_TOPIC].map(name);
    let replicas = PREFIXES.map(|prefix| {
        count(&format!("{prefix}{REPLICATION_FACTOR}"), ConfigType::Short, DEFAULT_REPLICAS)
    });
    names
        .into_iter()
        .chain(replicas)
        .fold(common(), ConfigDef::define)
        .define(count(OFFSET_PARTITIONS, ConfigType::Int, DEFAULT_OFFSET_PARTITIONS))
        .define(count(STATUS_PARTITIONS, ConfigType::Int, DEFAULT_STATUS_PARTITIONS))
}

/// Applies the group and topics of a file validated against [`distributed`].
pub(super) fn set_group(config: &mut WorkerConfig, file: &Config) -> Result<(), ConfigProblem> {
    config.offset_partitions = DEFAULT_OFFSET_PARTITIONS.into();
    config.status_partitions = DEFAULT_STATUS_PARTITIONS.into();
    config.replication_factor = DEFAULT_REPLICAS;
    config.set_group(file)
}

/// Returns the broker addresses without listener prefixes (`PLAINTEXT://`).
pub(super) fn bootstrap(parsed: &Parsed, config: &Config) -> Result<String, ConfigProblem> {
    let protocol = config.get("security.protocol").map(|name| SecurityProtocol::named(name));
    let is_plain = matches!(protocol, None | Some(Some(SecurityProtocol::Plaintext)));
    let mut addresses = Vec::new();
    for server in parsed.list(BOOTSTRAP) {
        let (listener, address) = server.split_once("://").unwrap_or(("", server));
        if is_plain
            && ["SSL", "SASL"].iter().any(|word| listener.to_ascii_uppercase().contains(word))
        {
            let reason = "it names a secured listener, and security.protocol is PLAINTEXT";
            return Err(ConfigProblem::invalid(BOOTSTRAP, reason));
        }
        addresses.push(address);
    }
    let addresses = addresses.join(",");
    match ClientConfig::new(&addresses).validate() {
        Ok(()) => Ok(addresses),
        Err(error) => Err(ConfigProblem::invalid(BOOTSTRAP, error)),
    }
}
