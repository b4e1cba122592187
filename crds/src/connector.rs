//! `Connector`: a connector that runs on a group of Connect workers.
//!
//! [`resource`] is the kind. [`Connector`] and [`ConnectorSpec`] of this module itself are those of release 0.1.

pub mod details;
pub(crate) mod kind;
pub mod resource;
pub(crate) mod rules;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[allow(deprecated)]
pub use crate::compat::connector::{Connector, ConnectorSpec};
use crate::condition::Condition;

/// Keys that have fields of their own, so that `config` may not set them.
pub const OPERATOR_KEYS: &[&str] = &["connector.class", "name", "tasks.max"];

/// What a connector should do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ConnectorState {
    #[default]
    Running,
    Paused,
    Stopped,
}

impl ConnectorState {
    /// Kafka Connect's word for it: `RUNNING`, `PAUSED` or `STOPPED`.
    #[must_use]
    pub fn as_kafka(self) -> &'static str {
        match self {
            Self::Running => "RUNNING",
            Self::Paused => "PAUSED",
            Self::Stopped => "STOPPED",
        }
    }
}

/// What the connector is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(transform = details::add_to)]
pub struct ConnectorStatus {
    /// The `metadata.generation` that this status speaks of.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// `Ready`, `Reconciling` and `Stalled`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// State that the workers report, in Kafka Connect's words, such as `RUNNING`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<String>,
    /// Running tasks of all, as `1/1`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tasks_running: Option<String>,
    /// One entry a task.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["id"]))]
    pub tasks: Vec<TaskStatus>,
}

/// What one task is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TaskStatus {
    /// Number of the task, from 0.
    pub id: i32,
    /// State that the workers report, in Kafka Connect's words.
    pub state: String,
    /// Worker that runs it, as `host:port`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub worker: Option<String>,
    /// First line of the trace, if the task failed, without values of secret keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trace: Option<String>,
}
