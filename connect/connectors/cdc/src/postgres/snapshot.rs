//! Reads the tables in one transaction. Its locks block `ALTER TABLE` and `TRUNCATE`, but not
//! writes.

use connect_api::Value;
use postgres_protocol::escape::escape_literal;

use super::Options;
use super::key::KeyStore;
use super::publication::{self, ListedTable};
use super::scan::Scan;
use super::wire::Connection;
use crate::backend::TableScan;
use crate::error::{CdcError, LONG_OPERATION_TIMEOUT};
use crate::output::Output;
use crate::settings::Settings;
use crate::snapshot::Snapshot;

/// Without an `exported` snapshot, the rows are newer than the position, and the log repeats what
/// has changed between the two.
pub(super) async fn read(
    settings: &Settings,
    options: &Options,
    session: &mut Connection,
    exported: Option<&str>,
    output: &mut Output,
) -> Result<(), CdcError> {
    session.run("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY").await?;
    if let Some(name) = exported {
        session.run(&format!("SET TRANSACTION SNAPSHOT {}", escape_literal(name))).await?;
    }
    let table_ids = output.position().map_or_default(|position| position.tables.clone());
    let mut tables = Vec::new();
    for table in publication::readable(settings, options, session).await? {
        if (table_ids.is_empty() || table_ids.contains(&table.id))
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
    for table in tables {
        let source = settings.snapshot_override(&table.name);
        let mut scan =
            Scan::new(settings, options, session, table, KeyStore::Writable(snapshot.output()))
                .await?;
        if source.is_some() {
            scan.allow_user_sql();
        }
        snapshot.output().send_batch_if_full().await;
        scan.start(session, &source.unwrap_or_else(|| scan.source())).await?;
        while let Some((row, bytes)) = scan.next(settings, session).await? {
            snapshot.add(&scan.captured.table, row, bytes).await?;
        }
    }
    snapshot.finish().await?;
    session.run("COMMIT").await
}

/// A table that was rewritten between the snapshot and the lock would look empty.
async fn lock(session: &mut Connection, tables: &[ListedTable]) -> Result<(), CdcError> {
    if tables.is_empty() {
        return Ok(());
    }
    let sql = format!("LOCK TABLE {} IN ACCESS SHARE MODE", publication::list(tables));
    session.rows_with_timeout::<0>(&sql, LONG_OPERATION_TIMEOUT).await?;
    let sql = "SELECT relname FROM pg_class WHERE relkind = 'r' AND relfilenode NOT IN (0, pg_relation_filenode(oid))
        AND oid IN (SELECT relation FROM pg_locks WHERE pid = pg_backend_pid())";
    match &*session.value(sql).await? {
        "" => Ok(()),
        name => Err(CdcError::Retriable(format!(
            "the table {name} was rewritten as the snapshot began"
        ))),
    }
}
