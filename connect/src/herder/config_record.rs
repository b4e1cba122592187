//! Records of the config topic, in Kafka's format (`KafkaConfigBackingStore`).
//!
//! | key | value |
//! |---|---|
//! | `connector-<name>` | `{"properties":{…}}` |
//! | `task-<name>-<n>` | `{"properties":{…}}` |
//! | `commit-<name>` | `{"tasks":n}` |
//! | `target-state-<name>` | `{"state":"PAUSED","state.v2":"STOPPED"}` |
//! | `restart-connector-<name>` | `{"include-tasks":b,"only-failed":b}` |

use serde_json::{Value as Json, json};

use super::names::{TargetState, TaskId};
use crate::api::config::Config;

/// A record of the config topic. `None` stands for a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConfigRecord {
    Connector { name: String, config: Option<Config> },
    Task { id: TaskId, config: Config },
    Commit { name: String, tasks: u32 },
    TargetState { name: String, state: Option<TargetState> },
    Restart { name: String, include_tasks: bool, only_failed: bool },
}

/// A malformed config topic record, which is logged and skipped.
#[derive(Debug, thiserror::Error)]
#[error("the record {key} of the config topic is not in Kafka's format: {why}")]
pub struct ConfigRecordError {
    key: String,
    why: FormatError,
}

/// The way in which a record deviates from Kafka's format.
#[derive(Debug, thiserror::Error)]
enum FormatError {
    #[error("its value is not JSON")]
    NotJson,
    #[error("it has no value")]
    NoValue,
    #[error("it names no task")]
    NoTaskId,
    #[error("it has no number of tasks")]
    NoTaskCount,
    #[error("it has no known state")]
    UnknownState,
    #[error("it has no properties")]
    NoProperties,
    #[error("a property is not a string")]
    PropertyNotString,
}

const CONNECTOR: &str = "connector-";
const TASK: &str = "task-";
pub(super) const COMMIT: &str = "commit-";
const TARGET_STATE: &str = "target-state-";
const RESTART: &str = "restart-connector-";

impl ConfigRecord {
    /// Returns the records that change a connector's target state.
    pub(crate) fn for_target(name: &str, target: TargetState) -> Vec<Self> {
        let state = Self::TargetState { name: name.to_owned(), state: Some(target) };
        match target {
            // As in Kafka, a stopped connector has no tasks, so a resume cannot run outdated ones.
            TargetState::Stopped => vec![Self::Commit { name: name.to_owned(), tasks: 0 }, state],
            TargetState::Started | TargetState::Paused => vec![state],
        }
    }

    /// Parses a record. Returns `None` for session keys, fencing records, and log levels, which
    /// [`crate::loggers`] handles.
    ///
    /// # Errors
    /// If a record of a known kind has an invalid value.
    pub fn parse(
        key: &str,
        value: Option<&[u8]>,
    ) -> Result<Option<ConfigRecord>, ConfigRecordError> {
        let invalid = |reason| ConfigRecordError { key: key.to_owned(), why: reason };
        let json: Option<Json> = match value {
            None => None,
            Some(bytes) => {
                Some(serde_json::from_slice(bytes).map_err(|_| invalid(FormatError::NotJson))?)
            }
        };
        let record = if let Some(name) = key.strip_prefix(TARGET_STATE) {
            let state = json.as_ref().map(target_state).transpose().map_err(invalid)?;
            ConfigRecord::TargetState { name: name.to_owned(), state }
        } else if let Some(name) = key.strip_prefix(RESTART) {
            let json = json.ok_or_else(|| invalid(FormatError::NoValue))?;
            ConfigRecord::Restart {
                name: name.to_owned(),
                include_tasks: json["include-tasks"].as_bool().unwrap_or(false),
                only_failed: json["only-failed"].as_bool().unwrap_or(false),
            }
        } else if let Some(name) = key.strip_prefix(CONNECTOR) {
            let config = json.as_ref().map(properties).transpose().map_err(invalid)?;
            ConfigRecord::Connector { name: name.to_owned(), config }
        } else if let Some(id) = key.strip_prefix(TASK) {
            let (name, task) = id.rsplit_once('-').ok_or_else(|| invalid(FormatError::NoTaskId))?;
            let task = task.parse().map_err(|_| invalid(FormatError::NoTaskId))?;
            let json = json.ok_or_else(|| invalid(FormatError::NoValue))?;
            ConfigRecord::Task {
                id: TaskId::new(name, task),
                config: properties(&json).map_err(invalid)?,
            }
        } else if let Some(name) = key.strip_prefix(COMMIT) {
            let json = json.ok_or_else(|| invalid(FormatError::NoValue))?;
            let tasks = json["tasks"].as_u64().and_then(|tasks| u32::try_from(tasks).ok());
            let tasks = tasks.ok_or_else(|| invalid(FormatError::NoTaskCount))?;
            ConfigRecord::Commit { name: name.to_owned(), tasks }
        } else {
            return Ok(None);
        };
        Ok(Some(record))
    }

    /// The configurations of all tasks of a connector, and the commit that puts them into effect.
    pub(crate) fn task_records(name: &str, configs: Vec<Config>) -> Vec<ConfigRecord> {
        let tasks = u32::try_from(configs.len()).unwrap_or(u32::MAX);
        let task = |(task, config)| ConfigRecord::Task { id: TaskId::new(name, task), config };
        let commit = ConfigRecord::Commit { name: name.to_owned(), tasks };
        (0..tasks).zip(configs).map(task).chain([commit]).collect()
    }

    pub(crate) fn into_task_config(self) -> Option<Config> {
        if let ConfigRecord::Task { config, .. } = self { Some(config) } else { None }
    }

    /// Encodes the record's key and value.
    pub fn encode(&self) -> (String, Option<String>) {
        let properties = |config: &Config| json!({ "properties": config }).to_string();
        match self {
            ConfigRecord::Connector { name, config } => {
                (format!("{CONNECTOR}{name}"), config.as_ref().map(properties))
            }
            ConfigRecord::Task { id, config } => (format!("{TASK}{id}"), Some(properties(config))),
            ConfigRecord::Commit { name, tasks } => {
                (format!("{COMMIT}{name}"), Some(json!({ "tasks": tasks }).to_string()))
            }
            ConfigRecord::TargetState { name, state } => (
                format!("{TARGET_STATE}{name}"),
                state.map(|state| {
                    // Workers before 3.5 read only "state" and do not support STOPPED.
                    let old =
                        if state == TargetState::Started { state } else { TargetState::Paused };
                    json!({ "state": old.name(), "state.v2": state.name() }).to_string()
                }),
            ),
            ConfigRecord::Restart { name, include_tasks, only_failed } => (
                format!("{RESTART}{name}"),
                Some(
                    json!({ "include-tasks": include_tasks, "only-failed": only_failed })
                        .to_string(),
                ),
            ),
        }
    }
}

fn target_state(json: &Json) -> Result<TargetState, FormatError> {
    let word = json["state.v2"].as_str().or_else(|| json["state"].as_str());
    word.and_then(TargetState::parse).ok_or(FormatError::UnknownState)
}

fn properties(json: &Json) -> Result<Config, FormatError> {
    let Json::Object(properties) = &json["properties"] else {
        return Err(FormatError::NoProperties);
    };
    properties
        .iter()
        .filter(|(_, value)| !value.is_null())
        .map(|(key, value)| match value {
            Json::String(value) => Ok((key.clone(), value.clone())),
            _ => Err(FormatError::PropertyNotString),
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_match_kafka_and_round_trip() {
        let config = Config::from([("file".to_owned(), "a".to_owned())]);
        let task = TaskId::new("my-source-2", 1);
        for (record, key, value) in [
            (
                ConfigRecord::Connector { name: "a".into(), config: Some(config.clone()) },
                "connector-a",
                Some(r#"{"properties":{"file":"a"}}"#),
            ),
            (ConfigRecord::Connector { name: "a".into(), config: None }, "connector-a", None),
            (
                ConfigRecord::Task { id: task, config },
                "task-my-source-2-1",
                Some(r#"{"properties":{"file":"a"}}"#),
            ),
            (
                ConfigRecord::Commit { name: "a".into(), tasks: 2 },
                "commit-a",
                Some(r#"{"tasks":2}"#),
            ),
            (
                ConfigRecord::TargetState { name: "a".into(), state: Some(TargetState::Stopped) },
                "target-state-a",
                Some(r#"{"state":"PAUSED","state.v2":"STOPPED"}"#),
            ),
            (
                ConfigRecord::Restart { name: "a".into(), include_tasks: true, only_failed: false },
                "restart-connector-a",
                Some(r#"{"include-tasks":true,"only-failed":false}"#),
            ),
        ] {
            assert_eq!(record.encode(), (key.to_owned(), value.map(str::to_owned)));
            let back = ConfigRecord::parse(key, value.map(str::as_bytes)).unwrap();
            assert_eq!(back, Some(record));
        }
    }

    #[test]
    fn parses_legacy_records_and_skips_unknown_ones() {
        let old = ConfigRecord::parse("target-state-a", Some(br#"{"state":"PAUSED"}"#)).unwrap();
        let expected =
            ConfigRecord::TargetState { name: "a".into(), state: Some(TargetState::Paused) };
        assert_eq!(old, Some(expected));
        assert_eq!(ConfigRecord::parse("session-key", Some(b"{}")).unwrap(), None);
        for (key, value) in [
            ("connector-a", &b"{}"[..]),
            ("connector-a", b"nonsense"),
            ("task-a", b"{}"),
            ("task-a-x", br#"{"properties":{}}"#),
            ("commit-a", br#"{"tasks":-1}"#),
            ("target-state-a", br#"{"state":"SOMEWHAT"}"#),
            ("connector-a", br#"{"properties":{"a":1}}"#),
        ] {
            assert!(ConfigRecord::parse(key, Some(value)).is_err(), "{key}");
        }
        assert!(ConfigRecord::parse("commit-a", None).is_err());
    }
}
