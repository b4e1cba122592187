//! Configuration keys common to all databases.
//!
//! A key's description marks deviations from Debezium with `Differs:` or a leading `Missing:`.

use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Importance, Validator};
use connect_databases::keys::{MAX_NUMBER, flag, number, optional, text};

use crate::settings::DatabaseKind;
use crate::table::rules;
use crate::{legacy, mysql, postgres, signal, unsupported};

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
pub(crate) const HEARTBEAT_QUERY: &str = "heartbeat.action.query";
pub(crate) const OVERRIDES: &str = "snapshot.select.statement.overrides";
pub(crate) const SKIP_UNCHANGED: &str = "skip.messages.without.change";
pub(crate) const TRANSACTIONS: &str = "provide.transaction.metadata";
pub(crate) const TRANSACTION_TOPIC: &str = "topic.transaction";
pub(crate) const CONTEXT_HEADERS: &str = "extended.headers.enabled";
pub(crate) const INITIAL_STATEMENTS: &str = "database.initial.statements";
pub(crate) const MAX_RETRIES: &str = "errors.max.retries";
pub(crate) const IGNORE_BUILT_IN: &str = "table.ignore.builtin";

pub(crate) fn required(name: &str, doc: &str) -> ConfigKey {
    ConfigKey::required(name, ConfigType::String)
        .doc(Importance::High, doc)
        .check(Validator::NonEmpty)
}

/// The keys `<what>.include.list` and `<what>.exclude.list`.
fn filter_keys(what: &str, form: &str) -> [ConfigKey; 2] {
    [("include", "captured"), ("exclude", "left out")].map(|(verb, effect)| {
        let doc =
            format!("Comma-separated regular expressions for `{form}`. Matches are {effect}.");
        optional(&format!("{what}.{verb}.list"), ConfigType::String, &doc)
    })
}

pub(crate) fn def(database_kind: DatabaseKind) -> ConfigDef {
    let (port, time_mode, database_keys) = match database_kind {
        DatabaseKind::Postgres => (5432, "adaptive", postgres::keys()),
        _ => (3306, "adaptive_time_microseconds", mysql::keys()),
    };
    let namespace = database_kind.namespace();
    let connection = [
        ConfigKey::optional(PREFIX, ConfigType::String).doc(
            Importance::High,
            "Required. The first part of each topic's name. The offsets are stored under it.",
        ),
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
        optional(
            INITIAL_STATEMENTS,
            ConfigType::String,
            "SQL statements to run after connecting, separated by `;`. `;;` is a semicolon.",
        ),
        number(
            MAX_RETRIES,
            -1,
            (-1, MAX_NUMBER),
            "The number of consecutive reconnects before the task fails, or -1 for no limit.",
        ),
    ];
    let records = [
        text(
            SNAPSHOT_MODE,
            "initial",
            "`initial`, `always`, `initial_only`, `when_needed`, `no_data` (also `schema_only`), `never` (in MySQL, reads the binlog from its start), or `recovery` (requires an offset).",
        ),
        optional(
            OVERRIDES,
            ConfigType::List,
            "Tables whose snapshot uses the `SELECT` in `<this key>.<table>`. Differs: it must return every captured column.",
        ),
        optional(&format!("{OVERRIDES}.*"), ConfigType::String, "The `SELECT` for one table."),
        flag(IGNORE_BUILT_IN, true, "Whether system tables are excluded."),
        flag(
            SKIP_UNCHANGED,
            false,
            "Whether to skip updates that change no captured column. PostgreSQL needs `REPLICA IDENTITY FULL`.",
        ),
        flag(
            TRANSACTIONS,
            false,
            "Whether to fill the `transaction` field and send `BEGIN` and `END` records.",
        ),
        text(
            TRANSACTION_TOPIC,
            "transaction",
            "The last part of the name of the topic for `BEGIN` and `END` records.",
        ),
        flag(
            CONTEXT_HEADERS,
            false,
            "Whether changes have `__debezium.context.*` headers. Differs: off by default.",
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
        text(
            TIMES,
            time_mode,
            "`adaptive`, `adaptive_time_microseconds`, `connect`, `isostring` or `microseconds`.",
        ),
        text(BINARY, "bytes", "`bytes`, `base64`, `base64-url-safe` or `hex`."),
        number(
            HEARTBEAT,
            0,
            (0, MAX_NUMBER),
            "The time between heartbeats. With 0 there are none. Differs: the offset moves on without them too.",
        ),
        optional(
            HEARTBEAT_QUERY,
            ConfigType::String,
            "SQL to run in the database every `heartbeat.interval.ms`.",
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
    let def = (connection.into_iter().chain(database_keys))
        .chain(
            postgres::certificate::keys()
                .into_iter()
                .filter(|_| database_kind == DatabaseKind::Postgres),
        )
        .chain(filter_keys(namespace, namespace))
        .chain(filter_keys("table", &format!("{namespace}.table")))
        .chain(filter_keys("column", &format!("{namespace}.table.column")))
        .chain(records)
        .chain(rules::keys())
        .chain(signal::keys())
        .chain(unsupported::keys(database_kind))
        .fold(ConfigDef::new(), ConfigDef::define);
    legacy::keys(|key| def.key(key).is_some()).into_iter().fold(def, ConfigDef::define)
}
