//! Rejects MariaDB tables `WITH SYSTEM VERSIONING`. The binlog shows their history as extra rows
//! and deletes as updates.

use super::catalog;
use super::field::{Description, Field, Kind};
use super::session::Session;
use crate::error::CdcError;
use crate::selection::TableName;
use crate::settings::Settings;

/// The column that ends a row's period, unless the table declares one. The catalog does not list
/// it.
const HIDDEN_END: &str = "row_end";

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

/// Checks a table from the binlog, which has no flag for this. Such a table has two period columns,
/// one in its key.
pub(super) async fn check_logged(
    session: &mut Session,
    table: &Description,
) -> Result<(), CdcError> {
    let may_be_bound = |field: &&Field| {
        matches!(field.kind, Kind::Timestamp(6) | Kind::Integer { bytes: 8, is_unsigned: true })
    };
    let bounds: Vec<&String> =
        table.fields.iter().filter(may_be_bound).map(|field| &field.name).collect();
    let is_in_key = table.key.len() > 1 && table.key.iter().any(|name| bounds.contains(&name));
    if bounds.len() < 2 || !(is_in_key || table.key.is_empty()) {
        return Ok(());
    }
    // The table may have been dropped or altered since.
    let has_hidden_end = bounds.iter().any(|name| *name == HIDDEN_END)
        && table.declared.iter().all(|column| column.name != HIDDEN_END);
    let sql = format!(
        "SELECT TABLE_TYPE FROM information_schema.TABLES WHERE {}",
        catalog::table_condition(&table.name)
    );
    if has_hidden_end || session.rows(&sql).await?.iter().any(|[type_]| type_ == "SYSTEM VERSIONED")
    {
        return Err(unsupported_error(&table.name));
    }
    Ok(())
}
