//! Checks the captured tables at the start of each connection, and snapshots those that an edit of
//! the include or exclude lists has added. Reports those whose topics have a gap, because an
//! earlier edit had removed them, or because the connector starts at a new position.

use connect_api::{ConnectRecord, data_problem};

use crate::backend::Backend;
use crate::coverage;
use crate::error::CdcError;
use crate::incremental::{Condition, Request, TablePattern};
use crate::output::Output;
use crate::position::Position;
use crate::selection::{TableLists, TableName};
use crate::settings::Settings;

/// A table that is not published yet is left to the filtered publication, which must be updated
/// after this call.
pub(crate) async fn check<B: Backend>(
    backend: &B,
    session: &mut B::Session,
    output: &mut Output,
) -> Result<(), CdcError> {
    let shared = output.shared();
    let settings = &shared.settings;
    let tables = coverage::captured(backend, settings, session).await?;
    output.topic_owners.check_existing(settings, &tables)?;
    let added = added_tables(settings, output, tables)?;
    report_returned(settings, output, &added);
    snapshot_added(settings, output, &added)?;
    // The lists and the request are in one offset, so a restart repeats both or neither.
    output.update_table_lists();
    if !added.is_empty() {
        // The lists must precede the added tables' offsets, or a restart would report them as returned.
        output.push(ConnectRecord::default());
    }
    Ok(())
}

/// Reports the topics that were written before, if the connector has no offset. The position that it
/// takes next does not continue their records.
pub(crate) async fn report_written_topics<B: Backend>(
    backend: &B,
    session: &mut B::Session,
    output: &Output,
) -> Result<(), CdcError> {
    let shared = output.shared();
    // `snapshot.mode=when_needed` clears only the position, and reports that itself.
    if output.position().is_some() || shared.stored().is_ok_and(|stored| stored.is_some()) {
        return Ok(());
    }
    let Some(history) = &shared.topic_history else { return Ok(()) };
    let settings = &shared.settings;
    let mut tables = coverage::captured(backend, settings, session).await?;
    tables.retain(|table| !settings.selection.is_signal_table(table));
    let topics: Vec<_> = tables.iter().map(|table| settings.topic(table)).collect();
    let written = history.written(&topics).await;
    for topic in written.map_err(|error| CdcError::Retriable(error.to_string()))? {
        let message = "the connector has started without an offset, but this topic already had \
                       records, so rows that were deleted in the meantime remain; use new topics, \
                       app state and sink tables, or dismiss this problem if no row was deleted";
        data_problem::report(coverage::NOT_CAPTURED, &topic, message);
    }
    Ok(())
}

/// Returns the offset's lists, if they differ from the configuration's.
pub(crate) fn previous_lists(settings: &Settings, output: &Output) -> Option<TableLists> {
    let encoded = output.position()?.table_lists.as_ref()?;
    if *encoded == settings.selection.lists.encoded {
        return None;
    }
    TableLists::decode(settings.database_kind, encoded)
}

/// Gives an offset to each of `tables` that an edit has removed, so that its return is detected.
/// Captured PostgreSQL tables already have one.
pub(crate) fn mark_removed(
    settings: &Settings,
    previous: &TableLists,
    tables: &[TableName],
    output: &mut Output,
) -> Result<(), CdcError> {
    let selection = &settings.selection;
    for table in tables {
        if previous.accepts(table)?
            && !selection.is_built_in(table)
            && !selection.has_table(table)?
        {
            output.update_table_offset(table, "removed", true.to_string());
        }
    }
    Ok(())
}

/// Returns the tables that the offset's lists did not select.
fn added_tables(
    settings: &Settings,
    output: &Output,
    tables: Vec<TableName>,
) -> Result<Vec<TableName>, CdcError> {
    let mut added = Vec::new();
    let Some(previous) = previous_lists(settings, output) else { return Ok(added) };
    for table in tables {
        if !previous.accepts(&table)? {
            added.push(table);
        }
    }
    Ok(added)
}

/// Reports the added tables that were captured before. A snapshot cannot restore their deletes.
fn report_returned(settings: &Settings, output: &Output, added: &[TableName]) {
    for table in added {
        if output.table_offset(table).is_some() && !settings.selection.is_signal_table(table) {
            let message = format!(
                "{table} was excluded by the table lists for a time, so its topic can lack changes; {}",
                coverage::REPAIR
            );
            data_problem::report(coverage::NOT_CAPTURED, &table.to_string(), message);
        }
    }
}

/// Requests a snapshot of the added tables, unless a full one is pending.
fn snapshot_added(
    settings: &Settings,
    output: &mut Output,
    tables: &[TableName],
) -> Result<(), CdcError> {
    if output.position().is_some_and(Position::needs_full_snapshot)
        || !settings.snapshot.reads_rows()
    {
        return Ok(());
    }
    let mut added = Vec::new();
    for table in tables {
        if settings.selection.is_in_snapshot(table)? {
            added.push(table.clone());
        }
    }
    if let Some(first) = added.first() {
        tracing::info!(prefix = settings.prefix, %first, count = added.len(), "snapshotting added tables");
        if !request(settings, &added).is_some_and(|request| output.request_snapshot(request)) {
            let warning = format!(
                "{} added tables, such as {first}, lack their existing rows; send a signal to snapshot them",
                added.len()
            );
            data_problem::report("SnapshotIncomplete", &first.to_string(), warning);
        }
    }
    Ok(())
}

fn request(settings: &Settings, tables: &[TableName]) -> Option<Request> {
    let mut request = Request {
        tables: Vec::new(),
        stopped: Vec::new(),
        conditions: Vec::new(),
        filters_are_queries: true,
        surrogate_key: None,
    };
    for table in tables {
        let pattern = TablePattern::try_from(format!("\\Q{table}\\E")).ok()?;
        if let Some(query) = settings.snapshot_query(table) {
            let data_collection = Some(pattern.clone());
            request.conditions.push(Condition { data_collection, filter: query.to_owned() });
        }
        request.tables.push(pattern);
    }
    Some(request)
}
