//! Reports changes to captured tables that the log does not show: a table is replaced, gains or
//! loses rows with a partition, gets a column with values, has a column replaced, or leaves the
//! publication.
//!
//! Each table's offset has a [`TableState`], which is compared with the catalog on connection and
//! periodically. It omits the table's file, because `VACUUM FULL` changes that too. A rewrite by
//! `ALTER COLUMN ... TYPE` is therefore not detected.
//!
//! The check runs between reads of the stream, so its catalog queries must not lock any table.
//! `pg_publication_tables` and `pg_partition_tree` can do that.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::{Duration, Instant};

use connect_api::data_problem;
use postgres_protocol::escape::{escape_identifier, escape_literal};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::Options;
use super::catalog::number;
use super::connect::{self, ConnectionKind};
use super::wire::Connection;
use crate::coverage::{NOT_CAPTURED, REPAIR};
use crate::envelope::Operation;
use crate::error::{CdcError, with_timeout};
use crate::output::Output;
use crate::selection::TableName;
use crate::settings::Settings;

/// The field of a table's offset.
const STATE: &str = "state";

const MIN_INTERVAL: Duration = Duration::from_secs(10);
const MAX_INTERVAL: Duration = Duration::from_secs(600);
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(3);

/// The OIDs that determine which rows a table has, and whether the server sends its changes.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct TableState {
    id: u32,
    /// The logged leaf partitions.
    partitions: BTreeSet<u32>,
    publication: u32,
    /// The catalog rows that publish the table. Empty if its changes are not sent under its name.
    memberships: BTreeSet<u32>,
    /// The number of the last column, even if it was dropped.
    last_column: Option<u32>,
    /// The number of the last captured column that had each name. Former names remain, because
    /// records in the topic still have their values.
    #[serde(default)]
    columns: BTreeMap<String, u32>,
}

impl TableState {
    fn is_captured(&self) -> bool {
        !self.memberships.is_empty()
    }

    /// Describes why changes since `previous` may be missing. Ignores new partitions.
    fn gap_since(&self, previous: &TableState) -> Option<&'static str> {
        // `pg_upgrade` preserves the OIDs of tables, but not those of publications.
        let is_republished = self.publication == previous.publication
            && self.memberships.is_disjoint(&previous.memberships);
        match (previous.is_captured(), self.is_captured()) {
            (false, false) => None,
            _ if self.id != previous.id => Some("was replaced by another table of the same name"),
            (true, false) => Some("has left the publication or become unlogged"),
            (false, true) => Some("was unpublished or unlogged for a time"),
            _ if is_republished => {
                Some("left the publication and returned, or got another row filter or column list")
            }
            _ if !previous.partitions.is_subset(&self.partitions) => {
                Some("has a partition that was dropped, detached or made unlogged")
            }
            _ => None,
        }
    }

    /// Adds the column names that only `previous` has.
    fn keep_former_columns(&mut self, previous: &TableState) {
        if self.id != previous.id {
            return;
        }
        for (name, number) in &previous.columns {
            self.columns.entry(name.clone()).or_insert(*number);
        }
    }

    /// Returns a name that belonged to another column in `previous`.
    fn replaced_column(&self, previous: &TableState) -> Option<&str> {
        (self.columns.iter())
            .find(|(name, number)| previous.columns.get(*name).is_some_and(|old| old != *number))
            .map(|(name, _)| name.as_str())
    }
}

/// The checks of one connection.
#[derive(Debug)]
pub(super) struct Continuity {
    /// The operations that have been reported as unpublished.
    unpublished: Vec<&'static str>,
    next_check: Instant,
}

impl Continuity {
    /// Runs the first check. A connector without a position has nothing to continue, so it only
    /// stores the states.
    pub(super) async fn start(
        options: &Options,
        session: &mut Connection,
        output: &mut Output,
        is_first_start: bool,
    ) -> Result<Continuity, CdcError> {
        let mut continuity = Continuity { unpublished: Vec::new(), next_check: Instant::now() };
        continuity.check(options, session, output, is_first_start).await?;
        Ok(continuity)
    }

    /// Repeats the check, less often if it is slow.
    pub(super) async fn check_if_due(
        &mut self,
        options: &Options,
        session: &mut Connection,
        output: &mut Output,
    ) -> Result<(), CdcError> {
        if Instant::now() < self.next_check {
            return Ok(());
        }
        Box::pin(self.check(options, session, output, false)).await
    }

    async fn check(
        &mut self,
        options: &Options,
        session: &mut Connection,
        output: &mut Output,
        is_first_start: bool,
    ) -> Result<(), CdcError> {
        let started = Instant::now();
        let shared = output.shared();
        let settings = &shared.settings;
        // The catalog queries must agree with each other.
        session.run("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY").await?;
        let mut tables = Vec::new();
        if let Some(publication) = Publication::read(options, session).await? {
            self.check_operations(settings, options, &publication);
            tables = table_states(settings, &publication, session).await?;
        }
        session.run("COMMIT").await?;
        for (name, mut state) in tables {
            let previous: Option<TableState> = output
                .table_offset(&name)
                .and_then(|offset| serde_json::from_str(offset.get(STATE)?.as_str()?).ok());
            if let Some(previous) = &previous {
                state.keep_former_columns(previous);
            }
            if previous.as_ref().map_or(!state.is_captured(), |previous| *previous == state) {
                continue;
            }
            let gap = match &previous {
                Some(previous) if !is_first_start => {
                    describe_gap(settings, options, session, &name, previous, &state).await?
                }
                _ => None,
            };
            if let Some(message) = gap {
                data_problem::report(NOT_CAPTURED, &name.to_string(), message);
            }
            output.update_table_offset(&name, STATE, json!(state).to_string());
        }
        self.next_check =
            Instant::now() + (100 * started.elapsed()).clamp(MIN_INTERVAL, MAX_INTERVAL);
        Ok(())
    }

    fn check_operations(
        &mut self,
        settings: &Settings,
        options: &Options,
        publication: &Publication,
    ) {
        let unpublished: Vec<_> = (publication.unpublished.iter())
            .filter(|(operation, _)| !settings.skipped.contains(operation))
            .map(|(_, name)| *name)
            .collect();
        if unpublished.iter().any(|name| !self.unpublished.contains(name)) {
            let message = format!(
                "the publication {} does not publish {}; add them with ALTER PUBLICATION ... SET \
                 (publish = ...), or list them in skipped.operations if you do not need them",
                options.publication,
                unpublished.join(", ")
            );
            data_problem::report(NOT_CAPTURED, &options.publication, message);
        }
        self.unpublished = unpublished;
    }
}

/// Describes the changes to a table between two states that the log does not show, if there are any.
async fn describe_gap(
    settings: &Settings,
    options: &Options,
    session: &mut Connection,
    name: &TableName,
    previous: &TableState,
    state: &TableState,
) -> Result<Option<String>, CdcError> {
    let lacks_changes = |gap| format!("{name} {gap}, so its topic can lack changes; {REPAIR}");
    if let Some(gap) = state.gap_since(previous) {
        return Ok(Some(lacks_changes(gap)));
    }
    if !state.is_captured() {
        return Ok(None);
    }
    let added = &state.partitions - &previous.partitions;
    if has_attached_rows(settings, options, session, &added).await? {
        return Ok(Some(lacks_changes("has a partition that was attached with existing rows")));
    }
    if let Some(column) = state.replaced_column(previous) {
        return Ok(Some(format!(
            "{name}: another column has taken the name {column}, and the topic can still have the \
             values of the previous one; signal a snapshot of the table"
        )));
    }
    let Some(last) = previous.last_column.filter(|last| state.last_column > Some(*last)) else {
        return Ok(None);
    };
    let column = filled_column(settings, options, session, name, state, last).await?;
    Ok(column.map(|column| {
        format!(
            "{name}: adding the column {column} may have given the existing rows a value without \
             change events; signal a snapshot of the table"
        )
    }))
}

struct Publication {
    id: u32,
    has_all_tables: bool,
    via_root: bool,
    unpublished: Vec<(Operation, &'static str)>,
    /// The OIDs of the rows of `pg_publication_rel`, by table.
    tables: HashMap<u32, u32>,
    /// The OIDs of the rows of `pg_publication_namespace`, by schema.
    schemas: HashMap<u32, u32>,
}

impl Publication {
    async fn read(
        options: &Options,
        session: &mut Connection,
    ) -> Result<Option<Publication>, CdcError> {
        let sql = format!(
            "SELECT oid, puballtables, to_jsonb(p) ->> 'pubviaroot', pubinsert, pubupdate, pubdelete, pubtruncate
             FROM pg_publication p WHERE pubname = {}",
            escape_literal(&options.publication)
        );
        let Some([id, all_tables, via_root, flags @ ..]) = session.rows::<7>(&sql).await?.pop()
        else {
            return Ok(None);
        };
        let id = number(&id)?;
        let operations = [
            (Operation::Create, "inserts"),
            (Operation::Update, "updates"),
            (Operation::Delete, "deletes"),
            (Operation::Truncate, "truncates"),
        ];
        let unpublished = operations.into_iter().zip(flags).filter(|(_, flag)| flag == "f");
        let unpublished = unpublished.map(|(operation, _)| operation).collect();
        let sql = format!("SELECT prrelid, oid FROM pg_publication_rel WHERE prpubid = {id}");
        let tables = id_pairs(session, &sql).await?;
        let mut schemas = HashMap::new();
        if session.version().await? >= 15 {
            let sql =
                format!("SELECT pnnspid, oid FROM pg_publication_namespace WHERE pnpubid = {id}");
            schemas = id_pairs(session, &sql).await?;
        }
        Ok(Some(Publication {
            id,
            has_all_tables: all_tables == "t",
            via_root: via_root == "true",
            unpublished,
            tables,
            schemas,
        }))
    }

    /// Returns the catalog rows that name the table or its schema.
    fn memberships(&self, table: &CatalogTable) -> impl Iterator<Item = u32> + use<> {
        let all_tables = self.has_all_tables.then_some(self.id);
        let schema = self.schemas.get(&table.schema).copied();
        [all_tables, schema, self.tables.get(&table.id).copied()].into_iter().flatten()
    }
}

async fn id_pairs(session: &mut Connection, sql: &str) -> Result<HashMap<u32, u32>, CdcError> {
    let rows = session.rows(sql).await?;
    rows.iter().map(|[key, value]| Ok((number(key)?, number(value)?))).collect()
}

struct CatalogTable {
    id: u32,
    schema: u32,
    name: TableName,
    is_partitioned: bool,
    is_logged: bool,
    parent: Option<u32>,
    last_column: u32,
}

/// Returns the state of each table that passes the filters.
async fn table_states(
    settings: &Settings,
    publication: &Publication,
    session: &mut Connection,
) -> Result<Vec<(TableName, TableState)>, CdcError> {
    let sql = "SELECT c.oid, n.oid, nspname, relname, relkind, relpersistence, inhparent, relnatts
        FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace LEFT JOIN pg_inherits ON inhrelid = c.oid AND relispartition
        WHERE relkind IN ('r', 'p') AND relpersistence <> 't'";
    let mut tables = HashMap::new();
    let rows = session.rows(sql).await?;
    for [id, schema, namespace, name, kind, persistence, parent, last_column] in rows {
        let table = CatalogTable {
            id: number(&id)?,
            schema: number(&schema)?,
            name: TableName { namespace, name },
            is_partitioned: kind == "p",
            is_logged: persistence == "p",
            parent: parent.parse().ok(),
            last_column: number(&last_column)?,
        };
        tables.insert(table.id, table);
    }
    let parent = |table: &CatalogTable| tables.get(&table.parent?);
    let ancestors = |table| std::iter::successors(parent(table), |table| parent(table));
    let mut partitions: HashMap<u32, BTreeSet<u32>> = HashMap::new();
    for leaf in tables.values().filter(|table| !table.is_partitioned && table.is_logged) {
        for ancestor in ancestors(leaf) {
            partitions.entry(ancestor.id).or_default().insert(leaf.id);
        }
    }
    let mut states = Vec::new();
    for table in tables.values() {
        if !settings.selection.has_table(&table.name)? {
            continue;
        }
        let mut memberships: BTreeSet<u32> =
            ancestors(table).flat_map(|ancestor| publication.memberships(ancestor)).collect();
        let has_own_topic =
            if publication.via_root { memberships.is_empty() } else { !table.is_partitioned };
        memberships.extend(publication.memberships(table));
        if !has_own_topic || !table.is_logged {
            memberships.clear();
        }
        let state = TableState {
            id: table.id,
            partitions: partitions.remove(&table.id).unwrap_or_default(),
            publication: publication.id,
            memberships,
            last_column: Some(table.last_column),
            columns: BTreeMap::new(),
        };
        states.push((table.name.clone(), state));
    }
    let ids: Vec<_> = states.iter().map(|(_, state)| state.id).collect();
    let mut columns = column_numbers(session, &ids).await?;
    for (table, state) in &mut states {
        for (column, number) in columns.remove(&state.id).unwrap_or_default() {
            if settings.selection.has_column(table, &column)? {
                state.columns.insert(column, number);
            }
        }
    }
    Ok(states)
}

/// Returns the names and numbers of the columns that the server can send, by table.
async fn column_numbers(
    session: &mut Connection,
    tables: &[u32],
) -> Result<HashMap<u32, Vec<(String, u32)>>, CdcError> {
    let sql = format!(
        "SELECT attrelid, attname, attnum FROM pg_attribute
         WHERE attrelid = ANY ('{{{}}}'::oid[]) AND attnum > 0 AND NOT attisdropped AND {}",
        list(tables),
        is_sent_condition(session).await?,
    );
    let mut columns: HashMap<u32, Vec<_>> = HashMap::new();
    for [table, name, column] in session.rows(&sql).await? {
        columns.entry(number(&table)?).or_default().push((name, number(&column)?));
    }
    Ok(columns)
}

/// Returns whether any of the new `partitions` had rows before it was attached. Creating an empty
/// partition is routine, and loses nothing.
async fn has_attached_rows(
    settings: &Settings,
    options: &Options,
    session: &mut Connection,
    partitions: &BTreeSet<u32>,
) -> Result<bool, CdcError> {
    if partitions.is_empty() {
        return Ok(false);
    }
    // The transaction that creates a table also creates its row type.
    let sql = format!(
        "SELECT c.oid::regclass, i.xmin, i.cmin, age(i.xmin) < age(t.xmin)
         FROM pg_class c JOIN pg_type t ON t.oid = reltype, pg_partition_ancestors(c.oid) a JOIN pg_inherits i ON inhrelid = a.relid
         WHERE c.oid = ANY ('{{{}}}'::oid[])",
        list(partitions)
    );
    let attachments = session.rows::<4>(&sql).await?;
    let query = |[partition, transaction, command, is_later]: &[String; 4]| {
        format!(
            "SELECT EXISTS (SELECT FROM (SELECT xmin, cmin FROM ONLY {partition} LIMIT 1000) r
             WHERE CASE WHEN xmin = '{transaction}' THEN cmin::text::int8 < {command}
                 ELSE '{is_later}' AND age(xmin) > age('{transaction}'::xid) END)"
        )
    };
    let queries: Vec<_> = attachments.iter().map(query).collect();
    let was_standalone = |[_, _, _, is_later]: &[String; 4]| is_later == "t";
    let found = sample(settings, options, &queries).await;
    Ok(found.map_or_else(|_| attachments.iter().any(was_standalone), |index| index.is_some()))
}

/// Returns a captured column that was added after `last_column`, and gave the existing rows a value.
async fn filled_column(
    settings: &Settings,
    options: &Options,
    session: &mut Connection,
    table: &TableName,
    state: &TableState,
    last_column: u32,
) -> Result<Option<String>, CdcError> {
    // A constant default is stored as the "missing value" of the table or its partitions. Any other
    // value rewrites the table.
    let sql = format!(
        "SELECT attname, attrelid::regclass, xmin, is_constant FROM pg_attribute a,
             LATERAL (SELECT bool_or(atthasmissing) AS is_constant FROM pg_attribute
                 WHERE attrelid = ANY ('{{{}}}'::oid[]) AND attname = a.attname) m
         WHERE attrelid = {} AND attnum > {last_column} AND NOT attisdropped
             AND (is_constant OR atthasdef OR attidentity <> '')
             AND {}
         ORDER BY attnum",
        list(state.partitions.iter().chain([&state.id])),
        state.id,
        is_sent_condition(session).await?,
    );
    let mut columns = Vec::new();
    let mut queries = Vec::new();
    for [column, relation, transaction, is_constant] in session.rows(&sql).await? {
        if !settings.selection.has_column(table, &column)? {
            continue;
        }
        // The table can have been empty, and a default that was set afterwards leaves the rows null.
        let limit = if is_constant == "t" { "ALL" } else { "1000" };
        queries.push(format!(
            "SELECT EXISTS (SELECT FROM (SELECT xmin, {} AS v FROM {relation} LIMIT {limit}) r
             WHERE num_nonnulls(v) > 0 AND age(xmin) >= age('{transaction}'::xid))",
            escape_identifier(&column)
        ));
        columns.push(column);
    }
    if columns.is_empty() {
        return Ok(None);
    }
    let index = sample(settings, options, &queries).await.unwrap_or(Some(0));
    Ok(index.map(|index| columns.swap_remove(index)))
}

/// Returns a condition on `pg_attribute` that excludes generated columns which the server cannot send.
async fn is_sent_condition(session: &mut Connection) -> Result<String, CdcError> {
    let sends_stored = session.version().await? >= 18;
    Ok(format!("(attgenerated = '' OR attgenerated = 's' AND {sends_stored})"))
}

fn list<'a>(ids: impl IntoIterator<Item = &'a u32>) -> String {
    ids.into_iter().map(u32::to_string).collect::<Vec<_>>().join(",")
}

/// Returns the index of the first query whose result is true. It uses a separate connection,
/// because a table can be locked, or unreadable for this user.
async fn sample(
    settings: &Settings,
    options: &Options,
    queries: &[String],
) -> Result<Option<usize>, CdcError> {
    with_timeout(SAMPLE_TIMEOUT, async {
        let mut session =
            connect::connect(&settings.server, options, ConnectionKind::Queries).await?;
        session.run(&format!("SET statement_timeout = {}", SAMPLE_TIMEOUT.as_millis())).await?;
        for (index, sql) in queries.iter().enumerate() {
            if session.value(sql).await? == "t" {
                return Ok(Some(index));
            }
        }
        Ok::<_, CdcError>(None)
    })
    .await
}
