//! [`Layout`]: the settings, and the place of a record.

use std::sync::Arc;

use connect_api::config::{Config, ConfigDef, ConfigProblem};
use connect_api::{DataError, SinkRecord, TopicPartition};

use crate::names::Names;
use crate::partitioner::Partitioner;
use crate::rotation::Limits;
use crate::{Compatibility, FileName, Rotation, escape, keys, names, time};

/// A record's destination.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Place {
    /// Path relative to the topic directory, without outer slashes: `partition=3`,
    /// `year=2026/month=12`.
    pub folder: String,
    /// The timestamp from `timestamp.extractor`, if the partitioner is time-based.
    pub time_ms: Option<i64>,
}

/// Directory, naming and rotation settings.
#[derive(Clone, Debug)]
pub struct Layout {
    topics_dir: String,
    pub(crate) partitioner: Partitioner,
    names: Names,
    limits: Arc<Limits>,
    compatibility: Compatibility,
}

impl Layout {
    /// Defines `topics.dir`, `flush.size`, `partitioner.class`, `schema.compatibility` and related
    /// keys.
    pub fn config_def() -> ConfigDef {
        keys::def()
    }

    /// # Errors
    /// If any key of [`Layout::config_def`] is invalid.
    pub fn parse(config: &Config) -> Result<Layout, Vec<ConfigProblem>> {
        let (parsed, problems) = keys::def().parse(config);
        if !problems.is_empty() {
            return Err(problems);
        }
        let read = || {
            let zone = time::zone(&parsed)?;
            let topics_dir =
                names::normalize_dir(parsed.text(keys::TOPICS_DIR).unwrap_or_default());
            Ok(Layout {
                topics_dir: topics_dir
                    .map_err(|reason| ConfigProblem::invalid(keys::TOPICS_DIR, reason))?,
                partitioner: Partitioner::new(&parsed, &zone)?,
                names: Names::new(&parsed),
                limits: Arc::new(Limits::new(&parsed, zone)),
                compatibility: Compatibility::new(&parsed)?,
            })
        };
        read().map_err(|problem| vec![problem])
    }

    /// Returns `topics.dir` without leading or trailing slashes. May be empty.
    pub fn topics_dir(&self) -> &str {
        &self.topics_dir
    }

    /// Returns the topic's directory, such as `topics/orders`.
    pub fn topic_folder(&self, topic: &str) -> String {
        match self.topics_dir.as_str() {
            "" => escape(topic).into_owned(),
            dir => format!("{dir}/{}", escape(topic)),
        }
    }

    /// # Errors
    /// When the record lacks the field or the time that the partitioner needs.
    pub fn place(&self, record: &SinkRecord, now_ms: i64) -> Result<Place, DataError> {
        let location = self.partitioner.locate(record, now_ms)?;
        Ok(Place {
            folder: self.partitioner.directory(record, location)?,
            time_ms: location.time_ms,
        })
    }

    /// Returns whether the partitioner reads values, and therefore cannot place tombstones.
    pub fn reads_values(&self) -> bool {
        self.partitioner.reads_values()
    }

    /// Returns the Hive partition columns: the name before `=` in each path segment. Returns `None`
    /// if a segment has no name.
    pub fn partition_columns(&self) -> Option<Vec<String>> {
        self.partitioner.columns()
    }

    /// `orders+3+0000000120.avro`, or with the last offset `orders+3+0000000120+0000000129.avro`.
    pub fn file_name(
        &self,
        partition: &TopicPartition,
        first: i64,
        last: Option<i64>,
        extension: &str,
    ) -> String {
        self.names.write(partition, first, last, extension)
    }

    /// Parses a name from [`Layout::file_name`] for `topic`, with any extension and offset width.
    pub fn parse_file_name(&self, topic: &str, name: &str) -> Option<FileName> {
        self.names.read(topic, name)
    }

    /// Creates the rotation state for one Kafka partition.
    pub fn rotation(&self) -> Rotation {
        Rotation::new(Arc::clone(&self.limits))
    }

    pub fn compatibility(&self) -> Compatibility {
        self.compatibility
    }
}
