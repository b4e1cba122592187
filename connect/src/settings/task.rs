//! The keys of a worker that only its tasks read.

use std::sync::Arc;
use std::time::Duration;

use super::budget::Budget;
use super::reserved::{READ_ONLY_TOPICS, Reserved};
use crate::api::HostPolicy;
use crate::api::config::{ConfigDef, ConfigKey, ConfigType, Importance, Parsed, Validator};
use crate::definitions::connector::{equals_ignore_case, one_of_any_case};

pub(crate) const EXACTLY_ONCE: &str = "exactly.once.source.support";
const BUFFER_MEMORY: &str = "tasks.buffer.memory";
const STALL_TIMEOUT_MS: &str = "task.stall.timeout.ms";

const DEFAULT_GROUP_ID: &str = "connect-cluster";
const MIN_BUFFER_MEMORY: i64 = 1 << 20;

pub(crate) fn task_def() -> ConfigDef {
    ConfigDef::new()
        .define(
            ConfigKey::with_default(EXACTLY_ONCE, ConfigType::String, "disabled")
                .doc(
                    Importance::High,
                    "'enabled': source tasks write their records and offsets in transactions. In \
                     a running group, set 'preparing' first.",
                )
                .check(Validator::Custom(|text| one_of_any_case(text, &["disabled", "preparing", "enabled"]))),
        )
        .define(
            ConfigKey::with_default(BUFFER_MEMORY, ConfigType::Long, "268435456")
                .doc(Importance::Medium, "Bytes that the producers and consumers of all tasks share for their buffers.")
                .check(Validator::at_least(MIN_BUFFER_MEMORY)),
        )
        .define(
            ConfigKey::with_default(STALL_TIMEOUT_MS, ConfigType::Long, "60000")
                .doc(
                    Importance::Low,
                    "How long a task that has work may make no progress before it is shown as stalled, in milliseconds.",
                )
                .check(Validator::at_least(1)),
        )
        .define(ConfigKey::with_default(READ_ONLY_TOPICS, ConfigType::List, "_schemas").doc(
            Importance::Medium,
            "Topics that connectors may not write, in addition to the worker's internal topics.",
        ))
        .define(allowed_hosts_key())
}

fn allowed_hosts_key() -> ConfigKey {
    let check = |text: &str| text.parse::<HostPolicy>().map(drop).map_err(|e| e.to_string());
    ConfigKey::with_default(HostPolicy::KEY, ConfigType::String, "public")
        .doc(Importance::Medium, "Hosts and networks that the HTTP source and sink may reach.")
        .check(Validator::Custom(check))
}

/// Parsed task settings. Clones share the budget.
#[derive(Clone, Debug)]
pub(crate) struct TaskSettings {
    /// Whether source tasks write in transactions.
    pub(crate) exactly_once: bool,
    /// The worker's group ID, which prefixes transactional IDs.
    pub(crate) group_id: Arc<parking_lot::Mutex<String>>,
    pub(crate) reserved: Reserved,
    pub(crate) host_policy: HostPolicy,
    pub(crate) stall_timeout: Duration,
    pub(crate) budget: Arc<Budget>,
    /// The id of the cluster's last recovery. It is known once the worker has read its config topic.
    pub(crate) recovery_id: Option<String>,
}

impl TaskSettings {
    pub(crate) fn new(parsed: &Parsed) -> TaskSettings {
        let number = |key| parsed.int(key).unwrap_or_default().unsigned_abs();
        TaskSettings {
            exactly_once: equals_ignore_case(parsed, EXACTLY_ONCE, "enabled"),
            group_id: Arc::new(DEFAULT_GROUP_ID.to_owned().into()),
            reserved: Reserved {
                read_only_topics: parsed.list(READ_ONLY_TOPICS).to_vec(),
                ..Reserved::default()
            },
            host_policy: parsed
                .text(HostPolicy::KEY)
                .and_then(|text| text.parse().ok())
                .unwrap_or_default(),
            stall_timeout: Duration::from_millis(number(STALL_TIMEOUT_MS)),
            budget: Budget::new(usize::try_from(number(BUFFER_MEMORY)).unwrap_or(usize::MAX)),
            recovery_id: None,
        }
    }
}
