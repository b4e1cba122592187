//! Creates and evolves tables for layouts, outside transactions because MySQL would commit them.

use std::collections::HashSet;
use std::sync::Arc;

use connect_api::{ConnectRecord, DataError, OpenedPartition, Schema, data_problem};
use protocol::Str;

use super::field::Field;
use super::keys::{CREATE, EVOLVE};
use super::layout::Layout;
use super::settings::{Action, Settings};
use crate::cell::{Column, find_column};
use crate::database::with_timeout;
use crate::dialect::Session;
use crate::error::DbError;
use crate::keys::TIMEZONE;
use crate::table::TableName;

/// Capacity of the LRU cache of layouts.
const MAX_LAYOUTS: usize = 1024;

/// A layout, or `None` if nothing is to be written. An error is caused by the records.
pub(super) type ResolvedLayout = Result<Option<Arc<Layout>>, DataError>;

#[derive(Debug)]
struct CachedLayout {
    topic: Str,
    key: Option<Schema>,
    value: Option<Schema>,
    action: Action,
    resolved: ResolvedLayout,
}

/// The checks that tables have passed, so that a connection runs each only once.
#[derive(Debug, Default)]
pub(super) struct PassedChecks {
    /// Tables and key columns that have a unique index.
    unique_keys: HashSet<(TableName, Vec<String>)>,
    /// Tables and columns that do not shift instants.
    time_zones: HashSet<(TableName, String)>,
}

/// The evidence that a sink has written to a table, which must then exist.
#[derive(Debug, Default)]
pub(super) struct KnownTables {
    /// The tables that this task has found or created.
    found: HashSet<TableName>,
    /// The topics that had committed offsets when this task opened them.
    resumed_topics: HashSet<Str>,
}

impl KnownTables {
    pub(super) fn add_resumed(&mut self, opened: &[OpenedPartition]) {
        let resumed = opened.iter().filter(|opened| opened.committed.is_some_and(|next| next > 0));
        self.resumed_topics.extend(resumed.map(|opened| opened.partition.topic.clone()));
    }
}

/// Ordered from least to most recently used.
#[derive(Debug, Default)]
pub(super) struct Catalog(Vec<CachedLayout>);

impl Catalog {
    pub(super) async fn layout(
        &mut self,
        settings: &Settings,
        session: &mut dyn Session,
        passed_checks: &mut PassedChecks,
        known_tables: &mut KnownTables,
        record: &ConnectRecord,
        action: Action,
    ) -> Result<ResolvedLayout, DbError> {
        let ConnectRecord { topic, key, value, .. } = record;
        let position = self.0.iter().rposition(|cached| {
            cached.topic == *topic
                && cached.action == action
                && cached.value == value.schema
                && cached.key == key.schema
        });
        let cached = match position {
            Some(index) if index + 1 == self.0.len() => return Ok(self.0[index].resolved.clone()),
            Some(index) => self.0.remove(index),
            None => {
                let resolved = match Layout::new(settings, record, action) {
                    Ok(layout) => {
                        // Boxed to keep the per-record future small.
                        Box::pin(with_timeout(
                            settings.timeout(),
                            reconcile(
                                settings,
                                session,
                                passed_checks,
                                known_tables,
                                topic,
                                layout,
                            ),
                        ))
                        .await?
                    }
                    Err(error) => Err(error),
                };
                // A table may now exist for deletes that were skipped.
                self.0.retain(|cached| !matches!(cached.resolved, Ok(None)));
                CachedLayout {
                    topic: topic.clone(),
                    key: key.schema.clone(),
                    value: value.schema.clone(),
                    action,
                    resolved,
                }
            }
        };
        if self.0.len() >= MAX_LAYOUTS {
            self.0.remove(0);
        }
        let resolved = cached.resolved.clone();
        self.0.push(cached);
        Ok(resolved)
    }
}

pub(super) async fn columns(
    settings: &Settings,
    session: &mut dyn Session,
    table: &TableName,
) -> Result<Vec<Column>, DbError> {
    match session.columns(&settings.database.dialect.table(table), false).await {
        Err(DbError::NoTable(_)) => Err(DbError::NoTable(format!(
            "there is no table {table}; create it, or set {}",
            settings.enabling_setting(CREATE)
        ))),
        columns => {
            columns.map_err(|error| error.context(format_args!("read the columns of {table}")))
        }
    }
}

async fn reconcile(
    settings: &Settings,
    session: &mut dyn Session,
    passed_checks: &mut PassedChecks,
    known_tables: &mut KnownTables,
    topic: &Str,
    mut layout: Layout,
) -> Result<ResolvedLayout, DbError> {
    if let Err(error) = layout.check_names() {
        return Ok(Err(error));
    }
    let table = &layout.table;
    let mut existing = match columns(settings, session, table).await {
        // A table that is made of a key alone would lack the other columns.
        Err(DbError::NoTable(_)) if settings.auto_create && layout.action.removes_rows() => {
            return Ok(Ok(None));
        }
        Err(DbError::NoTable(_)) if settings.auto_create => {
            // The report comes first, because a statement that times out can still take effect.
            // A record that a transformation has routed has another topic than its partition.
            if known_tables.found.remove(table) || known_tables.resumed_topics.contains(topic) {
                data_problem::report(
                    "TargetRecreated",
                    &table.to_string(),
                    "the table is missing, as after a drop or an edit of the sink, so a new one \
                     lacks the earlier rows; to write them again, stop the sink, empty its table and \
                     reset its offsets",
                );
            }
            run_ddl(settings, session, table, create_table_sql(settings, &layout)).await?
        }
        columns => columns?,
    };
    known_tables.found.insert(table.clone());
    let is_missing = |field: &&Field| find_column(&existing, &field.name).is_none();
    let missing: Vec<&Field> = layout.fields[layout.keys..].iter().filter(is_missing).collect();
    if settings.auto_evolve && !missing.is_empty() {
        existing =
            run_ddl(settings, session, table, add_columns_sql(settings, table, &missing)).await?;
    }
    for (index, field) in layout.fields.iter_mut().enumerate() {
        let Some(column) = find_column(&existing, &field.name).map(|index| &existing[index]) else {
            let hint = if index < layout.keys {
                "if the key of the records has changed, write them to a new table; otherwise add it"
                    .to_owned()
            } else {
                format!("add it, or set {}", settings.enabling_setting(EVOLVE))
            };
            return Ok(Err(DataError::new(format!(
                "the table {table} has no column {}; {hint}",
                field.name
            ))));
        };
        field.name.clone_from(&column.name);
        field.target = column.target;
        field.precision = column.precision;
    }
    if layout.action == Action::Upsert {
        check_unique_key(settings, session, passed_checks, &layout).await?;
    }
    check_time_zone(settings, session, passed_checks, &layout).await?;
    Ok(layout.check_names().map(|()| Some(Arc::new(layout))))
}

/// Reports a table in which upserts cannot find their rows. The task continues, because a topic
/// that never repeats a key is copied correctly.
async fn check_unique_key(
    settings: &Settings,
    session: &mut dyn Session,
    passed_checks: &mut PassedChecks,
    layout: &Layout,
) -> Result<(), DbError> {
    let names: Vec<String> =
        layout.fields[..layout.keys].iter().map(|key| key.name.clone()).collect();
    let key = (layout.table.clone(), names);
    if key.1.is_empty() || passed_checks.unique_keys.contains(&key) {
        return Ok(());
    }
    let (table, names) = &key;
    let checked = settings.database.dialect.upsert_inserts_duplicates(session, table, names).await;
    if checked.map_err(|error| error.context(format_args!("read the indexes of {table}")))? {
        let message = format!(
            "the table has no primary key or unique index on ({}), so an upsert can insert a \
             duplicate instead of updating its row; remove any duplicates and add the key",
            names.join(", ")
        );
        data_problem::report("RecordsRepeated", &table.to_string(), message);
    } else {
        passed_checks.unique_keys.insert(key);
    }
    Ok(())
}

/// Reports the columns that shift the instants written to them.
async fn check_time_zone(
    settings: &Settings,
    session: &mut dyn Session,
    passed_checks: &mut PassedChecks,
    layout: &Layout,
) -> Result<(), DbError> {
    let database = &settings.database;
    let table = &layout.table;
    for field in &layout.fields {
        if !field.is_instant {
            continue;
        }
        let key = (table.clone(), field.name.clone());
        if passed_checks.time_zones.contains(&key) {
            continue;
        }
        let checked =
            database.dialect.shifts_instants(session, table, &field.name, &database.zone).await;
        if checked.map_err(|error| error.context(format_args!("check the time zone of {table}")))? {
            let option = settings.key(TIMEZONE);
            let message = format!(
                "the server's time zone differs from {option}, so this TIMESTAMP column stores \
                 shifted instants; set {option} to the server's zone, clear the table and reset \
                 the offsets"
            );
            data_problem::report("ValueAltered", &format!("{table}.{}", field.name), message);
        } else {
            passed_checks.time_zones.insert(key);
        }
    }
    Ok(())
}

/// Returns the new columns. A concurrent identical change can make it fail and be retried.
async fn run_ddl(
    settings: &Settings,
    session: &mut dyn Session,
    table: &TableName,
    sql: String,
) -> Result<Vec<Column>, DbError> {
    tracing::info!(%table, sql, "changing the database for new fields");
    let changed = session.run(&sql).await;
    changed.map_err(|error| error.context(format_args!("create or alter the table {table}")))?;
    columns(settings, session, table).await
}

fn definition(settings: &Settings, field: &Field, is_key: bool) -> String {
    let dialect = settings.database.dialect;
    let semantic_type =
        field.column_semantic.and_then(|semantic| dialect.semantic_type(semantic, is_key));
    let type_ = match semantic_type {
        Some(name) if field.is_array => format!("{name}[]"),
        Some(name) => name.to_owned(),
        None => dialect.column_type(field.type_, is_key, field.is_array).unwrap_or_default(),
    };
    format!("{} {type_}", dialect.quote(&field.name))
}

fn create_table_sql(settings: &Settings, layout: &Layout) -> String {
    let dialect = settings.database.dialect;
    let column = |(index, field): (usize, &Field)| {
        let is_key = index < layout.keys;
        definition(settings, field, is_key)
            + if is_key || !field.is_optional { " NOT NULL" } else { "" }
    };
    let mut parts: Vec<String> = layout.fields.iter().enumerate().map(column).collect();
    if layout.keys > 0 {
        let keys: Vec<String> =
            layout.fields[..layout.keys].iter().map(|key| dialect.quote(&key.name)).collect();
        parts.push(format!("PRIMARY KEY ({})", keys.join(", ")));
    }
    format!("CREATE TABLE IF NOT EXISTS {} ({})", dialect.table(&layout.table), parts.join(", "))
}

fn add_columns_sql(settings: &Settings, table: &TableName, fields: &[&Field]) -> String {
    let added: Vec<String> = fields
        .iter()
        .map(|field| format!("ADD COLUMN {}", definition(settings, field, false)))
        .collect();
    format!("ALTER TABLE {} {}", settings.database.dialect.table(table), added.join(", "))
}
