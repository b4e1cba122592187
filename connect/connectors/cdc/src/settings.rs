//! Validated configuration.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use connect_api::OffsetMap;
use connect_api::config::{Config, ConfigProblem};
use connect_databases::Secret;
use connect_databases::keys::{Values, choose};
use connect_databases::tls::{Tls, TlsMode};

use crate::envelope::Operation;
use crate::mapping::Modes;
use crate::postgres::certificate::ClientCertificate;
use crate::selection::{Selection, TableName};
use crate::table::rules::Rules;
use crate::{keys, legacy, mysql, postgres, signal, unsupported};

/// Key that marks a per-table source partition.
pub(crate) const TABLE: &str = "table";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DatabaseKind {
    Postgres,
    MySql,
    MariaDb,
}

impl DatabaseKind {
    /// Returns the connector's name in records.
    pub(crate) fn name(self) -> &'static str {
        match self {
            DatabaseKind::Postgres => "postgresql",
            DatabaseKind::MySql => "mysql",
            DatabaseKind::MariaDb => "mariadb",
        }
    }

    /// Returns the product's term for a table namespace.
    pub(crate) fn namespace(self) -> &'static str {
        if self == DatabaseKind::Postgres { "schema" } else { "database" }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SnapshotMode {
    Initial,
    Always,
    InitialOnly,
    WhenNeeded,
    NoData,
    /// Starts at the oldest change that the server retains.
    Never,
    /// Resumes from an offset, which must exist.
    Recovery,
}

impl SnapshotMode {
    pub(crate) fn named(name: &str) -> Option<SnapshotMode> {
        choose(keys::SNAPSHOT_MODE, name, &SNAPSHOT_MODES).ok()
    }

    pub(crate) fn reads_rows(self) -> bool {
        !matches!(self, SnapshotMode::NoData | SnapshotMode::Never)
    }
}

const SNAPSHOT_MODES: [(&str, SnapshotMode); 10] = [
    ("initial", SnapshotMode::Initial),
    ("always", SnapshotMode::Always),
    ("initial_only", SnapshotMode::InitialOnly),
    ("when_needed", SnapshotMode::WhenNeeded),
    ("no_data", SnapshotMode::NoData),
    ("never", SnapshotMode::Never),
    ("recovery", SnapshotMode::Recovery),
    ("schema_only_recovery", SnapshotMode::Recovery),
    ("exported", SnapshotMode::Initial),
    ("schema_only", SnapshotMode::NoData),
];

#[derive(Debug)]
pub(crate) struct Server {
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(crate) user: String,
    pub(crate) password: Option<Secret>,
    pub(crate) tls: Tls,
    pub(crate) certificate: Option<ClientCertificate>,
    pub(crate) initial_statements: Vec<String>,
}

#[derive(Debug)]
pub(crate) enum Database {
    Postgres(postgres::Options),
    MySql(mysql::Options),
}

#[derive(Debug)]
pub(crate) struct Settings {
    pub(crate) database_kind: DatabaseKind,
    pub(crate) server: Server,
    pub(crate) database: Database,
    pub(crate) prefix: String,
    delimiter: String,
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
    pub(crate) heartbeat_query: Option<String>,
    pub(crate) skips_unchanged: bool,
    /// Set if transaction metadata is enabled.
    pub(crate) transaction_topic: Option<String>,
    pub(crate) has_context_headers: bool,
    pub(crate) max_retries: Option<u32>,
    pub(crate) rules: Rules,
    pub(crate) signals: signal::Options,
    /// Snapshot queries by unquoted table name.
    overrides: HashMap<String, String>,
}

impl Settings {
    pub(crate) fn new(
        database_kind: DatabaseKind,
        config: &Config,
    ) -> Result<Settings, ConfigProblem> {
        let config = &legacy::upgrade(config);
        let values = Values::read(&keys::def(database_kind), config)?;
        unsupported::check(database_kind, config)?;
        let (database, tls) = match database_kind {
            DatabaseKind::Postgres => {
                (Database::Postgres(postgres::Options::new(&values)?), postgres::tls_mode(&values)?)
            }
            _ => (Database::MySql(mysql::Options::new(&values)?), mysql::tls_mode(&values)?),
        };
        let prefix = topic_part(&values, keys::PREFIX)?;
        let delimiter = topic_part(&values, keys::DELIMITER)?;
        let is_avro = |key| values.choice(key, &[("none", false), ("avro", true)]);
        let transaction_topic =
            [&*prefix, &topic_part(&values, keys::TRANSACTION_TOPIC)?].join(&delimiter);
        Ok(Settings {
            database_kind,
            server: Server::new(&values, tls)?,
            database,
            selection: Selection::new(database_kind, &values)?,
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
            heartbeat_query: values.text(keys::HEARTBEAT_QUERY).map(str::to_owned),
            skips_unchanged: values.is_true(keys::SKIP_UNCHANGED),
            transaction_topic: values.is_true(keys::TRANSACTIONS).then_some(transaction_topic),
            has_context_headers: values.is_true(keys::CONTEXT_HEADERS),
            max_retries: values.int(keys::MAX_RETRIES).and_then(|count| count.try_into().ok()),
            rules: Rules::new(&values, config)?,
            signals: signal::Options::new(&values, config)?,
            overrides: overrides(&values, config)?,
            prefix,
            delimiter,
        })
    }

    /// Returns the `FROM` item that replaces the table in the initial snapshot.
    pub(crate) fn snapshot_override(&self, table: &TableName) -> Option<String> {
        self.snapshot_query(table).map(subquery)
    }

    pub(crate) fn snapshot_query(&self, table: &TableName) -> Option<&str> {
        self.overrides.get(&table.to_string()).map(String::as_str)
    }

    pub(crate) fn topic(&self, table: &TableName) -> String {
        let parts = [&*self.prefix, &table.namespace, &table.name];
        parts.join(&self.delimiter).replace(|c| !is_valid_topic_char(c), "_")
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
        let statements = text(keys::INITIAL_STATEMENTS).replace(";;", "\0");
        let statements = statements.split(';').filter(|sql| !sql.trim().is_empty());
        Ok(Server {
            initial_statements: statements.map(|sql| sql.replace('\0', ";")).collect(),
            host: text(keys::HOST).trim_matches(['[', ']']).to_owned(),
            port: values.count(keys::PORT) as u16,
            user: text(keys::USER).to_owned(),
            password: values.text(keys::PASSWORD).map(|text| Secret(text.to_owned())),
            tls: Tls { mode, authority },
            certificate: ClientCertificate::new(values)?,
        })
    }

    /// Returns the paths of the TLS files.
    pub(crate) fn files_mut(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        let certificate = self
            .certificate
            .iter_mut()
            .flat_map(|certificate| [&mut certificate.chain, &mut certificate.key]);
        self.tls.authority.iter_mut().chain(certificate)
    }
}

fn is_valid_topic_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || "._-".contains(c)
}

fn topic_part(values: &Values, key: &str) -> Result<String, ConfigProblem> {
    let part = values.text(key).filter(|text| text.chars().all(is_valid_topic_char));
    part.map(str::to_owned).ok_or_else(|| {
        ConfigProblem::invalid(key, "specify a name of letters, digits, '.', '_' and '-'")
    })
}

fn skipped(values: &Values) -> Result<Vec<Operation>, ConfigProblem> {
    use Operation::{Create, Delete, Truncate, Update};
    let choices = [
        ("c", Some(Create)),
        ("u", Some(Update)),
        ("d", Some(Delete)),
        ("t", Some(Truncate)),
        ("none", None),
    ];
    values
        .list(keys::SKIPPED)
        .iter()
        .filter_map(|word| choose(keys::SKIPPED, word, &choices).transpose())
        .collect()
}

fn overrides(values: &Values, config: &Config) -> Result<HashMap<String, String>, ConfigProblem> {
    let entry = |table: String| {
        let key = format!("{}.{table}", keys::OVERRIDES);
        let missing =
            || ConfigProblem::invalid(keys::OVERRIDES, format!("specify the query in {key}"));
        Ok((table.replace(['"', '`'], ""), config.get(&key).ok_or_else(missing)?.clone()))
    };
    values.list(keys::OVERRIDES).into_iter().map(entry).collect()
}

/// Turns a user's query, which may end with a comment, into a `FROM` item.
pub(crate) fn subquery(query: &str) -> String {
    format!("({}\n) AS selected", query.trim().trim_end_matches(';'))
}
