//! The keys of each of MirrorMaker's three connectors.

use connect_api::config::ConfigType::{Boolean, List, Long, String as Text};
use connect_api::config::{ConfigDef, Validator};

use super::{LOCAL_CONFIGS, common, custom_class_key, excluded, topic_keys};
use crate::keys::{clients, define_all, key, one_of, periodic, provenance, replication_factor};

pub(crate) fn source() -> ConfigDef {
    let defaults = "With source, a copy also gets the configs that the source topic inherits from its brokers; \
     with target, only those needed to retain as much data.";
    let lag = "The approximate maximum number of offsets between two offset syncs.";
    let keys = define_all([
        replication_factor("replication.factor", "the copies"),
        custom_class_key("config.property.filter.class"),
        key("use.defaults.from", Text, "target", defaults)
            .check(Validator::Custom(|value| one_of(value, &["source", "target"]))),
        key(
            "heartbeats.replication.enabled",
            Boolean,
            "true",
            "Copy heartbeat topics, even if topics does not match them.",
        ),
        key(
            "emit.offset-syncs.enabled",
            Boolean,
            "true",
            "Write offset syncs, which map source offsets to target offsets. Checkpoints need them.",
        ),
        key("offset.lag.max", Long, "100", lag).check(Validator::at_least(0)),
        replication_factor("offset-syncs.topic.replication.factor", "the topic of offset syncs"),
        provenance(),
    ]);
    topic_keys()
        .extend(periodic("refresh.topics", true, "600", "Look for new topics."))
        .extend(periodic("sync.topic.configs", true, "600", "Copy changes of the topics' configs."))
        .extend(periodic(
            "sync.topic.acls",
            true,
            "600",
            "Copy the topics' ACLs, except write permissions.",
        ))
        .extend(excluded(
            "config.properties",
            LOCAL_CONFIGS,
            "Regular expressions for configs that are not copied.",
        ))
        .extend(keys)
        .extend(clients::consumer("source.consumer."))
}

pub(crate) fn checkpoint() -> ConfigDef {
    let keys = define_all([
        key(
            "groups",
            List,
            ".*",
            "Regular expressions for the groups whose offsets are translated.",
        ),
        custom_class_key("group.filter.class"),
        replication_factor("checkpoints.topic.replication.factor", "the topic of checkpoints"),
    ]);
    let commit =
        "Commit the translated offsets on the target, for groups that have no members there.";
    topic_keys()
        .extend(keys)
        .extend(excluded(
            "groups",
            "console-consumer-.*, connect-.*, __.*",
            "Regular expressions for groups that are left out.",
        ))
        .extend(periodic("refresh.groups", true, "600", "Look for new groups."))
        .extend(periodic(
            "emit.checkpoints",
            true,
            "60",
            "Write the translated offsets to the topic of checkpoints.",
        ))
        .extend(periodic("sync.group.offsets", false, "60", commit))
}

pub(crate) fn heartbeat() -> ConfigDef {
    common().extend(periodic("emit.heartbeats", true, "1", "Write heartbeats.")).define(
        replication_factor("heartbeats.topic.replication.factor", "the topic of heartbeats"),
    )
}
