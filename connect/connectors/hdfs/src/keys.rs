//! The configuration keys.

use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Importance, Parsed};
use connect_file_formats::FileFormat;
use connect_file_layout::Layout;

pub(crate) const STORE_URL: &str = "store.url";
pub(crate) const URL: &str = "hdfs.url";
pub(crate) const CONF_DIR: &str = "hadoop.conf.dir";
pub(crate) const LOGS_DIR: &str = "logs.dir";
pub(crate) const TOPIC_GROUPS: &str = "topic.capture.groups.regex";
pub(crate) const KERBEROS: &str = "hdfs.authentication.kerberos";
pub(crate) const PRINCIPAL: &str = "connect.hdfs.principal";
pub(crate) const KEYTAB: &str = "connect.hdfs.keytab";
pub(crate) const HIVE: &str = "hive.integration";
pub(crate) const METASTORE: &str = "hive.metastore.uris";
pub(crate) const DATABASE: &str = "hive.database";
pub(crate) const TABLE: &str = "hive.table.name";

/// Keys that the layout and the formats define.
pub(crate) const TOPICS_DIR: &str = "topics.dir";
pub(crate) const FORMAT: &str = "format.class";
pub(crate) const PARTITIONER: &str = "partitioner.class";

/// Only Confluent's own class is accepted.
pub(crate) const STORAGE: &str = "storage.class";

pub(crate) fn def() -> ConfigDef {
    let formats = FileFormat::config_def(Some("io.confluent.connect.hdfs.avro.AvroFormat"));
    hdfs_keys().extend(formats).extend(Layout::config_def())
}

pub(crate) fn hdfs_keys() -> ConfigDef {
    use Importance::{High, Low, Medium};
    let text = |name| ConfigKey::optional(name, ConfigType::String);
    let text_or = |name, default| ConfigKey::with_default(name, ConfigType::String, default);
    let flag = |name| ConfigKey::with_default(name, ConfigType::Boolean, "false");
    let keys = [
        text(STORE_URL).doc(High, "The NameNode or name service, with an optional directory: hdfs://namenode:8020."),
        text(URL).doc(High, "The older name of store.url."),
        text(CONF_DIR).doc(
            Medium,
            "The directory with core-site.xml and hdfs-site.xml. It is needed for a name \
             service, and for DataNodes that require SASL.",
        ),
        text(TOPIC_GROUPS).doc(
            Low,
            "A regular expression that each topic must match as a whole. Its groups are ${1}, ${2} and so on in topics.dir and \
             logs.dir, where ${topic} is the whole name.",
        ),
        text_or(LOGS_DIR, "logs").doc(Low, "Where Confluent's connector had its logs. They are read once, to finish its last commit."),
        flag(KERBEROS).doc(Medium, "Whether to log in to HDFS by Kerberos."),
        text(PRINCIPAL).doc(Medium, "The principal to log in as. _HOST stands for the name of the worker's machine."),
        text(KEYTAB).doc(Medium, "The file with the principal's keys."),
        flag(HIVE).doc(Medium, "Whether each topic gets an external table in Hive's metastore. The format must be Avro or Parquet."),
        ConfigKey::optional(METASTORE, ConfigType::List).doc(Medium, "The metastore's servers: thrift://metastore:9083."),
        text_or(DATABASE, "default").doc(Medium, "The database of the tables. It must exist."),
        text_or(TABLE, "${topic}").doc(Low, "The name of a topic's table. Dots and dashes become underscores."),
    ];
    keys.into_iter().fold(ConfigDef::new(), ConfigDef::define)
}

/// An empty value counts as none, as these are the defaults of Confluent's connector.
pub(crate) fn non_empty<'a>(parsed: &'a Parsed, key: &str) -> Option<&'a str> {
    parsed.text(key).filter(|text| !text.is_empty())
}
