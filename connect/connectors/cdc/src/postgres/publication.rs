//! The publication, which selects the tables to replicate.

use std::collections::HashSet;

use postgres_protocol::escape::{escape_identifier, escape_literal};

use super::catalog::number;
use super::options::Autocreate;
use super::wire::Connection;
use super::{Options, identity};
use crate::coverage::SelectedTable;
use crate::error::CdcError;
use crate::selection::TableName;
use crate::settings::{Settings, SnapshotMode};

#[derive(Debug)]
pub(super) struct ListedTable {
    pub(super) id: u32,
    pub(super) name: TableName,
    pub(super) is_partitioned: bool,
    /// Row filter. Empty for all rows.
    pub(super) condition: String,
    /// The publication's columns; none for all.
    pub(super) columns: Option<Vec<String>>,
}

impl ListedTable {
    pub(super) fn quoted(&self) -> String {
        format!(
            "{}.{}",
            escape_identifier(&self.name.namespace),
            escape_identifier(&self.name.name)
        )
    }

    /// Returns a `FROM` item that excludes child tables, which have separate topics.
    pub(super) fn only_clause(&self) -> String {
        format!("{}{}", if self.is_partitioned { "" } else { "ONLY " }, self.quoted())
    }
}

const TABLES: &str =
    "SELECT c.oid, n.nspname, c.relname, c.relkind = 'p', p ->> 'rowfilter', p -> 'attnames'
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace";

/// Lists the captured tables in the publication.
pub(super) async fn published(
    settings: &Settings,
    options: &Options,
    session: &mut Connection,
) -> Result<Vec<ListedTable>, CdcError> {
    let sql = format!(
        "{TABLES} JOIN pg_publication_tables t ON (t.schemaname, t.tablename) = (n.nspname, c.relname), to_jsonb(t) p WHERE t.pubname = {}",
        escape_literal(&options.publication)
    );
    query_captured(settings, session, sql).await
}

/// Lists all captured tables. With `via_root`, lists partitioned tables instead of their
/// partitions.
pub(super) async fn all(
    settings: &Settings,
    via_root: bool,
    session: &mut Connection,
) -> Result<Vec<ListedTable>, CdcError> {
    let kinds = if via_root {
        "c.relkind IN ('r', 'p') AND NOT c.relispartition"
    } else {
        "c.relkind = 'r'"
    };
    query_captured(
        settings,
        session,
        format!("{TABLES}, to_jsonb(0) p WHERE c.relpersistence = 'p' AND {kinds}"),
    )
    .await
}

/// Lists the tables that can be captured, which needs no publication if only a snapshot is taken.
pub(super) async fn readable(
    settings: &Settings,
    options: &Options,
    session: &mut Connection,
) -> Result<Vec<ListedTable>, CdcError> {
    match settings.snapshot {
        SnapshotMode::InitialOnly => all(settings, options.via_root, session).await,
        _ => published(settings, options, session).await,
    }
}

/// Lists the tables that pass the filters, except those whose rows arrive under the name of a
/// partition or a partitioned table.
pub(super) async fn selected(
    settings: &Settings,
    options: &Options,
    session: &mut Connection,
) -> Result<Vec<SelectedTable>, CdcError> {
    let readable = readable(settings, options, session).await?;
    let readable: HashSet<String> = readable.iter().map(|table| table.id.to_string()).collect();
    let sql = "SELECT c.oid, nspname, relname, relkind, relpersistence, (SELECT string_agg(relid::oid::text, ' ') FROM pg_partition_ancestors(c.oid))
        FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind IN ('r', 'p') AND relpersistence <> 't'";
    let rows = session.rows::<6>(sql).await?;
    let readable_rows = rows.iter().filter(|[id, ..]| readable.contains(id));
    let parents: HashSet<&str> =
        readable_rows.flat_map(|[.., ancestors]| ancestors.split(' ')).collect();
    let publication = &options.publication;
    let mut tables = Vec::new();
    for [id, namespace, name, kind, persistence, ancestors] in &rows {
        let name = TableName { namespace: namespace.clone(), name: name.clone() };
        let skip_reason = match (&**kind, &**persistence) {
            _ if readable.contains(id) => None,
            _ if parents.contains(&**id)
                || ancestors.split(' ').any(|id| readable.contains(id))
                || !settings.selection.reads_table(&name)? =>
            {
                continue;
            }
            (_, "u") => Some("it is unlogged (use ALTER TABLE ... SET LOGGED)".to_owned()),
            ("p", _) => Some(format!(
                "it is partitioned (include its partitions, or set publish_via_partition_root on the publication {publication}, and signal a snapshot of its rows)"
            )),
            _ => Some(format!(
                "it is not published (use ALTER PUBLICATION {publication} ADD TABLE, and signal a snapshot of its rows)"
            )),
        };
        tables.push(SelectedTable { name, skip_reason });
    }
    tables.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(tables)
}

async fn query_captured(
    settings: &Settings,
    session: &mut Connection,
    sql: String,
) -> Result<Vec<ListedTable>, CdcError> {
    let mut tables = Vec::new();
    for [id, namespace, name, is_partitioned, condition, columns] in session.rows(&sql).await? {
        let name = TableName { namespace, name };
        let columns = serde_json::from_str(&columns).ok();
        if settings.selection.reads_table(&name)? {
            tables.push(ListedTable {
                id: number(&id)?,
                name,
                is_partitioned: is_partitioned == "t",
                condition,
                columns,
            });
        }
    }
    tables.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(tables)
}

/// Ensures that the publication exists. Must precede slot creation, since the server resolves it as
/// of each change. Returns whether the connector must add tables.
pub(super) async fn ensure(
    settings: &Settings,
    options: &Options,
    session: &mut Connection,
) -> Result<bool, CdcError> {
    let name = &options.publication;
    let quoted = escape_identifier(&options.publication);
    let sql =
        format!("SELECT puballtables FROM pg_publication WHERE pubname = {}", escape_literal(name));
    let all_tables = session.value(&sql).await?;
    let is_filtered = options.autocreate == Autocreate::Filtered && all_tables != "t";
    let contents = match (options.autocreate, &*all_tables) {
        (_, "t" | "f") => return Ok(is_filtered),
        (Autocreate::Disabled, _) => {
            return Err(CdcError::Fatal(format!(
                "the publication {name} does not exist, and publication.autocreate.mode is disabled"
            )));
        }
        (Autocreate::AllTables, _) => "FOR ALL TABLES".to_owned(),
        (Autocreate::NoTables, _) => String::new(),
        (Autocreate::Filtered, _) => match &all(settings, options.via_root, session).await?[..] {
            [] => {
                return Err(CdcError::Retriable(
                    "no table matches table.include.list and the other filters; names have the form schema.table, and a partitioned table needs publish.via.partition.root=true".to_owned(),
                ));
            }
            tables => format!("FOR TABLE {}", list(tables)),
        },
    };
    let mut parameters =
        Vec::from_iter(options.via_root.then_some("publish_via_partition_root = true"));
    if session.version().await? >= 18 {
        parameters.push("publish_generated_columns = stored");
    }
    let with_clause = if parameters.is_empty() {
        String::new()
    } else {
        format!("WITH ({})", parameters.join(", "))
    };
    let sql = format!("CREATE PUBLICATION {quoted} {contents} {with_clause}");
    identity::run_unless_blocking(options, session, &sql).await?;
    Ok(is_filtered)
}

/// Makes a no-op change to the publication. Until then, older servers treat a table as unpublished
/// if it was added during an open transaction.
pub(super) async fn touch(options: &Options, session: &mut Connection) -> Result<(), CdcError> {
    let sql = format!(
        "SELECT format('ALTER PUBLICATION %I SET (publish = %L)', pubname, concat_ws(',', CASE WHEN pubinsert THEN 'insert' END,
             CASE WHEN pubupdate THEN 'update' END, CASE WHEN pubdelete THEN 'delete' END, CASE WHEN pubtruncate THEN 'truncate' END))
         FROM pg_publication WHERE pubname = {} AND pg_has_role(pubowner, 'USAGE') AND NOT pg_is_in_recovery()",
        escape_literal(&options.publication)
    );
    for [statement] in session.rows(&sql).await? {
        session.run(&statement).await?;
    }
    Ok(())
}

pub(super) fn list(tables: &[ListedTable]) -> String {
    tables.iter().map(ListedTable::only_clause).collect::<Vec<_>>().join(", ")
}
