//! Reads the tables in one transaction.

use connect_api::Value;
use mysql_async::prelude::Queryable;

use super::field::{Captured, Kind};
use super::session::{Session, quote};
use super::{Options, catalog};
use crate::error::{Failure, WORK_TIMEOUT, within};
use crate::output::Output;
use crate::settings::Settings;
use crate::snapshot::Snapshot;

/// Reads the snapshot. The session must already be in its transaction.
pub(super) async fn read(
    settings: &Settings,
    options: &Options,
    session: &mut Session,
    output: &mut Output,
) -> Result<(), Failure> {
    // Store this before any row, or a retry could start later in the binlog and miss that row's
    // delete.
    output.store_position().await?;
    let (file, _, pos) = super::place(output);
    let details = super::source_details(0, Value::Null, (&file, pos), Value::Null);
    let mut snapshot = Snapshot::new(output, Value::Null, details.to_vec());
    for name in catalog::tables(session, "BASE TABLE").await? {
        if settings.selection.is_in_snapshot(&name)? {
            let captured =
                Captured::new(settings, options, catalog::describe(session, name).await?)?;
            read_table(session, &captured, &mut snapshot).await?;
        }
    }
    snapshot.finish().await?;
    session.run("COMMIT").await
}

async fn read_table(
    session: &mut Session,
    captured: &Captured,
    snapshot: &mut Snapshot<'_>,
) -> Result<(), Failure> {
    let (table, name) = (&captured.table, captured.table.name());
    let selected = captured.fields.iter().enumerate().map(|(index, (field, _))| match field.kind {
        _ if !table.needs(index) => "NULL".to_owned(),
        // The text of a FLOAT has only six digits.
        Kind::Float | Kind::Double => format!("{} + 0e0", quote(&field.name)),
        // MariaDB's UUID and INET types have bytes in the log.
        Kind::Binary { padded_to: length @ 1.. } => {
            format!("CAST({} AS BINARY({length}))", quote(&field.name))
        }
        _ => quote(&field.name),
    });
    let sql = format!(
        "SELECT {} FROM {}.{}",
        selected.collect::<Vec<_>>().join(", "),
        quote(&name.namespace),
        quote(&name.name)
    );
    let mut rows = within(WORK_TIMEOUT, session.connection.conn()?.query_iter(sql)).await?;
    while let Some(cells) = within(WORK_TIMEOUT, rows.next()).await? {
        let (mut bytes, mut row) = (0, Vec::with_capacity(captured.fields.len()));
        for (index, (cell, (field, form))) in
            cells.unwrap_raw().into_iter().zip(&captured.fields).enumerate()
        {
            row.push(match cell {
                Some(mysql_async::Value::Bytes(text)) => {
                    bytes += text.len();
                    field.read_text(form, text.into()).ok_or_else(|| table.unreadable(index))?
                }
                _ => Value::Null,
            });
        }
        snapshot.add(table, row, bytes).await?;
    }
    Ok(())
}
