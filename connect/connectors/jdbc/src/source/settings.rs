//! The source's configuration, read and checked.

use std::time::Duration;

use connect_api::config::{Config, ConfigProblem};
use regex::Regex;

use super::keys::*;
use super::mapping::Mapping;
use super::selection::{Selection, expression};
use crate::database::Database;
use crate::dialect::{AccessMode, CursorKind};
use crate::error::DbError;
use crate::keys::Values;
use crate::table::TableName;
use crate::url::Secret;

/// Batches that a task holds while the worker is busy.
const BUFFERED_BATCHES: usize = 3;

/// Which columns show that a row is new; none in mode `bulk`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Mode {
    pub(super) timestamp: bool,
    pub(super) incrementing: bool,
}

#[derive(Debug)]
pub(super) struct Settings {
    pub(super) database: Database,
    pub(super) mode: Mode,
    /// In parentheses.
    pub(super) query: Option<Secret>,
    pub(super) selection: Selection,
    pub(super) incrementing: ColumnNames,
    pub(super) timestamps: ColumnNames,
    pub(super) initial_ms: Option<i64>,
    pub(super) delay_ms: i64,
    pub(super) non_null: bool,
    /// None when open transactions are not waited for.
    pub(super) commit_barrier: Option<CursorKind>,
    pub(super) mapping: Mapping,
    pub(super) poll_interval: Duration,
    pub(super) table_poll_interval: Duration,
    pub(super) startup_limit: Duration,
    pub(super) batch_rows: usize,
    pub(super) retries: Option<usize>,
    is_masked: bool,
    prefix: String,
}

impl Settings {
    pub(super) fn new(config: &Config) -> Result<Settings, ConfigProblem> {
        let values = Values::read(&def(), config)?;
        let database = Database::new(&values, AccessMode::Read)?;
        let modes = [
            ("bulk", (false, false)),
            ("incrementing", (false, true)),
            ("timestamp", (true, false)),
            ("timestamp+incrementing", (true, true)),
        ];
        let (timestamp, incrementing) = values.choice(MODE, &modes)?;
        let levels = ["DEFAULT", "READ_UNCOMMITTED", "READ_COMMITTED", "REPEATABLE_READ"];
        values.choice(ISOLATION, &levels.map(|level| (level, ())))?;
        if timestamp && values.list(TIMESTAMP).is_empty() && values.list(TIMESTAMP_MAP).is_empty() {
            return Err(ConfigProblem::invalid(
                TIMESTAMP,
                "this mode needs the name of a timestamp column",
            ));
        }
        let cursor_kind = if timestamp {
            Some(CursorKind::Timestamp)
        } else {
            incrementing.then_some(CursorKind::Incrementing)
        };
        let default_columns = values.text(INCREMENTING).map(str::to_owned).into_iter().collect();
        Ok(Settings {
            mode: Mode { timestamp, incrementing },
            query: query(&values)?,
            selection: Selection::new(&values, &database.url)?,
            incrementing: ColumnNames::new(default_columns, &values, INCREMENTING_MAP)?,
            timestamps: ColumnNames::new(values.list(TIMESTAMP), &values, TIMESTAMP_MAP)?,
            initial_ms: values.int(INITIAL),
            delay_ms: values.int(DELAY).unwrap_or_default(),
            non_null: values.is_true(NON_NULL),
            commit_barrier: cursor_kind.filter(|_| values.is_true(WAIT)),
            mapping: Mapping::new(&values, database.zone.clone())?,
            poll_interval: values.duration(POLL),
            table_poll_interval: values.duration(TABLE_POLL),
            startup_limit: values.duration(STARTUP_LIMIT),
            batch_rows: match values.count(BUFFER) {
                0 => values.count(BATCH),
                rows => (rows / BUFFERED_BATCHES).clamp(1, values.count(BATCH)),
            },
            retries: values.limit(RETRIES),
            is_masked: values.text(MASKED_QUERY).is_some(),
            prefix: values.text(PREFIX).unwrap_or_default().to_owned(),
            database,
        })
    }

    /// Redacts a read failure, since the server can quote a masked query.
    pub(super) fn mask(&self, mut error: DbError) -> DbError {
        if self.is_masked && !matches!(error, DbError::Config(_)) {
            *error.message() = format!(
                "the cause is hidden, as it may quote {MASKED_QUERY}; use {QUERY} to see it"
            );
        }
        error
    }

    pub(super) fn topic(&self, table: Option<&TableName>) -> String {
        format!("{}{}", self.prefix, table.map_or("", TableName::name))
    }
}

fn query(values: &Values) -> Result<Option<Secret>, ConfigProblem> {
    let Some(query) = values.text(QUERY).or(values.text(MASKED_QUERY)) else { return Ok(None) };
    let mut table_keys = [WHITELIST, BLACKLIST, INCLUDE, EXCLUDE].into_iter();
    let other = table_keys.find(|key| !values.list(key).is_empty());
    if let Some(other) =
        other.or(values.text(QUERY).and(values.text(MASKED_QUERY)).map(|_| MASKED_QUERY))
    {
        return Err(ConfigProblem::invalid(other, "it cannot be given together with a query"));
    }
    if values.text(PREFIX).is_none() {
        return Err(ConfigProblem::invalid(PREFIX, "name the topic for the query's rows"));
    }
    // The line ends, because the query may end with a comment.
    Ok(Some(Secret(format!("({}\n)", query.trim_end_matches([';', ' ', '\t', '\r', '\n'])))))
}

/// The names of columns: for tables that an expression matches, and for all others.
#[derive(Debug)]
pub(super) struct ColumnNames {
    by_table: Vec<(Regex, Vec<String>)>,
    default: Vec<String>,
}

impl ColumnNames {
    fn new(default: Vec<String>, values: &Values, key: &str) -> Result<ColumnNames, ConfigProblem> {
        let entry = |item: &String| {
            let invalid = || {
                ConfigProblem::invalid(
                    key,
                    format!("\"{item}\" needs a colon between tables and columns"),
                )
            };
            let (tables, names) = item.rsplit_once(':').ok_or_else(invalid)?;
            let names = names.trim().trim_matches(['[', ']']).split('|');
            Ok((
                expression(key, tables.trim())?,
                names.map(|name| name.trim().to_owned()).collect(),
            ))
        };
        Ok(ColumnNames {
            by_table: values.list(key).iter().map(entry).collect::<Result<_, ConfigProblem>>()?,
            default,
        })
    }

    pub(super) fn for_table(&self, table: Option<&TableName>) -> &[String] {
        let name = table.map_or_default(TableName::to_string);
        let found = self.by_table.iter().find(|(tables, _)| tables.is_match(&name));
        found.map_or(&self.default, |(_, names)| names)
    }
}
