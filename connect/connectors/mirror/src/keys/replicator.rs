//! Configuration keys of Confluent's Replicator.

use connect_api::config::ConfigType::{Boolean, Class, Int, List, Long};
use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Validator};

use super::clients::{self, DEST, SRC};
use super::{
    converter_keys, define_all, key, one_of, optional, provenance_key, replication_factor_key,
    require_byte_array_converter,
};

/// The placeholder for the source name in `topic.rename.format`.
pub(crate) const PLACEHOLDER: &str = "${topic}";
pub(crate) const START: &str = "offset.start";
pub(crate) const COMMIT: &str = "offset.topic.commit";
pub(crate) const GROUP: &str = "src.consumer.group.id";
pub(crate) const TRANSLATOR_TASKS: &str = "offset.translator.tasks.max";
pub(crate) const NO_OFFSET_TRANSLATION: &str = "this class does not translate group offsets; use MirrorCheckpointConnector with MirrorSourceConnector";

pub(crate) fn def() -> ConfigDef {
    let interval = |name, doc| key(name, Long, "120000", doc).check(Validator::at_least(0));
    let keys = define_all([
        key("topic.whitelist", List, "", "Names of topics to copy."),
        optional(
            "topic.regex",
            ConfigType::String,
            "A regular expression for more topics to copy.",
        ),
        key("topic.blacklist", List, "", "Names of topics that are not copied."),
        key("topic.rename.format", ConfigType::String, PLACEHOLDER, "The name of a topic's copy."),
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
            ConfigType::String,
            "CreateTime",
            "With LogAppendTime, copies get the time of the target's broker.",
        )
        .check(Validator::Custom(|value| one_of(value, &["CreateTime", "LogAppendTime"]))),
        replication_factor_key("dest.topic.replication.factor", "the copies"),
        provenance_key(),
        key(
            START,
            ConfigType::String,
            "connect",
            "With consumer, tasks prefer the offsets of the source's group.",
        )
        .check(Validator::Custom(|value| one_of(value, &["connect", "consumer"]))),
        optional(
            COMMIT,
            Boolean,
            "Commit to the source's group. On by default with offset.start=consumer.",
        ),
        optional(
            GROUP,
            ConfigType::String,
            "The group on the source. Defaults to the connector's name.",
        ),
    ]);
    clients::source(SRC)
        .extend(clients::target(DEST))
        .extend(keys)
        .extend(clients::consumer("src.consumer."))
        .extend(converter_keys())
        .extend(define_all(unsupported_keys()))
}

fn unsupported_keys() -> [ConfigKey; 11] {
    const NO_SCHEMAS: &str = "schemas are not translated; copy the registry's topic as it is";
    fn require_value(value: &str, allowed: &str, reason: &str) -> Result<(), String> {
        if value.eq_ignore_ascii_case(allowed) { Ok(()) } else { Err(reason.to_owned()) }
    }
    let restricted_key =
        |name, type_, doc, check| optional(name, type_, doc).check(Validator::Custom(check));
    let converter_key = |name| {
        restricted_key(
            name,
            Class,
            "Only ByteArrayConverter is supported.",
            require_byte_array_converter,
        )
    };
    [
        converter_key("src.key.converter"),
        converter_key("src.value.converter"),
        converter_key("src.header.converter"),
        restricted_key(TRANSLATOR_TASKS, Int, "Only 0 is possible.", |value| {
            require_value(value, "0", NO_OFFSET_TRANSLATION)
        }),
        restricted_key(
            "offset.translator.tasks.separate",
            Boolean,
            "Only false is possible.",
            |value| require_value(value, "false", NO_OFFSET_TRANSLATION),
        ),
        restricted_key("offset.translator.batch.period.ms", Int, "Not supported.", |value| {
            require_value(value, "", NO_OFFSET_TRANSLATION)
        }),
        restricted_key("offset.translator.batch.size", Int, "Not supported.", |value| {
            require_value(value, "", NO_OFFSET_TRANSLATION)
        }),
        restricted_key("offset.timestamps.commit", Boolean, "Only false is possible.", |value| {
            require_value(value, "false", NO_OFFSET_TRANSLATION)
        }),
        restricted_key("schema.registry.topic", ConfigType::String, "Not supported.", |value| {
            require_value(value, "", NO_SCHEMAS)
        }),
        restricted_key(
            "schema.subject.translator.class",
            ConfigType::String,
            "Not supported.",
            |value| require_value(value, "", NO_SCHEMAS),
        ),
        restricted_key(
            "provenance.header.filter.overrides",
            ConfigType::String,
            "Not supported.",
            |value| {
                require_value(
                    value,
                    "",
                    "a record is never copied back to the origin in its provenance header",
                )
            },
        ),
    ]
}
