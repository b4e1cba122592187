//! `org.apache.kafka.connect.file.FileStreamSourceConnector`: each line of a text file becomes a
//! record.
//!
//! As in Kafka, the source partition is `{"filename": <file>}` and the offset is
//! `{"position": <byte>}`. Records have no key, and the value is the line as a string without its
//! terminator (`\n`, `\r\n` or `\r`). Only terminated lines are delivered. The task waits for a
//! missing file and reports that in its status. An unreadable file fails the task. See
//! [`super::reader`] for truncated or replaced files. The `encoding` key and the offset checksum
//! ([`super::offset`]) are extensions.

use super::offset::FileOffset;
use super::source_task::FileStreamSourceTask;
use super::text;
use super::{FILE, check_file, non_empty_value};
use crate::api::config::{Config, ConfigDef, ConfigKey, ConfigType, Importance, Validator};
use crate::api::{
    ConnectError, Connector, ExactlyOnceSupport, OffsetMap, SourceConnector, SourceTask, Uses,
};

pub(super) const TOPIC: &str = "topic";
pub(super) const BATCH_SIZE: &str = "batch.size";
pub(super) const ENCODING: &str = "encoding";
pub(super) const FILENAME: &str = "filename";

const MAX_BATCH_SIZE: i64 = 100_000;

/// Tails one file with one task.
#[derive(Clone, Copy, Debug)]
pub struct FileStreamSourceConnector;

/// A source for complete files, which also delivers an unterminated last line. Used by
/// `vltava up --once`.
#[derive(Clone, Copy, Debug)]
pub struct FinishedFileSourceConnector;

impl Connector for FinishedFileSourceConnector {
    fn config_def(&self) -> ConfigDef {
        FileStreamSourceConnector.config_def()
    }

    fn file_keys(&self) -> &'static [&'static str] {
        &[FILE]
    }

    fn uses(&self, config: &Config) -> Uses {
        FileStreamSourceConnector.uses(config)
    }

    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        FileStreamSourceConnector.task_configs(config, max_tasks)
    }

    fn task_class(&self) -> &'static str {
        FileStreamSourceConnector.task_class()
    }
}

impl SourceConnector for FinishedFileSourceConnector {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(FileStreamSourceTask::new(true))
    }

    fn exactly_once_support(&self, config: &Config) -> ExactlyOnceSupport {
        FileStreamSourceConnector.exactly_once_support(config)
    }

    fn alter_offsets(
        &self,
        config: &Config,
        offsets: &[(OffsetMap, Option<OffsetMap>)],
    ) -> Result<(), ConnectError> {
        FileStreamSourceConnector.alter_offsets(config, offsets)
    }
}

impl Connector for FileStreamSourceConnector {
    fn config_def(&self) -> ConfigDef {
        ConfigDef::new()
            .define(
                ConfigKey::required(FILE, ConfigType::String)
                    .doc(
                        Importance::High,
                        "The text file to follow. A relative path is resolved against the \
                         worker's files directory.",
                    )
                    .check(Validator::Custom(check_file)),
            )
            .define(
                ConfigKey::required(TOPIC, ConfigType::String)
                    .doc(Importance::High, "The topic to write the lines to.")
                    .check(Validator::NonEmpty),
            )
            .define(
                ConfigKey::with_default(BATCH_SIZE, ConfigType::Int, "2000")
                    .doc(Importance::Low, "The maximum number of lines per read.")
                    .check(Validator::Range { min: Some(1), max: Some(MAX_BATCH_SIZE) }),
            )
            .define(
                ConfigKey::optional(ENCODING, ConfigType::String)
                    .doc(
                        Importance::Low,
                        "The encoding of the file, for example ISO-8859-1 (read as windows-1252), windows-1250 or \
                         Shift_JIS. A byte order mark at the file's beginning wins over it. A line that is not in this \
                         encoding makes the task FAILED. Without this key the file is read as UTF-8, and U+FFFD takes the \
                         place of bytes that are not.",
                    )
                    .check(Validator::Custom(|name| text::encoding(name).map(|_| ()))),
            )
    }

    fn file_keys(&self) -> &'static [&'static str] {
        &[FILE]
    }

    fn uses(&self, config: &Config) -> Uses {
        Uses {
            topics_written: non_empty_value(config, TOPIC),
            files_read: non_empty_value(config, FILE),
            ..Uses::default()
        }
    }

    fn task_configs(&self, config: &Config, _max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        // A single task preserves line order.
        Ok(vec![config.clone()])
    }

    fn task_class(&self) -> &'static str {
        "org.apache.kafka.connect.file.FileStreamSourceTask"
    }
}

impl SourceConnector for FileStreamSourceConnector {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(FileStreamSourceTask::new(false))
    }

    /// Each line has a unique offset.
    fn exactly_once_support(&self, _config: &Config) -> ExactlyOnceSupport {
        ExactlyOnceSupport::Supported
    }

    fn alter_offsets(
        &self,
        _config: &Config,
        offsets: &[(OffsetMap, Option<OffsetMap>)],
    ) -> Result<(), ConnectError> {
        for (partition, offset) in offsets {
            if !partition.get(FILENAME).is_some_and(serde_json::Value::is_string) {
                return Err(ConnectError::fatal(
                    "Partition objects for this connector must have the key \"filename\" with a string",
                ));
            }
            let Some(offset) = offset else { continue };
            if FileOffset::read(offset).is_none() {
                return Err(ConnectError::fatal(
                    "Offset objects for this connector must have the key \"position\" with a non-negative whole number",
                ));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_malformed_offsets() {
        let map = |text: &str| serde_json::from_str::<OffsetMap>(text).unwrap();
        let check = |partition: &str, offset: Option<&str>| {
            let offsets = [(map(partition), offset.map(map))];
            FileStreamSourceConnector.alter_offsets(&Config::new(), &offsets).is_ok()
        };
        assert!(check(r#"{"filename":"a"}"#, Some(r#"{"position":3}"#)));
        assert!(check(r#"{"filename":"a"}"#, None));
        assert!(!check(r#"{"file":"a"}"#, None));
        assert!(!check(r#"{"filename":"a"}"#, Some(r#"{"position":-3}"#)));
        assert!(!check(r#"{"filename":"a"}"#, Some(r#"{"line":3}"#)));
    }
}
