//! The configuration keys.

use connect_api::config::ConfigType::{Boolean, Class, Int, List, Long, String as Text};
use connect_api::config::Importance::{High, Low, Medium};
use connect_api::config::{ConfigDef, ConfigKey, Validator};

pub(crate) const TOPICS_DIR: &str = "topics.dir";
pub(crate) const FILE_DELIMITER: &str = "file.delim";
pub(crate) const OFFSET_WIDTH: &str = "filename.offset.zero.pad.width";
pub(crate) const FLUSH_SIZE: &str = "flush.size";
pub(crate) const ROTATE_BYTES: &str = "rotate.size.bytes";
pub(crate) const ROTATE_INTERVAL: &str = "rotate.interval.ms";
pub(crate) const ROTATE_SCHEDULE: &str = "rotate.schedule.interval.ms";
pub(crate) const ROTATE_IDLE: &str = "rotate.idle.ms";
pub(crate) const ROTATE_ON_CHANGE: &str = "rotate.file.on.partition.change";
pub(crate) const MAX_OPEN_FILES: &str = "partitioner.max.open.files";
pub(crate) const COMPATIBILITY: &str = "schema.compatibility";
pub(crate) const PARTITIONER: &str = "partitioner.class";
pub(crate) const FIELDS: &str = "partition.field.name";
pub(crate) const DURATION: &str = "partition.duration.ms";
pub(crate) const PATH_FORMAT: &str = "path.format";
pub(crate) const LOCALE: &str = "locale";
pub(crate) const TIMEZONE: &str = "timezone";
pub(crate) const EXTRACTOR: &str = "timestamp.extractor";
pub(crate) const TIMESTAMP_FIELD: &str = "timestamp.field";

/// Default limit on directories with open files per Kafka partition.
pub(crate) const OPEN_FILES_LIMIT: i64 = 1000;

pub(crate) fn def() -> ConfigDef {
    rotation()
        .into_iter()
        .chain(directories())
        .chain(names())
        .fold(ConfigDef::new(), ConfigDef::define)
}

fn rotation() -> [ConfigKey; 8] {
    let key = ConfigKey::with_default;
    [
        ConfigKey::required(FLUSH_SIZE, Int)
            .check(Validator::at_least(1))
            .doc(High, "Rotate the files of a Kafka partition when they hold this many records in total."),
        key(ROTATE_BYTES, Long, "-1")
            .doc(Medium, "Rotate files when they hold this many bytes in total, before compression. -1: no limit."),
        key(ROTATE_INTERVAL, Long, "-1").doc(
            High,
            "With a time-based partitioner, rotate files before a record that is this much later \
             than their first. -1: never.",
        ),
        key(ROTATE_SCHEDULE, Long, "-1").doc(
            High,
            "Rotate files at each multiple of this interval after midnight, even if no record arrives. -1: never.",
        ),
        key(ROTATE_IDLE, Long, "-1")
            .doc(Medium, "Rotate files when their partition has been idle for this long. -1: never."),
        key(ROTATE_ON_CHANGE, Boolean, "true")
            .doc(Low, "With rotate.interval.ms, also rotate files before a record for another directory."),
        key(MAX_OPEN_FILES, Int, "-1")
            .doc(Low, "Rotate files before a record that would open more directories than this. -1: 1000."),
        key(COMPATIBILITY, Text, "NONE").doc(
            High,
            "NONE: each schema change rotates the files. BACKWARD, FULL: an older version is \
             projected to the file's schema. FORWARD: a newer one is.",
        ),
    ]
}

fn directories() -> [ConfigKey; 8] {
    let key = ConfigKey::with_default;
    [
        key(PARTITIONER, Class, "io.confluent.connect.storage.partitioner.DefaultPartitioner").doc(
            High,
            "The partitioner that names the directories: DefaultPartitioner, FieldPartitioner, \
             TimeBasedPartitioner, DailyPartitioner or HourlyPartitioner.",
        ),
        key(FIELDS, List, "").doc(Medium, "The fields of FieldPartitioner. Use dots for nested fields."),
        key(DURATION, Long, "-1").doc(Medium, "The time span of one TimeBasedPartitioner directory."),
        key(PATH_FORMAT, Text, "").doc(
            Medium,
            "The directories of TimeBasedPartitioner as a Joda-Time pattern, such as 'year'=YYYY/'month'=MM.",
        ),
        key(LOCALE, Text, "").doc(Low, "It must be English if path.format has names of months or days."),
        key(TIMEZONE, Text, "UTC").doc(Medium, "The time zone for directory names and scheduled rotation: Europe/Prague, +02:00."),
        key(EXTRACTOR, Text, "Wallclock").doc(Medium, "A record's time: Wallclock, Record or RecordField."),
        key(TIMESTAMP_FIELD, Text, "timestamp")
            .doc(Medium, "The field of RecordField: a timestamp, a date, milliseconds, or text by ISO 8601."),
    ]
}

fn names() -> [ConfigKey; 4] {
    let key = ConfigKey::with_default;
    let delimiter = |text: &str| {
        let is_invalid = |c: char| c.is_ascii_digit() || c.is_control() || c == '/';
        let is_valid = (1..=8).contains(&text.len()) && !text.contains(is_invalid);
        is_valid
            .then_some(())
            .ok_or("it must be 1 to 8 bytes without digits and slashes".to_owned())
    };
    [
        key(TOPICS_DIR, Text, "topics")
            .doc(High, "The top-level directory, with one subdirectory per topic."),
        key("directory.delim", Text, "/")
            .check(Validator::OneOf(&["/"]))
            .doc(Low, "The directory delimiter. Only / is supported."),
        key(FILE_DELIMITER, Text, "+").check(Validator::Custom(delimiter)).doc(
            Low,
            "The delimiter between the topic, the partition and the offset in a file name.",
        ),
        key(OFFSET_WIDTH, Int, "10")
            .check(Validator::Range { min: Some(0), max: Some(32) })
            .doc(Low, "Offsets in file names are zero-padded to this width."),
    ]
}
