//! Rejects MariaDB tables `WITH SYSTEM VERSIONING`. The binlog shows their history as extra rows
//! and deletes as updates.

use super::catalog;
use super::field::{Description, Field, Kind};
use super::session::Session;
use crate::error::CdcError;
use crate::selection::TableName;
use crate::settings::Settings;

/// The name of the period end column if the table does not declare one. The catalog does not list
/// this column.
const IMPLICIT_ROW_END: &str = "row_end";

fn unsupported_error(name: &TableName) -> CdcError {
    CdcError::Fatal(format!(
        "{name} is a table WITH SYSTEM VERSIONING, which is not supported; leave it out with table.exclude.list or table.include.list"
    ))
}

/// Checks all captured tables before a snapshot.
pub(super) async fn check_all(settings: &Settings, session: &mut Session) -> Result<(), CdcError> {
    if session.is_mariadb() {
        for name in catalog::tables(session, "SYSTEM VERSIONED").await? {
            if settings.selection.has_table(&name)? {
                return Err(unsupported_error(&name));
            }
        }
    }
    Ok(())
}

/// Checks a table that appears in the binlog. The binlog does not flag system versioning, so the
/// catalog is queried only for likely tables: those with two columns of a period type, of which one
/// is in the key if there is a key.
pub(super) async fn check_binlog_table(
    session: &mut Session,
    table: &Description,
) -> Result<(), CdcError> {
    let has_period_column_type = |field: &&Field| {
        matches!(field.kind, Kind::Timestamp(6) | Kind::Integer { bytes: 8, is_unsigned: true })
    };
    let period_candidates: Vec<&String> =
        table.fields.iter().filter(has_period_column_type).map(|field| &field.name).collect();
    let has_candidate_in_key =
        table.key.len() > 1 && table.key.iter().any(|name| period_candidates.contains(&name));
    if period_candidates.len() < 2 || !(has_candidate_in_key || table.key.is_empty()) {
        return Ok(());
    }
    // The table may have been dropped or altered since the event, so the implicit column is
    // sufficient evidence without the catalog.
    let has_implicit_row_end = period_candidates.iter().any(|name| *name == IMPLICIT_ROW_END)
        && table.declared.iter().all(|column| column.name != IMPLICIT_ROW_END);
    let sql = format!(
        "SELECT TABLE_TYPE FROM information_schema.TABLES WHERE {}",
        catalog::table_condition(&table.name)
    );
    if has_implicit_row_end
        || session.rows(&sql).await?.iter().any(|[type_]| type_ == "SYSTEM VERSIONED")
    {
        return Err(unsupported_error(&table.name));
    }
    Ok(())
}
