//! The configuration keys of a worker (Kafka's `WorkerConfig` and `DistributedConfig`).

use std::time::Duration;

use super::group::{GroupSettings, group_def};
use super::task::{TaskSettings, task_def};
use crate::api::config::{
    Config, ConfigDef, ConfigKey, ConfigProblem, ConfigType, Importance, Parsed, Validator,
};
use crate::definitions::connector::{HEADER_CONVERTER, KEY_CONVERTER, VALUE_CONVERTER};
use crate::plugins::Plugins;
use crate::providers::{PROVIDERS, Providers, Resolved};

const OFFSET_FLUSH_INTERVAL_MS: &str = "offset.flush.interval.ms";
const GRACEFUL_TIMEOUT_MS: &str = "task.shutdown.graceful.timeout.ms";
const TOPIC_CREATION: &str = "topic.creation.enable";
const TOPIC_TRACKING: &str = "topic.tracking.enable";
const TOPIC_RESET: &str = "topic.tracking.allow.reset";
const JAVASCRIPT_ALLOWED: &str = "javascript.allowed";
const RECOVERY_ID: &str = "recovery.id";

const FILES_OUTSIDE: &str = "files.outside.allowed";
const VALIDATION_TIMEOUT_MS: &str = "connector.validation.timeout.ms";
pub(crate) const ADMIN_LISTENERS: &str = "admin.listeners";
const ALLOW_ORIGIN: &str = "access.control.allow.origin";
const ALLOW_METHODS: &str = "access.control.allow.methods";

/// Defines the worker keys.
pub fn worker_def() -> ConfigDef {
    let converter = |name, default: &str, doc: &str| {
        ConfigKey::with_default(name, ConfigType::Class, default).doc(Importance::High, doc)
    };
    ConfigDef::new()
        .define(converter(
            KEY_CONVERTER,
            "org.apache.kafka.connect.json.JsonConverter",
            "Converter of keys for connectors that name none. Kafka has no default.",
        ))
        .define(converter(
            VALUE_CONVERTER,
            "org.apache.kafka.connect.json.JsonConverter",
            "Converter of values for connectors that name none. Kafka has no default.",
        ))
        .define(converter(
            HEADER_CONVERTER,
            "org.apache.kafka.connect.storage.SimpleHeaderConverter",
            "Converter of header values for connectors that name none.",
        ))
        .define(
            ConfigKey::with_default(OFFSET_FLUSH_INTERVAL_MS, ConfigType::Long, "1000")
                .doc(
                    Importance::Low,
                    "How often tasks commit offsets, in milliseconds. Kafka's default is 60000; a shorter interval \
                     repeats less after a crash.",
                )
                .check(Validator::at_least(1)),
        )
        .define(
            ConfigKey::with_default(GRACEFUL_TIMEOUT_MS, ConfigType::Long, "5000")
                .doc(
                    Importance::Low,
                    "How long a task may take to stop before it is abandoned, in milliseconds.",
                )
                .check(Validator::at_least(0)),
        )
        .define(ConfigKey::with_default(TOPIC_CREATION, ConfigType::Boolean, "true").doc(
            Importance::Low,
            "Whether sources with topic.creation.default.* create their topics.",
        ))
        .define(ConfigKey::with_default(TOPIC_TRACKING, ConfigType::Boolean, "true").doc(
            Importance::Low,
            "Whether to track the topics that each connector uses.",
        ))
        .define(ConfigKey::with_default(TOPIC_RESET, ConfigType::Boolean, "true").doc(
            Importance::Low,
            "Whether a request may reset the tracked topics.",
        ))
        .define(ConfigKey::with_default(PROVIDERS, ConfigType::List, "").doc(
            Importance::Low,
            "Names of config providers. Each has a class in config.providers.NAME.class.",
        ))
        .define(ConfigKey::with_default(JAVASCRIPT_ALLOWED, ConfigType::Boolean, "false").doc(
            Importance::Medium,
            "Whether connectors may use the JavaScript transformation, which runs their authors' code in the worker.",
        ))
        .define(ConfigKey::optional(RECOVERY_ID, ConfigType::String).doc(
            Importance::Low,
            "Identifies a recovery of the cluster. The first worker with a new value stops all connectors. \
             After a failover to a standby, it is or ends with `failover-N`, which stays the same in both clusters.",
        ))
        .extend(group_def())
        .extend(task_def())
        .extend(rest_def())
}

fn rest_def() -> ConfigDef {
    ConfigDef::new()
        .define(ConfigKey::optional(http_login::AUTHENTICATION, ConfigType::String).doc(
            Importance::High,
            "With cluster, the REST API uses TLS, authenticates the cluster's users, and \
             enforces its ACLs. With optional, requests without TLS also have full access. If \
             unset or none, the API is open.",
        ))
        .define(ConfigKey::with_default(FILES_OUTSIDE, ConfigType::Boolean, "false").doc(
            Importance::Medium,
            "Whether connectors created over REST may use files outside the worker's files directory.",
        ))
        .define(
            ConfigKey::with_default(VALIDATION_TIMEOUT_MS, ConfigType::Int, "30000")
                .doc(
                    Importance::Low,
                    "How long a connector may take to check a configuration against its system, in milliseconds.",
                )
                .check(Validator::at_least(1)),
        )
        .define(ConfigKey::optional(ADMIN_LISTENERS, ConfigType::List).doc(
            Importance::Low,
            "Where /admin/loggers is served, for example http://127.0.0.1:8084. Without this key it is part of the REST API; \
             an empty value turns it off.",
        ))
        .define(ConfigKey::with_default(ALLOW_ORIGIN, ConfigType::List, "").doc(
            Importance::Low,
            "Origins whose web pages may use the REST API, for example http://ui.example.com; * stands for all.",
        ))
        .define(ConfigKey::with_default(ALLOW_METHODS, ConfigType::List, "GET,POST,HEAD").doc(
            Importance::Low,
            "The methods that pages of these origins may use.",
        ))
}

/// A worker's settings that tasks need.
#[derive(Clone, Debug)]
pub struct WorkerSettings {
    /// The original configuration, used for converter defaults.
    pub properties: Config,
    pub offset_flush_interval: Duration,
    pub graceful_timeout: Duration,
    pub topic_creation: bool,
    pub topic_tracking: bool,
    pub topic_reset: bool,
    /// Whether connectors created over REST may use files outside the worker's directory.
    pub files_outside: bool,
    /// Listeners for `/admin`. With `None`, it shares the REST API's listener.
    pub admin_listeners: Option<Vec<String>>,
    /// Allowed CORS origins and methods.
    pub allowed_origins: Vec<String>,
    pub allowed_methods: Vec<String>,
    pub(crate) tasks: TaskSettings,
    validation_timeout: Duration,
    group: GroupSettings,
    providers: Providers,
    parsed: Parsed,
}

impl WorkerSettings {
    /// # Errors
    /// If any key is invalid.
    pub fn new(properties: Config) -> Result<WorkerSettings, Vec<ConfigProblem>> {
        let (parsed, problems) = worker_def().parse(&properties);
        if !problems.is_empty() {
            return Err(problems);
        }
        let millis = |key| {
            let millis = parsed.int(key).and_then(|millis| u64::try_from(millis).ok());
            Duration::from_millis(millis.unwrap_or_default())
        };
        let listeners = properties.get(ADMIN_LISTENERS);
        let listeners = listeners.map(|_| parsed.list(ADMIN_LISTENERS).to_vec());
        Ok(WorkerSettings {
            offset_flush_interval: millis(OFFSET_FLUSH_INTERVAL_MS),
            graceful_timeout: millis(GRACEFUL_TIMEOUT_MS),
            topic_creation: parsed.is_true(TOPIC_CREATION),
            topic_tracking: parsed.is_true(TOPIC_TRACKING),
            topic_reset: parsed.is_true(TOPIC_RESET),
            files_outside: parsed.is_true(FILES_OUTSIDE),
            admin_listeners: listeners,
            allowed_origins: parsed.list(ALLOW_ORIGIN).to_vec(),
            allowed_methods: parsed.list(ALLOW_METHODS).to_vec(),
            tasks: TaskSettings::new(&parsed),
            validation_timeout: millis(VALIDATION_TIMEOUT_MS),
            group: GroupSettings::new(&parsed)?,
            providers: Providers::default(),
            properties,
            parsed,
        })
    }

    /// Like [`WorkerSettings::new`], with the config providers that the properties define and may
    /// reference.
    pub(crate) fn with_providers(
        plugins: &Plugins,
        properties: Config,
    ) -> Result<WorkerSettings, Vec<ConfigProblem>> {
        let (providers, Resolved { config, redactor }) =
            Providers::from_worker_config(plugins, properties)?;
        let settings =
            WorkerSettings::new(config).map_err(|problems| redactor.redact_problems(problems))?;
        Ok(WorkerSettings { providers, ..settings })
    }

    pub(crate) fn group(&self) -> &GroupSettings {
        &self.group
    }

    pub(crate) fn providers(&self) -> &Providers {
        &self.providers
    }

    pub(crate) fn allows_javascript(&self) -> bool {
        self.parsed.is_true(JAVASCRIPT_ALLOWED)
    }

    pub(crate) fn recovery_id(&self) -> Option<&str> {
        self.parsed.text(RECOVERY_ID).filter(|id| !id.is_empty())
    }

    pub(crate) fn validation_timeout(&self) -> Duration {
        self.validation_timeout
    }

    /// Returns the configured or default converter class.
    pub fn converter_class(&self, key: &str) -> &str {
        self.parsed.text(key).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn applies_defaults_and_rejects_invalid_values() {
        let settings = WorkerSettings::new(Config::new()).unwrap();
        assert_eq!(settings.offset_flush_interval, Duration::from_secs(1));
        assert!(settings.converter_class("key.converter").ends_with("JsonConverter"));
        let invalid = Config::from([(OFFSET_FLUSH_INTERVAL_MS.to_owned(), "soon".to_owned())]);
        let problems = WorkerSettings::new(invalid).unwrap_err();
        assert_eq!(problems[0].key, OFFSET_FLUSH_INTERVAL_MS);
    }
}
