//! The description of a restore.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The names of [`Target::allows_partial`], for messages.
pub const ALLOW_PARTIAL: &str =
    "allowPartial (--allow-partial, archive.recovery.allow.partial=true)";

/// Restores topics into a running cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RestoreRequest {
    pub source: Source,
    pub target: Target,
    pub topics: Vec<TopicSelection>,
}

/// The archive to restore from.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Source {
    /// The cluster's own archive, at `archive.url`.
    #[default]
    Own,
    /// Another cluster's archive, at `archive.recovery.url`.
    Recovery,
}

/// Selects a restore point. The default is the newest complete one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Target {
    /// The point of this backup.
    pub backup: Option<String>,
    /// The last point at or before this Unix time.
    pub time_ms: Option<i64>,
    /// Whether to accept a point at which some partitions are behind, or transactions are split, and
    /// to skip records whose objects are lost.
    pub allows_partial: bool,
}

impl Target {
    /// Returns whether both name the same backup or time.
    pub fn selects_same_point(&self, other: &Self) -> bool {
        self.backup == other.backup && self.time_ms == other.time_ms
    }
}

/// A topic to restore.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TopicSelection {
    /// The topic's name at the restore point.
    pub name: String,
    /// The name of the new topic, if it differs.
    pub new_name: Option<String>,
    /// Overrides of the topic's archived configs.
    pub configs: BTreeMap<String, String>,
}
