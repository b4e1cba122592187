//! Workers with different config topics may have the same `group.id`, such as the default, but
//! cannot share work. A worker rejected for this reason writes a record that moves all workers of
//! its config topic to a dedicated group.

use connect_group::Protocol;
use serde_json::json;
use tokio::sync::watch;

use crate::herder::cluster::SessionKeys;
use crate::kafka::LogRecord;
use crate::settings::WorkerConfig;

/// A config topic's dedicated group, and whether its workers have moved to it.
#[derive(Clone, Debug)]
pub(crate) struct DedicatedGroup {
    pub(crate) id: String,
    pub(crate) is_in_use: watch::Sender<bool>,
    record_key: String,
}

impl DedicatedGroup {
    pub(crate) fn new(config: &WorkerConfig) -> DedicatedGroup {
        DedicatedGroup {
            id: format!("{}-{}", config.group_id, config.config_topic),
            is_in_use: watch::Sender::new(false),
            record_key: format!("group-instead-of-{}", config.group_id),
        }
    }

    /// Returns whether Java workers may share this config topic. They would not move, so every task
    /// would run twice. Under the sessioned protocol, a topic they use has a session key.
    pub(crate) fn may_have_java_peers(protocol: Option<Protocol>, keys: &SessionKeys) -> bool {
        protocol != Some(Protocol::Sessioned) || keys.exists()
    }

    pub(crate) fn warn(&self) {
        tracing::warn!(
            "the worker joins the group {}, not its group.id, until the config topic has a tombstone for the key {}",
            self.id,
            self.record_key
        );
    }

    /// The record of the config topic that moves its workers.
    pub(crate) fn record(&self) -> (String, Option<String>) {
        (self.record_key.clone(), Some(json!({ "group.id": self.id }).to_string()))
    }

    /// Applies a config topic record. Returns `false` if it is of another kind.
    pub(crate) fn take(&self, record: &LogRecord) -> bool {
        let is_move = record.key.as_deref() == Some(self.record_key.as_bytes());
        if is_move {
            let is_in_use = record.value.is_some();
            self.is_in_use.send_if_modified(|was| std::mem::replace(was, is_in_use) != is_in_use);
        }
        is_move
    }
}
