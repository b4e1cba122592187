//! [`HiveSettings`].

use connect_api::config::{Config, ConfigProblem, Parsed};
use connect_file_formats::{FileFormat, FormatKind};
use connect_file_layout::Layout;

use super::metastore::Metastore;
use crate::address::Address;
use crate::keys::{self, non_empty};

const DEFAULT_PORT: u16 = 9083;

#[derive(Clone, Debug)]
pub(crate) struct HiveSettings {
    /// Each as `host:port`.
    pub(super) servers: Vec<String>,
    pub(super) database: String,
    table: String,
    /// Columns encoded in directory names, in lower case as the metastore stores them.
    pub(super) partition_columns: Vec<String>,
    /// Whether they have the values of the fields of the same names.
    pub(super) is_by_fields: bool,
}

impl HiveSettings {
    pub(crate) fn new(
        config: &Config,
        parsed: &Parsed,
        format: &FileFormat,
        layout: &Layout,
    ) -> Result<Option<HiveSettings>, ConfigProblem> {
        if !parsed.is_true(keys::HIVE) {
            return Ok(None);
        }
        let requires =
            |key, what| ConfigProblem::invalid(key, format!("{}=true needs {what}", keys::HIVE));
        if !matches!(format.kind(), FormatKind::Avro | FormatKind::Parquet) {
            return Err(requires(keys::FORMAT, "Avro or Parquet"));
        }
        let columns = layout.partition_columns();
        let columns = columns.ok_or_else(|| {
            requires(keys::PARTITIONER, "directories with names such as year=2026")
        })?;
        let urls = parsed.list(keys::METASTORE).iter().filter(|url| !url.is_empty());
        let servers = urls.map(|url| server(url)).collect::<Result<Vec<_>, _>>()?;
        if servers.is_empty() {
            return Err(requires(keys::METASTORE, "at least one server"));
        }
        let settings = HiveSettings {
            servers,
            database: non_empty(parsed, keys::DATABASE).unwrap_or("default").to_lowercase(),
            table: non_empty(parsed, keys::TABLE).unwrap_or("${topic}").to_owned(),
            partition_columns: columns.iter().map(|name| name.to_lowercase()).collect(),
            is_by_fields: config
                .get(keys::PARTITIONER)
                .is_some_and(|class| class.to_lowercase().contains("field")),
        };
        if !settings.table("x").chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
            return Err(ConfigProblem::invalid(
                keys::TABLE,
                "it may have letters, digits, underscores and ${topic}",
            ));
        }
        Ok(Some(settings))
    }

    pub(super) fn table(&self, topic: &str) -> String {
        self.table.replace("${topic}", topic).replace(['.', '-'], "_").to_lowercase()
    }

    /// Whether a metastore answers and has the database.
    pub(crate) async fn check(&self) -> Result<(), ConfigProblem> {
        match Metastore::new(self.servers.clone()).has_database(&self.database).await {
            Ok(true) => Ok(()),
            Ok(false) => Err(ConfigProblem::invalid(
                keys::DATABASE,
                format!("the metastore has no database {}", self.database),
            )),
            Err(error) => Err(ConfigProblem::invalid(keys::METASTORE, error)),
        }
    }
}

fn server(url: &str) -> Result<String, ConfigProblem> {
    match Address::parse("thrift", url) {
        Ok(Address { host, port, .. }) if !host.is_empty() => {
            Ok(format!("{host}:{}", port.unwrap_or(DEFAULT_PORT)))
        }
        Ok(_) => Err(ConfigProblem::invalid(keys::METASTORE, "it has no host")),
        Err(reason) => Err(ConfigProblem::invalid(keys::METASTORE, reason)),
    }
}
