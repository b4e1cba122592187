//! Validated configuration.

use std::sync::Arc;
use std::time::Duration;

use connect_api::OffsetMap;
use connect_api::config::{Config, ConfigProblem};
use connect_databases::Secret;
use connect_databases::keys::{Values, choose};
use connect_databases::tls::{Tls, TlsMode};

use crate::envelope::Operation;
use crate::mapping::Modes;
use crate::selection::Selection;
use crate::{keys, mysql, postgres, unsupported};

/// Key that marks a per-table source partition.
pub(crate) const TABLE: &str = "table";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Product {
    Postgres,
    MySql,
    MariaDb,
}

impl Product {
    /// Returns the product's term for a table namespace.
    pub(crate) fn namespace(self) -> &'static str {
        if self == Product::Postgres { "schema" } else { "database" }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SnapshotMode {
    Initial,
    Always,
    InitialOnly,
    WhenNeeded,
    NoData,
}

const SNAPSHOT_MODES: [(&str, SnapshotMode); 7] = [
    ("initial", SnapshotMode::Initial),
    ("always", SnapshotMode::Always),
    ("initial_only", SnapshotMode::InitialOnly),
    ("when_needed", SnapshotMode::WhenNeeded),
    ("no_data", SnapshotMode::NoData),
    ("never", SnapshotMode::NoData),
    ("schema_only", SnapshotMode::NoData),
];

#[derive(Debug)]
pub(crate) struct Server {
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(crate) user: String,
    pub(crate) password: Option<Secret>,
    pub(crate) tls: Tls,
}

#[derive(Debug)]
pub(crate) enum Database {
    Postgres(postgres::Options),
    MySql(mysql::Options),
}

#[derive(Debug)]
pub(crate) struct Settings {
    pub(crate) product: Product,
    pub(crate) server: Server,
    pub(crate) database: Database,
    pub(crate) prefix: String,
    pub(crate) delimiter: String,
    pub(crate) selection: Selection,
    pub(crate) snapshot: SnapshotMode,
    pub(crate) modes: Modes,
    pub(crate) tombstones: bool,
    pub(crate) skipped: Vec<Operation>,
    pub(crate) heartbeat: Option<Duration>,
    pub(crate) heartbeat_topic: String,
    pub(crate) avro_schema_names: bool,
    pub(crate) avro_field_names: bool,
    pub(crate) batch: usize,
}

impl Settings {
    pub(crate) fn new(product: Product, config: &Config) -> Result<Settings, ConfigProblem> {
        let values = Values::read(&keys::def(product), config)?;
        unsupported::check(product, config)?;
        let (database, tls) = match product {
            Product::Postgres => {
                (Database::Postgres(postgres::Options::new(&values)?), postgres::tls_mode(&values)?)
            }
            _ => (Database::MySql(mysql::Options::new(&values)?), mysql::tls_mode(&values)?),
        };
        let (prefix, delimiter) =
            (topic_part(&values, keys::PREFIX)?, topic_part(&values, keys::DELIMITER)?);
        let is_avro = |key| values.choice(key, &[("none", false), ("avro", true)]);
        Ok(Settings {
            product,
            server: Server::new(&values, tls)?,
            database,
            selection: Selection::new(product, &values)?,
            snapshot: values.choice(keys::SNAPSHOT_MODE, &SNAPSHOT_MODES)?,
            modes: Modes::new(&values)?,
            tombstones: values.is_true(keys::TOMBSTONES),
            skipped: skipped(&values)?,
            heartbeat: Some(values.duration(keys::HEARTBEAT)).filter(|time| !time.is_zero()),
            heartbeat_topic: [&*topic_part(&values, keys::HEARTBEAT_PREFIX)?, &prefix]
                .join(&delimiter),
            avro_schema_names: is_avro(keys::SCHEMA_NAMES)?,
            avro_field_names: is_avro(keys::FIELD_NAMES)?,
            batch: values.count(keys::BATCH),
            prefix,
            delimiter,
        })
    }

    /// The source partition of the position.
    pub(crate) fn partition(&self) -> Arc<OffsetMap> {
        Arc::new(OffsetMap::from_iter([("server".to_owned(), self.prefix.as_str().into())]))
    }
}

impl Server {
    fn new(values: &Values, mode: TlsMode) -> Result<Server, ConfigProblem> {
        let authority = values.text(keys::AUTHORITY).map(Into::into);
        let mode = match (mode, &authority) {
            (TlsMode::VerifyAuthority, None) => {
                return Err(ConfigProblem::invalid(
                    keys::AUTHORITY,
                    "specify the CA that must sign the server's certificate",
                ));
            }
            (TlsMode::Prefer | TlsMode::Require, Some(_)) => TlsMode::VerifyAuthority,
            _ => mode,
        };
        let text = |key| values.text(key).unwrap_or_default();
        Ok(Server {
            host: text(keys::HOST).trim_matches(['[', ']']).to_owned(),
            port: values.count(keys::PORT) as u16,
            user: text(keys::USER).to_owned(),
            password: values.text(keys::PASSWORD).map(|text| Secret(text.to_owned())),
            tls: Tls { mode, authority },
        })
    }
}

pub(crate) fn is_legal_in_topic(c: char) -> bool {
    c.is_ascii_alphanumeric() || "._-".contains(c)
}

fn topic_part(values: &Values, key: &str) -> Result<String, ConfigProblem> {
    let part = values.text(key).filter(|text| text.chars().all(is_legal_in_topic));
    part.map(str::to_owned)
        .ok_or_else(|| ConfigProblem::invalid(key, "use letters, digits, '.', '_' and '-'"))
}

fn skipped(values: &Values) -> Result<Vec<Operation>, ConfigProblem> {
    use Operation::{Create, Delete, Truncate, Update};
    let words = [
        ("c", Some(Create)),
        ("u", Some(Update)),
        ("d", Some(Delete)),
        ("t", Some(Truncate)),
        ("none", None),
    ];
    values
        .list(keys::SKIPPED)
        .iter()
        .filter_map(|word| choose(keys::SKIPPED, word, &words).transpose())
        .collect()
}
