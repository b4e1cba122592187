//! Unsupported Kafka worker keys.
//!
//! A key is rejected if ignoring it would weaken security or change the data read or written. Other
//! keys produce a warning. Messages never include potentially secret values.

use client::{ClientSecurity, ConsumerConfig, ProducerConfig};

use super::Mode;
use super::keys::{BOOTSTRAP, DEFAULT_BOOTSTRAP};
use super::listener::NO_TLS;
use crate::config::{Config, ConfigDef, ConfigProblem};
use crate::settings::group::group_def;
use crate::settings::topics::is_topic_config;
use crate::tasks::overrides::policy::{ALLOWLIST, POLICY};
use crate::tasks::overrides::{SettingError, set_consumer, set_producer};

const UNKNOWN_SECURITY: &str = "this worker has no such security setting";
const PARTITIONING_REASON: &str = "this worker's producers choose a record's partition by its key";

/// Prefixes of keys that converters and providers read.
const PLUGIN_PREFIXES: [&str; 4] =
    ["key.converter.", "value.converter.", "header.converter.", "config.providers."];
const CLIENT_PREFIXES: [&str; 3] = ["producer.", "consumer.", "admin."];

enum KeySupport {
    /// The worker already behaves as the key specifies.
    Satisfied,
    NoEffect(&'static str),
    Rejected(String),
}

/// Checks each key that `def` does not define or `mode` does not use.
pub(super) fn check(
    mode: Mode,
    def: &ConfigDef,
    config: &Config,
    problems: &mut Vec<ConfigProblem>,
    warnings: &mut Vec<ConfigProblem>,
) {
    let bootstrap = config.get(BOOTSTRAP).map_or(DEFAULT_BOOTSTRAP, |servers| servers.trim());
    let group = group_def();
    for (key, value) in config {
        let problem = |message| ConfigProblem { key: key.clone(), message };
        let is_distributed_only = group.key(key).is_some() || is_topic_config(key);
        let outcome = if is_distributed_only && mode == Mode::Standalone {
            KeySupport::NoEffect("a standalone worker has no group and no internal topics")
        } else if is_distributed_only || def.key(key).is_some() {
            KeySupport::Satisfied
        } else {
            key_support(key, value.trim(), bootstrap)
        };
        match outcome {
            KeySupport::Satisfied => {}
            KeySupport::NoEffect(reason) => {
                warnings.push(problem(format!("{key} has no effect: {reason}")));
            }
            KeySupport::Rejected(reason) => {
                problems.push(problem(format!("{key} is rejected: {reason}")));
            }
        }
    }
}

fn key_support(key: &str, value: &str, bootstrap: &str) -> KeySupport {
    if PLUGIN_PREFIXES.iter().any(|prefix| key.starts_with(prefix)) {
        return KeySupport::Satisfied;
    }
    let allow_only = |allowed: &[&str], reason: &str| {
        let is_allowed = allowed.iter().any(|allowed| allowed.eq_ignore_ascii_case(value));
        if is_allowed { KeySupport::Satisfied } else { KeySupport::Rejected(reason.to_owned()) }
    };
    let lower = key.to_ascii_lowercase();
    let name =
        CLIENT_PREFIXES.iter().find_map(|client| lower.strip_prefix(client)).unwrap_or(&lower);
    let has = |word| name.split(['.', '_']).any(|part| part == word);
    match name {
        _ if key == lower && ClientSecurity::is_key(name) => KeySupport::Satisfied,
        _ if key == POLICY || key == ALLOWLIST || http_login::is_key(key) => KeySupport::Satisfied,
        _ if name.ends_with("security.protocol") => allow_only(&["PLAINTEXT"], UNKNOWN_SECURITY),
        _ if name.starts_with("listeners.https.") => allow_only(&[""], NO_TLS),
        _ if has("ssl") || has("sasl") || has("security") => allow_only(&[""], UNKNOWN_SECURITY),
        "rest.extension.classes" => {
            allow_only(&[""], "this worker has no REST extensions, and so no authentication")
        }
        "response.http.headers.config" => {
            allow_only(&[""], "this worker adds no headers to its responses")
        }
        POLICY => allow_only(&["All"], "write the key in lower case, without a prefix"),
        "inter.worker.key.generation.algorithm"
        | "inter.worker.signature.algorithm"
        | "inter.worker.verification.algorithms" => {
            allow_only(&["HmacSHA256"], "workers sign their requests with HmacSHA256")
        }
        "inter.worker.key.size" => allow_only(&["", "256"], "session keys have 256 bits"),
        BOOTSTRAP => {
            allow_only(&[bootstrap], "all clients of this worker use the same bootstrap.servers")
        }
        "internal.key.converter" | "internal.value.converter" => allow_only(
            &["org.apache.kafka.connect.json.JsonConverter", "JsonConverter"],
            "this worker keeps offsets and configurations as JSON",
        ),
        "internal.key.converter.schemas.enable" | "internal.value.converter.schemas.enable" => {
            allow_only(&["false"], "this worker keeps offsets and configurations without schemas")
        }
        "group.id" if lower.starts_with("consumer.") => {
            allow_only(&[""], "each sink keeps its offsets in the group connect-NAME")
        }
        "partitioner.class" if lower.starts_with("producer.") => {
            allow_only(&[""], PARTITIONING_REASON)
        }
        "partitioner.ignore.keys" if lower.starts_with("producer.") => {
            allow_only(&["false"], PARTITIONING_REASON)
        }
        "interceptor.classes" if name != lower => {
            allow_only(&[""], "this worker's clients have no interceptors")
        }
        "plugin.path" | "plugin.discovery" => {
            KeySupport::NoEffect("plugins are built into this worker")
        }
        _ => client_setting(key, value),
    }
}

/// Validates a producer or consumer key like a connector override.
fn client_setting(key: &str, value: &str) -> KeySupport {
    let (client, name) = key.split_once('.').unwrap_or_default();
    let result = match client {
        "producer" => set_producer(&mut ProducerConfig::default(), name, value),
        "consumer" => set_consumer(&mut ConsumerConfig::default(), name, value),
        _ => return KeySupport::NoEffect("this worker has no such setting in this mode"),
    };
    match result {
        Ok(()) => KeySupport::Satisfied,
        Err(invalid @ SettingError::Invalid { .. }) => KeySupport::Rejected(invalid.to_string()),
        Err(SettingError::Unknown { .. }) => {
            KeySupport::NoEffect("this worker's clients have no such setting")
        }
    }
}
