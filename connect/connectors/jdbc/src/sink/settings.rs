//! The sink's configuration, read and checked.

use std::time::Duration;

use connect_api::config::{Config, ConfigProblem};
use connect_api::{DataError, TimeUnit};
use connect_databases::placeholder::{self, Placeholder};

use super::debezium::{self, Events};
use super::keys::*;
use crate::database::Database;
use crate::dialect::AccessMode;
use crate::keys::Values;
use crate::table::TableName;

/// Longest time for a transaction or for a change of a table, unless the URL has `socketTimeout`.
const WRITE_TIMEOUT: Duration = Duration::from_secs(120);

const KAFKA_COLUMNS: [&str; 3] = ["__connect_topic", "__connect_partition", "__connect_offset"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Action {
    Insert,
    Upsert,
    Update,
    Delete,
    Truncate,
}

impl Action {
    pub(super) fn removes_rows(self) -> bool {
        matches!(self, Action::Delete | Action::Truncate)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KeyMode {
    None,
    Kafka,
    RecordKey,
    RecordValue,
}

#[derive(Debug)]
pub(super) struct Settings {
    pub(super) database: Database,
    pub(super) action: Action,
    pub(super) deletes: bool,
    pub(super) key_mode: KeyMode,
    pub(super) key_fields: Vec<String>,
    pub(super) whitelist: Vec<String>,
    pub(super) auto_create: bool,
    pub(super) auto_evolve: bool,
    pub(super) fills_defaults: bool,
    pub(super) batch_rows: usize,
    pub(super) retries: usize,
    pub(super) retry_backoff: Duration,
    pub(super) timestamp_fields: Vec<String>,
    pub(super) timestamp_unit: TimeUnit,
    /// The column for a value that is a plain string.
    pub(super) string_column: Option<String>,
    /// `None` if placeholders are written like other values.
    pub(super) placeholder: Option<Placeholder>,
    /// Set for Debezium's connector class.
    pub(super) events: Option<Events>,
    table_format: String,
}

impl Settings {
    pub(super) fn applies_truncates(&self) -> bool {
        self.events.as_ref().is_some_and(|events| events.truncates)
    }

    /// Returns the pattern of the tables' names, in either connector class.
    pub(super) fn table_format(&self) -> &str {
        self.events.as_ref().map_or(&self.table_format, |events| &events.table_format)
    }

    pub(super) fn new(config: &Config) -> Result<Settings, ConfigProblem> {
        let values = Values::read(&def(), config)?;
        values.choice(DATE_ZONE, &[("DB_TIMEZONE", ()), ("UTC", ())])?;
        let actions =
            [("insert", Action::Insert), ("upsert", Action::Upsert), ("update", Action::Update)];
        let key_modes = [
            ("none", KeyMode::None),
            ("kafka", KeyMode::Kafka),
            ("record_key", KeyMode::RecordKey),
            ("record_value", KeyMode::RecordValue),
        ];
        let placeholder = placeholder::parse(values.text(placeholder::KEY).unwrap_or_default())?;
        let mut settings = Settings {
            database: Database::new(&values, AccessMode::Write)?,
            action: values.choice(INSERT_MODE, &actions)?,
            deletes: values.is_true(DELETE),
            key_mode: values.choice(PK_MODE, &key_modes)?,
            key_fields: values.list(PK_FIELDS),
            whitelist: values.list(WHITELIST),
            auto_create: values.is_true(CREATE),
            auto_evolve: values.is_true(EVOLVE),
            fills_defaults: values.is_true(DEFAULTS),
            batch_rows: values.count(BATCH).max(1),
            retries: values.count(RETRIES),
            retry_backoff: values.duration(RETRY_BACKOFF),
            timestamp_fields: values.list(TIMESTAMP_FIELDS),
            timestamp_unit: values.choice(
                TIMESTAMP_UNIT,
                &[("microseconds", TimeUnit::Micros), ("nanoseconds", TimeUnit::Nanos)],
            )?,
            string_column: values.text(STRING_COLUMN).map(str::to_owned),
            placeholder: (!placeholder.is_empty()).then(|| Placeholder::new(&placeholder)),
            events: None,
            table_format: values.text(TABLE).unwrap_or_default().to_owned(),
        };
        if settings.key_mode == KeyMode::Kafka && settings.key_fields.is_empty() {
            settings.key_fields = KAFKA_COLUMNS.map(str::to_owned).into();
        }
        settings.check().map(|()| settings)
    }

    fn check(&self) -> Result<(), ConfigProblem> {
        if self.deletes && self.key_mode != KeyMode::RecordKey {
            return Err(ConfigProblem::invalid(
                DELETE,
                format!("deleting needs {PK_MODE}=record_key"),
            ));
        }
        if self.action != Action::Insert && self.key_mode == KeyMode::None {
            return Err(ConfigProblem::invalid(
                PK_MODE,
                "an upsert or update needs a primary key; specify its source",
            ));
        }
        if self.key_mode == KeyMode::Kafka && self.key_fields.len() != KAFKA_COLUMNS.len() {
            return Err(ConfigProblem::invalid(
                PK_FIELDS,
                "name three columns, for the topic, the partition and the offset",
            ));
        }
        self.table("topic").map(drop).map_err(|error| ConfigProblem::invalid(TABLE, error))
    }

    /// Returns the name that the configured connector class has for one of Confluent's keys.
    pub(super) fn key(&self, key: &'static str) -> &'static str {
        if self.events.is_some() { debezium::key_for(key) } else { key }
    }

    /// Describes the setting that enables [`CREATE`] or [`EVOLVE`].
    pub(super) fn enabling_setting(&self, key: &'static str) -> String {
        format!("{} to {}", self.key(key), if self.events.is_some() { "basic" } else { "true" })
    }

    pub(super) fn timeout(&self) -> Duration {
        self.database.url.socket_timeout.unwrap_or(WRITE_TIMEOUT)
    }

    /// The table of a topic. As in Confluent's connector, a dot in the topic parts a schema from a
    /// name.
    pub(super) fn table(&self, topic: &str) -> Result<TableName, DataError> {
        let name = self.table_format.replace("${topic}", topic);
        match TableName::parse_list(&name).as_deref() {
            Some([table]) => {
                table.parts().iter().try_for_each(|part| self.name(part).map(drop))?;
                Ok(if self.database.unquoted {
                    table.map(|part| self.database.dialect.fold_case(part))
                } else {
                    table.clone()
                })
            }
            _ => Err(DataError::new(format!(
                "\"{name}\" is not the name of one table; change {}",
                self.key(TABLE)
            ))),
        }
    }

    /// The name that a column or table gets in the database.
    pub(super) fn name(&self, name: &str) -> Result<String, DataError> {
        let dialect = self.database.dialect;
        if !dialect.is_valid_name(name) {
            return Err(DataError::new(format!(
                "the name {name:?} is too long for the database, or not allowed there"
            )));
        }
        Ok(if self.database.unquoted { dialect.fold_case(name) } else { name.to_owned() })
    }
}
