//! Configuration keys common to all databases.
//!
//! A key's description marks deviations from Debezium with `Differs:` or a leading `Missing:`.

use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Importance, Validator};
use connect_databases::keys::{MAX_NUMBER, flag, number, optional, text};

use crate::settings::Product;
use crate::{mysql, postgres, unsupported};

pub(crate) const PREFIX: &str = "topic.prefix";
pub(crate) const HOST: &str = "database.hostname";
pub(crate) const PORT: &str = "database.port";
pub(crate) const USER: &str = "database.user";
pub(crate) const PASSWORD: &str = "database.password";
pub(crate) const AUTHORITY: &str = "database.sslrootcert";
pub(crate) const SNAPSHOT_MODE: &str = "snapshot.mode";
pub(crate) const SNAPSHOT_TABLES: &str = "snapshot.include.collection.list";
pub(crate) const KEY_COLUMNS: &str = "message.key.columns";
pub(crate) const TOMBSTONES: &str = "tombstones.on.delete";
pub(crate) const SKIPPED: &str = "skipped.operations";
pub(crate) const DECIMALS: &str = "decimal.handling.mode";
pub(crate) const TIMES: &str = "time.precision.mode";
pub(crate) const BINARY: &str = "binary.handling.mode";
pub(crate) const HEARTBEAT: &str = "heartbeat.interval.ms";
pub(crate) const HEARTBEAT_PREFIX: &str = "topic.heartbeat.prefix";
pub(crate) const DELIMITER: &str = "topic.delimiter";
pub(crate) const SCHEMA_NAMES: &str = "schema.name.adjustment.mode";
pub(crate) const FIELD_NAMES: &str = "field.name.adjustment.mode";
pub(crate) const BATCH: &str = "max.batch.size";

pub(crate) fn required(name: &str, doc: &str) -> ConfigKey {
    ConfigKey::required(name, ConfigType::String)
        .doc(Importance::High, doc)
        .check(Validator::NonEmpty)
}

/// The keys `<what>.include.list` and `<what>.exclude.list`.
fn lists(what: &str, form: &str) -> [ConfigKey; 2] {
    [("include", "captured"), ("exclude", "left out")].map(|(verb, effect)| {
        let doc =
            format!("Comma-separated regular expressions for `{form}`. Matches are {effect}.");
        optional(&format!("{what}.{verb}.list"), ConfigType::String, &doc)
    })
}

pub(crate) fn def(product: Product) -> ConfigDef {
    let (port, times, own) = match product {
        Product::Postgres => (5432, "adaptive", postgres::keys()),
        _ => (3306, "adaptive_time_microseconds", mysql::keys()),
    };
    let namespace = product.namespace();
    let connection = [
        required(PREFIX, "The first part of each topic's name. The offsets are stored under it."),
        required(HOST, "The server's name or address."),
        number(PORT, port, (1, 65535), "The server's port."),
        required(
            USER,
            "The database user. It needs permission to replicate and to read the tables.",
        ),
        optional(PASSWORD, ConfigType::Password, "The user's password."),
        optional(
            AUTHORITY,
            ConfigType::String,
            "A PEM file with the CAs that may sign the server's certificate.",
        ),
    ];
    let records = [
        text(
            SNAPSHOT_MODE,
            "initial",
            "`initial`, `always`, `initial_only`, `when_needed`, or `no_data` (also `never`, `schema_only`).",
        ),
        optional(
            SNAPSHOT_TABLES,
            ConfigType::String,
            "Regular expressions for the captured tables that a snapshot reads. Without it, all.",
        ),
        optional(
            KEY_COLUMNS,
            ConfigType::String,
            "Keys other than the primary keys, as `shop.orders:a,b;shop.items:c`.",
        ),
        flag(TOMBSTONES, true, "Whether a tombstone follows each delete."),
        ConfigKey::with_default(SKIPPED, ConfigType::List, "t")
            .doc(Importance::Medium, "Operations to skip: `c`, `u`, `d`, `t`, or `none`."),
        text(DECIMALS, "precise", "`precise`, `double` or `string`."),
        text(TIMES, times, "`adaptive`, `adaptive_time_microseconds` or `connect`."),
        text(BINARY, "bytes", "`bytes`, `base64`, `base64-url-safe` or `hex`."),
        number(
            HEARTBEAT,
            0,
            (0, MAX_NUMBER),
            "The time between heartbeats. With 0 there are none. Differs: the offset moves on without them too.",
        ),
        text(
            HEARTBEAT_PREFIX,
            "__debezium-heartbeat",
            "The first part of the name of the topic for heartbeats.",
        ),
        text(DELIMITER, ".", "The delimiter between the parts of a topic name."),
        text(
            SCHEMA_NAMES,
            "none",
            "`avro` replaces what Avro does not allow in the name of a schema by `_`; or `none`.",
        ),
        text(
            FIELD_NAMES,
            "none",
            "`avro` replaces what Avro does not allow in the name of a field by `_`; or `none`.",
        ),
        number(
            BATCH,
            2048,
            (1, 1_000_000),
            "The maximum number of changes per poll. A poll also ends at about 4 MiB.",
        ),
    ];
    (connection.into_iter().chain(own))
        .chain(lists(namespace, namespace))
        .chain(lists("table", &format!("{namespace}.table")))
        .chain(lists("column", &format!("{namespace}.table.column")))
        .chain(records)
        .chain(unsupported::keys(product))
        .fold(ConfigDef::new(), ConfigDef::define)
}
