//! Reads the tables in one transaction. Its locks block `ALTER TABLE` and `TRUNCATE`, but not
//! writes.

use connect_api::Value;
use postgres_protocol::escape::{escape_identifier, escape_literal};

use super::publication::{self, Listed};
use super::relation::Captured;
use super::wire::{self, Connection};
use super::{Options, catalog, key};
use crate::error::{Failure, WORK_TIMEOUT};
use crate::output::Output;
use crate::settings::{Settings, SnapshotMode};
use crate::snapshot::Snapshot;
use crate::table::Table;

/// Without an `exported` snapshot, the rows are newer than the position, and the log repeats what
/// has changed between the two.
pub(super) async fn read(
    settings: &Settings,
    options: &Options,
    session: &mut Connection,
    exported: Option<&str>,
    output: &mut Output,
) -> Result<(), Failure> {
    session.run("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY").await?;
    if let Some(name) = exported {
        session.run(&format!("SET TRANSACTION SNAPSHOT {}", escape_literal(name))).await?;
    }
    let only = output.position().map(|position| position.tables.clone()).unwrap_or_default();
    let mut tables = Vec::new();
    let listed = match settings.snapshot {
        SnapshotMode::InitialOnly => publication::all(settings, options.via_root, session).await?,
        _ => publication::published(settings, options, session).await?,
    };
    for table in listed {
        if (only.is_empty() || only.contains(&table.id))
            && settings.selection.is_in_snapshot(&table.name)?
        {
            tables.push(table);
        }
    }
    lock(session, &tables).await?;
    let lsn = super::lsn(output);
    let sequence = Value::String(format!("[null,\"{lsn}\"]").into());
    let details = super::source_details(Value::Null, lsn, Default::default());
    let mut snapshot = Snapshot::new(output, sequence, details.to_vec());
    for table in &tables {
        read_table(settings, options, session, table, &mut snapshot).await?;
    }
    snapshot.finish().await?;
    session.run("COMMIT").await
}

/// A table that was rewritten between the snapshot and the lock would look empty.
async fn lock(session: &mut Connection, tables: &[Listed]) -> Result<(), Failure> {
    if tables.is_empty() {
        return Ok(());
    }
    let sql = format!("LOCK TABLE {} IN ACCESS SHARE MODE", publication::list(tables));
    session.rows_within::<0>(&sql, WORK_TIMEOUT).await?;
    let sql = "SELECT relname FROM pg_class WHERE relkind = 'r' AND relfilenode NOT IN (0, pg_relation_filenode(oid))
        AND oid IN (SELECT relation FROM pg_locks WHERE pid = pg_backend_pid())";
    match &*session.value(sql).await? {
        "" => Ok(()),
        name => {
            Err(Failure::Passing(format!("the table {name} was rewritten as the snapshot began")))
        }
    }
}

async fn read_table(
    settings: &Settings,
    options: &Options,
    session: &mut Connection,
    listed: &Listed,
    snapshot: &mut Snapshot<'_>,
) -> Result<(), Failure> {
    let relation = catalog::relation(session, listed).await?;
    let mut details = catalog::details(session, &relation, &options.publication).await?;
    let key = key::choose_and_store(&relation, &mut details, snapshot.output())?;
    snapshot.output().hand_over_if_full().await;
    let mut captured = Captured::new(settings, options, &relation, &details, key)?;
    // The user may lack permission on the other columns.
    let selected = relation.columns.iter().enumerate().map(|(index, column)| {
        if captured.table.needs(index) {
            escape_identifier(&column.name)
        } else {
            "NULL".to_owned()
        }
    });
    let selected = selected.collect::<Vec<_>>().join(", ");
    let condition = if listed.condition.is_empty() { "true" } else { &listed.condition };
    session.query(&format!("SELECT {selected} FROM {} WHERE {condition}", listed.alone())).await?;
    while let Some(mut cells) = session.next_row(WORK_TIMEOUT).await? {
        let (bytes, mut row) = (cells.0.len(), Vec::with_capacity(relation.columns.len()));
        for index in 0..relation.columns.len() {
            row.push(match wire::cell(&mut cells)? {
                Some(text) => captured.value(index, text)?,
                None => Value::Null,
            });
        }
        Table::allow_nulls(&mut captured.table, settings, &mut [&mut row])?;
        snapshot.add(&captured.table, row, bytes).await?;
    }
    Ok(())
}
