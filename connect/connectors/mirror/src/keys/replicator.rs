//! Replicator's keys.

use connect_api::config::ConfigType::{Boolean, Class, Int, List, Long, String as Text};
use connect_api::config::{ConfigDef, ConfigKey, Validator};

use super::clients::{self, DEST, SRC};
use super::{
    converters, define_all, key, one_of, optional, provenance, replication_factor,
    require_byte_array_converter,
};

/// The placeholder for the source name in `topic.rename.format`.
pub(crate) const PLACEHOLDER: &str = "${topic}";
pub(crate) const START: &str = "offset.start";
pub(crate) const COMMIT: &str = "offset.topic.commit";
pub(crate) const GROUP: &str = "src.consumer.group.id";
pub(crate) const TRANSLATOR_TASKS: &str = "offset.translator.tasks.max";
pub(crate) const TRANSLATE: &str = "this class does not translate group offsets; use MirrorCheckpointConnector with MirrorSourceConnector";

pub(crate) fn def() -> ConfigDef {
    let interval = |name, doc| key(name, Long, "120000", doc).check(Validator::at_least(0));
    let keys = define_all([
        key("topic.whitelist", List, "", "Names of topics to copy."),
        optional("topic.regex", Text, "A regular expression for more topics to copy."),
        key("topic.blacklist", List, "", "Names of topics that are not copied."),
        key("topic.rename.format", Text, PLACEHOLDER, "The name of a topic's copy."),
        interval("topic.poll.interval.ms", "How often to look for new topics and partitions."),
        key("topic.auto.create", Boolean, "true", "Create copies that do not exist."),
        key(
            "topic.preserve.partitions",
            Boolean,
            "true",
            "Write each record to the same partition number as on the source.",
        ),
        key("topic.config.sync", Boolean, "true", "Copy changes of the topics' configs."),
        interval("topic.config.sync.interval.ms", "How often to sync topic configs."),
        key(
            "topic.timestamp.type",
            Text,
            "CreateTime",
            "With LogAppendTime, copies get the time of the target's broker.",
        )
        .check(Validator::Custom(|value| one_of(value, &["CreateTime", "LogAppendTime"]))),
        replication_factor("dest.topic.replication.factor", "the copies"),
        provenance(),
        key(
            START,
            Text,
            "connect",
            "With consumer, tasks prefer the offsets of the source's group.",
        )
        .check(Validator::Custom(|value| one_of(value, &["connect", "consumer"]))),
        optional(
            COMMIT,
            Boolean,
            "Commit to the source's group. On by default with offset.start=consumer.",
        ),
        optional(GROUP, Text, "The group on the source. Defaults to the connector's name."),
    ]);
    clients::source(SRC)
        .extend(clients::target(DEST))
        .extend(keys)
        .extend(clients::consumer("src.consumer."))
        .extend(converters())
        .extend(define_all(unsupported()))
}

fn unsupported() -> [ConfigKey; 11] {
    const NO_SCHEMAS: &str = "schemas are not translated; copy the registry's topic as it is";
    fn only(value: &str, allowed: &str, reason: &str) -> Result<(), String> {
        if value.eq_ignore_ascii_case(allowed) { Ok(()) } else { Err(reason.to_owned()) }
    }
    let limited =
        |name, type_, doc, check| optional(name, type_, doc).check(Validator::Custom(check));
    let bytes = |name| {
        limited(name, Class, "Only ByteArrayConverter is supported.", require_byte_array_converter)
    };
    [
        bytes("src.key.converter"),
        bytes("src.value.converter"),
        bytes("src.header.converter"),
        limited(TRANSLATOR_TASKS, Int, "Only 0 is possible.", |value| only(value, "0", TRANSLATE)),
        limited("offset.translator.tasks.separate", Boolean, "Only false is possible.", |value| {
            only(value, "false", TRANSLATE)
        }),
        limited("offset.translator.batch.period.ms", Int, "Not supported.", |value| {
            only(value, "", TRANSLATE)
        }),
        limited("offset.translator.batch.size", Int, "Not supported.", |value| {
            only(value, "", TRANSLATE)
        }),
        limited("offset.timestamps.commit", Boolean, "Only false is possible.", |value| {
            only(value, "false", TRANSLATE)
        }),
        limited("schema.registry.topic", Text, "Not supported.", |value| {
            only(value, "", NO_SCHEMAS)
        }),
        limited("schema.subject.translator.class", Text, "Not supported.", |value| {
            only(value, "", NO_SCHEMAS)
        }),
        limited("provenance.header.filter.overrides", Text, "Not supported.", |value| {
            only(value, "", "a record is never copied back to the origin in its provenance header")
        }),
    ]
}
