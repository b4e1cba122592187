//! Warnings about tables that the configuration lists, but whose changes do not arrive.
//!
//! These are not errors, because a table may be created or published after the connector starts.

use std::time::Duration;

use connect_api::data_problem;

use crate::backend::Backend;
use crate::error::CdcError;
use crate::selection::TableName;
use crate::settings::Settings;
use crate::task::{Shared, WarningKind};

pub(crate) const NOT_CAPTURED: &str = "ChangesNotCaptured";
/// The remedy for a gap in a table's changes.
pub(crate) const REPAIR: &str = "once the table is captured, clear its copies and signal a snapshot, which cannot restore deletes";

const INTERVAL: Duration = Duration::from_secs(600);
const INTERVAL_AFTER_WARNING: Duration = Duration::from_secs(30);
const MAX_LISTED: usize = 10;

/// A table that passes the filters.
#[derive(Debug)]
pub(crate) struct SelectedTable {
    pub(crate) name: TableName,
    /// The reason that the server does not send its changes, with the remedy.
    pub(crate) skip_reason: Option<String>,
}

/// Lists the tables whose changes become records.
pub(crate) async fn captured<B: Backend>(
    backend: &B,
    settings: &Settings,
    session: &mut B::Session,
) -> Result<Vec<TableName>, CdcError> {
    let mut tables = Vec::new();
    for table in backend.tables(settings, session).await? {
        if table.skip_reason.is_none() && settings.selection.has_table(&table.name)? {
            tables.push(table.name);
        }
    }
    Ok(tables)
}

/// Reports the tables that a new connection does not capture. Their changes stay missing after the
/// cause is fixed. A table that no option asks for only gets a warning, because a publication may
/// omit it on purpose.
pub(crate) async fn check<B: Backend>(
    backend: &B,
    session: &mut B::Session,
    shared: &Shared,
) -> Result<(), CdcError> {
    let tables = backend.tables(&shared.settings, session).await?;
    for table in &tables {
        if let Some(reason) = &table.skip_reason
            && shared.settings.selection.is_requested(&table.name)
        {
            let message = format!("{reason}; exclude the table if you do not need its changes");
            data_problem::report(NOT_CAPTURED, &table.name.to_string(), message);
        }
    }
    update_warning(&tables, shared);
    Ok(())
}

fn update_warning(tables: &[SelectedTable], shared: &Shared) {
    let settings = &shared.settings;
    let names: Vec<_> = tables.iter().map(|table| &table.name).collect();
    let mut problems = settings.selection.unmatched(settings.database_kind, &names);
    problems.extend(tables.iter().filter_map(|table| {
        Some(format!("{} is not captured: {}", table.name, table.skip_reason.as_ref()?))
    }));
    if problems.len() > MAX_LISTED {
        let rest = problems.split_off(MAX_LISTED);
        problems.push(format!("and {} more", rest.len()));
    }
    shared.set_warning(WarningKind::Coverage, (!problems.is_empty()).then(|| problems.join("; ")));
}

/// Repeats the check, so that the warning follows changes to the database. It reports no data problem,
/// because a new table may be about to be published.
pub(crate) async fn watch(backend: &impl Backend, shared: &Shared) -> ! {
    let mut interval = INTERVAL_AFTER_WARNING;
    loop {
        tokio::time::sleep(interval).await;
        // The reader reports connection failures.
        if let Ok(mut session) = backend.connect(&shared.settings).await
            && let Ok(tables) = backend.tables(&shared.settings, &mut session).await
        {
            update_warning(&tables, shared);
        }
        interval = if shared.has_warning(WarningKind::Coverage) {
            INTERVAL_AFTER_WARNING
        } else {
            INTERVAL
        };
    }
}
