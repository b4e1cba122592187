//! The keys of each of MirrorMaker's three connectors.

use connect_api::config::ConfigType::{Boolean, List, Long};
use connect_api::config::{ConfigDef, ConfigType, Validator};

use super::{LOCAL_CONFIGS, common_keys, custom_class_key, exclude_keys, topic_keys};
use crate::keys::{
    clients, define_all, key, one_of, periodic_keys, provenance_key, replication_factor_key,
};

pub(crate) fn source() -> ConfigDef {
    let defaults_doc = "With source, a copy also gets the configs that the source topic inherits from its brokers; \
     with target, only those needed to retain as much data.";
    let lag_doc = "The approximate maximum number of offsets between two offset syncs.";
    let keys = define_all([
        replication_factor_key("replication.factor", "the copies"),
        custom_class_key("config.property.filter.class"),
        key("use.defaults.from", ConfigType::String, "target", defaults_doc)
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
        key("offset.lag.max", Long, "100", lag_doc).check(Validator::at_least(0)),
        replication_factor_key(
            "offset-syncs.topic.replication.factor",
            "the topic of offset syncs",
        ),
        provenance_key(),
    ]);
    topic_keys()
        .extend(periodic_keys("refresh.topics", true, "600", "Look for new topics."))
        .extend(periodic_keys(
            "sync.topic.configs",
            true,
            "600",
            "Copy changes of the topics' configs.",
        ))
        .extend(periodic_keys(
            "sync.topic.acls",
            true,
            "600",
            "Copy the topics' ACLs, except write permissions.",
        ))
        .extend(exclude_keys(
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
        replication_factor_key("checkpoints.topic.replication.factor", "the topic of checkpoints"),
    ]);
    let commit_doc =
        "Commit the translated offsets on the target, for groups that have no members there.";
    topic_keys()
        .extend(keys)
        .extend(exclude_keys(
            "groups",
            "console-consumer-.*, connect-.*, __.*",
            "Regular expressions for groups that are left out.",
        ))
        .extend(periodic_keys("refresh.groups", true, "600", "Look for new groups."))
        .extend(periodic_keys(
            "emit.checkpoints",
            true,
            "60",
            "Write the translated offsets to the topic of checkpoints.",
        ))
        .extend(periodic_keys("sync.group.offsets", false, "60", commit_doc))
}

pub(crate) fn heartbeat() -> ConfigDef {
    common_keys().extend(periodic_keys("emit.heartbeats", true, "1", "Write heartbeats.")).define(
        replication_factor_key("heartbeats.topic.replication.factor", "the topic of heartbeats"),
    )
}
