//! The keys that MirrorMaker's connectors share.

mod connectors;

use connect_api::config::ConfigType::{Boolean, Class, List};
use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Importance, Validator};

use super::clients::{self, SOURCE, TARGET};
use super::{converter_keys, define_all, key, one_of, optional};
pub(crate) use connectors::{checkpoint, heartbeat, source};

pub(crate) const ENABLED: &str = "enabled";
pub(crate) const SOURCE_ALIAS: &str = "source.cluster.alias";
pub(crate) const TARGET_ALIAS: &str = "target.cluster.alias";
pub(crate) const POLICY: &str = "replication.policy.class";
pub(crate) const SEPARATOR: &str = "replication.policy.separator";
pub(crate) const INTERNAL_SEPARATOR: &str = "replication.policy.internal.topic.separator.enabled";
pub(crate) const SYNCS_LOCATION: &str = "offset-syncs.topic.location";

/// Configs that are specific to a cluster, or would alter or reject replicated timestamps.
pub(crate) const LOCAL_CONFIGS: &str = ".*\\.replication\\.throttled\\.replicas, message\\.timestamp\\.(type|before.*|difference.*), \
    unclean\\.leader\\.election\\.enable, min\\.insync\\.replicas";

fn validate_policy_class(class: &str) -> Result<(), String> {
    let names = ["Default", "Identity", "Legacy"].map(|name| format!("{name}ReplicationPolicy"));
    let is_known = names.iter().any(|name| class.rsplit('.').next() == Some(name));
    let reason = "this worker loads no Java classes; name DefaultReplicationPolicy or IdentityReplicationPolicy";
    if is_known { Ok(()) } else { Err(reason.to_owned()) }
}

/// Defines a key that names a custom Java class.
fn custom_class_key(name: &str) -> ConfigKey {
    let check = |class: &str| {
        let is_upstream = class.starts_with("org.apache.kafka.connect.mirror.Default")
            || class == "org.apache.kafka.clients.admin.ForwardingAdmin";
        if is_upstream { Ok(()) } else { Err("this worker loads no Java classes".to_owned()) }
    };
    optional(name, Class, "Only Kafka's default class is possible.").check(Validator::Custom(check))
}

/// Defines the keys that [`crate::filter::NameSet::from_exclude_key`] reads.
fn exclude_keys(subject: &str, default: &str, doc: &str) -> ConfigDef {
    let name = format!("{subject}.exclude");
    let legacy_key =
        optional(&format!("{subject}.blacklist"), List, &format!("An older name of {name}."));
    define_all([key(&name, List, default, doc), legacy_key])
}

fn common_keys() -> ConfigDef {
    let default_policy = "org.apache.kafka.connect.mirror.DefaultReplicationPolicy";
    let policy_doc = "DefaultReplicationPolicy puts the source's alias before the name of each copy; IdentityReplicationPolicy keeps the name.";
    define_all([
        ConfigKey::required(SOURCE_ALIAS, ConfigType::String)
            .doc(Importance::High, "A name for the source cluster."),
        key(TARGET_ALIAS, ConfigType::String, "target", "A name for the worker's cluster."),
        key(ENABLED, Boolean, "true", "With false the connector has no tasks."),
        key(POLICY, Class, default_policy, policy_doc)
            .check(Validator::Custom(validate_policy_class)),
        key(
            SEPARATOR,
            ConfigType::String,
            ".",
            "The separator between the alias and the topic name.",
        ),
        key(
            INTERNAL_SEPARATOR,
            Boolean,
            "true",
            "Use that separator in the names of internal topics, too.",
        ),
        custom_class_key("forwarding.admin.class"),
    ])
    .extend(clients::target(TARGET))
    .extend(converter_keys())
}

fn topic_keys() -> ConfigDef {
    let location_doc = "Which cluster has the topic of offset syncs: source or target. All connectors between two clusters need the same.";
    let keys = define_all([
        key("topics", List, ".*", "Regular expressions for the topics to copy."),
        custom_class_key("topic.filter.class"),
        key(SYNCS_LOCATION, ConfigType::String, "source", location_doc)
            .check(Validator::Custom(|value| one_of(value, &["source", "target"]))),
    ]);
    let doc = "Regular expressions for topics that are not copied.";
    clients::source(SOURCE).extend(common_keys()).extend(keys).extend(exclude_keys(
        "topics",
        "mm2.*\\.internal, .*\\.replica, __.*",
        doc,
    ))
}
