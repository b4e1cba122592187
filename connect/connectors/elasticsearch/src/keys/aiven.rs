//! The keys that only Aiven's connector has.

use connect_api::config::{ConfigKey, ConfigType};

use super::TIMESTAMP_FIELD;
use super::kinds::{UNSUPPORTED_AUTH, flag, missing, optional, text};

pub(crate) const WRITE_METHOD: &str = "index.write.method";
pub(crate) const ID_STRATEGY: &str = "key.ignore.id.strategy";
pub(crate) const STREAMS: &str = "data.stream.enabled";
pub(crate) const STREAM_PREFIX: &str = "data.stream.prefix";
pub(crate) const TEMPLATE: &str = "data.streams.existing.index.template.name";
pub(crate) const RESOURCE_TYPE: &str = "existing.resource.type";
pub(crate) const RESOURCES: &str = "topic.to.existing.resource.mapping";

pub(super) fn keys() -> Vec<ConfigKey> {
    vec![
        text(
            WRITE_METHOD,
            "insert",
            "`insert` replaces a document; `upsert` merges the record's fields into it.",
        ),
        text(
            ID_STRATEGY,
            "topic.partition.offset",
            "The document id when keys are ignored: `topic.partition.offset`, `record.key`, or \
             `none` for a server-generated id.",
        ),
        flag(STREAMS, false, "Whether records go to data streams."),
        optional(STREAM_PREFIX, ConfigType::String, "A data stream's name is then `prefix-topic`."),
        text(
            TIMESTAMP_FIELD,
            "@timestamp",
            "The timestamp field of a data stream. A record without `@timestamp` uses its Kafka timestamp.",
        ),
        optional(
            TEMPLATE,
            ConfigType::String,
            "The index template of the data streams, which is created if it is missing. By default each stream gets its own.",
        ),
        text(
            RESOURCE_TYPE,
            "none",
            "`index`, `index_alias` or `data_stream`: write to existing resources of this type.",
        ),
        optional(
            RESOURCES,
            ConfigType::List,
            "The names of the existing resources, each as `topic:name`.",
        ),
        missing!("routing.type", ConfigType::String, "remove it to route documents by their ids."),
        missing!(
            "connection.trust.all.certificates",
            ConfigType::String,
            "put the server's authority into a trust store.",
        ),
        missing!("aws.access_key_id", ConfigType::Password, UNSUPPORTED_AUTH),
        missing!("aws.secret_access_key", ConfigType::Password, UNSUPPORTED_AUTH),
        missing!("aws.sts.role.arn", ConfigType::String, UNSUPPORTED_AUTH),
    ]
}
