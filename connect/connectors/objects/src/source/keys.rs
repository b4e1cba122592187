//! Source configuration keys, excluding store and format keys.

use connect_api::config::ConfigType::{Boolean, Class, Int, Long, String as Text};
use connect_api::config::Importance::{High, Low, Medium};
use connect_api::config::{ConfigDef, ConfigKey, Validator};
use object_stores::Cloud;

pub(super) const MODE: &str = "mode";
pub(super) const TOPICS_DIR: &str = "topics.dir";
pub(super) const FILE_DELIMITER: &str = "file.delim";
pub(super) const RULES: &str = "topic.regex.list";
pub(super) const DELAY: &str = "file.discovery.delay.ms";
pub(super) const MAX_UPLOAD: &str = "file.discovery.max.upload.ms";
pub(super) const STARTING_TIME: &str = "file.discovery.starting.timestamp";
pub(super) const BATCH_SIZE: &str = "record.batch.max.size";
pub(super) const ON_ERROR: &str = "behavior.on.error";
pub(super) const WITH_KEYS: &str = "store.kafka.keys";
pub(super) const KEYS_FORMAT: &str = "keys.format.class";
pub(super) const WITH_HEADERS: &str = "store.kafka.headers";
pub(super) const HEADERS_FORMAT: &str = "headers.format.class";

/// Task configuration keys for the task index and count.
pub(super) const TASK: &str = "task.index";
pub(super) const TASKS: &str = "task.count";

/// Unsupported keys of the original connector, each with its no-op value and the reason.
pub(super) const UNSUPPORTED: [(&str, &str, &str); 3] = [
    ("directory.delim", "/", "only / is supported"),
    ("file.metadata.headers.enable", "false", "headers that describe the file are not supported"),
    (
        "parse.error.topic.prefix",
        "",
        "there is no topic for errors in files; use behavior.on.error=log",
    ),
];

const DAY_MS: i64 = 86_400_000;

pub(super) fn poll_interval(cloud: Cloud) -> &'static str {
    match cloud {
        Cloud::S3 => "s3.poll.interval.ms",
        Cloud::Gcs => "gcs.poll.interval.ms",
        Cloud::Azure => "azblob.poll.interval.ms",
    }
}

pub(super) fn def(cloud: Cloud) -> ConfigDef {
    let key = ConfigKey::with_default;
    let up_to = |min, max| Validator::Range { min: Some(min), max: Some(max) };
    let keys = [
        key(MODE, Text, "RESTORE_BACKUP").doc(
            High,
            "RESTORE_BACKUP: the topic and partition come from the file names that a sink wrote. \
             GENERIC: the topic comes from topic.regex.list.",
        ),
        key(TOPICS_DIR, Text, "topics").doc(High, "The directory to read recursively. Empty: the whole bucket."),
        key(RULES, Text, "").doc(
            High,
            "For GENERIC: entries topic:regex with commas between them. A file goes to the first topic whose expression matches its whole path.",
        ),
        key(FILE_DELIMITER, Text, "+").doc(Low, "The delimiter between the topic, the partition and the offset in a file name."),
        key(poll_interval(cloud), Long, "60000").check(up_to(1, DAY_MS)).doc(Medium, "How often the directory is listed for new files."),
        key(DELAY, Long, "5000").check(up_to(0, DAY_MS)).doc(
            Low,
            "How long a new file waits, so that older ones whose uploads still run are read in their order.",
        ),
        key(MAX_UPLOAD, Long, "3600000").check(up_to(0, 3650 * DAY_MS)).doc(
            Low,
            "The maximum delay between a file's timestamp in the store and its appearance in \
             listings. Processed files are tracked for at least this long.",
        ),
        key(STARTING_TIME, Long, "0").doc(Low, "Files that were written before this time, in milliseconds since 1970, are left out."),
        key(BATCH_SIZE, Int, "1000").check(up_to(1, 100_000)).doc(Low, "The maximum number of records per poll."),
        key(ON_ERROR, Text, "fail").doc(Medium, "How to handle an unreadable file: fail stops the task, log and ignore skip the rest of the file."),
        key(WITH_KEYS, Boolean, "false").doc(Medium, "For RESTORE_BACKUP: whether the sink has written files of keys, which are then restored."),
        key(KEYS_FORMAT, Class, "io.confluent.connect.s3.format.avro.AvroFormat").doc(Low, "The format of the files of keys."),
        key(WITH_HEADERS, Boolean, "false").doc(Medium, "For RESTORE_BACKUP: whether the sink has written files of headers, which are then restored."),
        key(HEADERS_FORMAT, Class, "io.confluent.connect.s3.format.avro.AvroFormat").doc(Low, "The format of the files of headers."),
    ];
    keys.into_iter().fold(ConfigDef::new(), ConfigDef::define)
}
