//! Worker keys for group membership (Kafka's `DistributedConfig`).

use connect_group::Protocol;

use super::task::EXACTLY_ONCE;
use crate::api::config::{
    ConfigDef, ConfigKey, ConfigProblem, ConfigType, Importance, Parsed, Validator,
};
use crate::definitions::connector::equals_ignore_case;

const PROTOCOL: &str = "connect.protocol";
const SESSION_TIMEOUT_MS: &str = "session.timeout.ms";
const HEARTBEAT_INTERVAL_MS: &str = "heartbeat.interval.ms";
const REBALANCE_TIMEOUT_MS: &str = "rebalance.timeout.ms";
const MAX_DELAY_MS: &str = "scheduled.rebalance.max.delay.ms";
const SYNC_TIMEOUT_MS: &str = "worker.sync.timeout.ms";
const INSTANCE_NAME: &str = "worker.instance.name";
const KEY_TTL_MS: &str = "inter.worker.key.ttl.ms";

pub(crate) fn group_def() -> ConfigDef {
    let millis = |name, default: &str, min, doc: &str| {
        let key = ConfigKey::with_default(name, ConfigType::Int, default);
        key.doc(Importance::Low, doc).check(Validator::at_least(min))
    };
    ConfigDef::new()
        .define(ConfigKey::with_default(PROTOCOL, ConfigType::String, "sessioned").doc(
            Importance::Low,
            "The newest protocol that the worker offers its group: eager, compatible or sessioned.",
        ))
        .define(millis(
            SESSION_TIMEOUT_MS,
            "10000",
            1,
            "How long the group waits for a worker that sends no heartbeats, in milliseconds.",
        ))
        .define(millis(
            HEARTBEAT_INTERVAL_MS,
            "1000",
            1,
            "How often the worker sends a heartbeat, in milliseconds. Kafka's default is 3000.",
        ))
        .define(millis(
            REBALANCE_TIMEOUT_MS,
            "60000",
            1,
            "How long a rebalance waits for a worker to stop what was revoked and join again, in milliseconds.",
        ))
        .define(millis(
            MAX_DELAY_MS,
            "0",
            0,
            "How long the connectors and tasks of a lost worker wait for it to return, in milliseconds. Kafka's default \
             is 300000.",
        ))
        .define(millis(
            SYNC_TIMEOUT_MS,
            "3000",
            1,
            "How long the worker may take to read the config topic to its end in a rebalance, in milliseconds.",
        ))
        .define(ConfigKey::optional(INSTANCE_NAME, ConfigType::String).doc(
            Importance::Low,
            "The name that identifies the worker in its group across restarts; by default its \
             host and address. It must be unique among running workers.",
        ))
        .define(millis(
            KEY_TTL_MS,
            "3600000",
            0,
            "The lifetime of the key that signs requests between workers, in milliseconds; 0 disables rotation.",
        ))
}

#[derive(Clone, Debug)]
pub(crate) struct GroupSettings {
    pub(crate) protocol: Protocol,
    pub(crate) session_timeout_ms: u32,
    pub(crate) heartbeat_interval_ms: u32,
    pub(crate) rebalance_timeout_ms: u32,
    pub(crate) max_delay_ms: u32,
    pub(crate) sync_timeout_ms: u32,
    pub(crate) key_ttl_ms: u64,
    /// Whether the leader writes the config topic in transactions, as exactly-once sources need it
    /// to.
    pub(crate) fences_leaders: bool,
    pub(crate) instance_name: Option<String>,
}

impl GroupSettings {
    pub(super) fn new(parsed: &Parsed) -> Result<GroupSettings, Vec<ConfigProblem>> {
        let millis = |key| parsed.int(key).and_then(|ms| u32::try_from(ms).ok()).unwrap_or(0);
        let reject = |key: &str, reason: &str| {
            Err(vec![ConfigProblem { key: key.to_owned(), message: format!("{key} {reason}") }])
        };
        let Some(protocol) = parsed.text(PROTOCOL).and_then(Protocol::from_config) else {
            return reject(PROTOCOL, "must be eager, compatible or sessioned");
        };
        let settings = GroupSettings {
            protocol,
            session_timeout_ms: millis(SESSION_TIMEOUT_MS),
            heartbeat_interval_ms: millis(HEARTBEAT_INTERVAL_MS),
            rebalance_timeout_ms: millis(REBALANCE_TIMEOUT_MS),
            max_delay_ms: millis(MAX_DELAY_MS),
            sync_timeout_ms: millis(SYNC_TIMEOUT_MS),
            key_ttl_ms: millis(KEY_TTL_MS).into(),
            fences_leaders: !equals_ignore_case(parsed, EXACTLY_ONCE, "disabled"),
            instance_name: parsed
                .text(INSTANCE_NAME)
                .filter(|name| !name.is_empty())
                .map(str::to_owned),
        };
        // The lease lasts 90% of the shorter timeout.
        let timeout_ms = settings.session_timeout_ms.min(settings.rebalance_timeout_ms);
        if u64::from(settings.heartbeat_interval_ms) * 10 >= u64::from(timeout_ms) * 9 {
            let reason =
                "must be below nine tenths of session.timeout.ms and of rebalance.timeout.ms";
            return reject(HEARTBEAT_INTERVAL_MS, reason);
        }
        Ok(settings)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heartbeat_interval_must_be_shorter_than_lease() {
        let is_valid = |key: &str, value: &str| {
            let (parsed, _) = group_def().parse(&[(key.to_owned(), value.to_owned())].into());
            GroupSettings::new(&parsed).is_ok()
        };
        assert!(is_valid(HEARTBEAT_INTERVAL_MS, "6000"));
        assert!(!is_valid(HEARTBEAT_INTERVAL_MS, "9000"));
        assert!(!is_valid(REBALANCE_TIMEOUT_MS, "1100"));
    }
}
