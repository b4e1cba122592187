//! Looks for the unique index that an upsert needs to find its row.

use super::{IS_TABLE, table_parameters};
use crate::cell::Cell;
use crate::dialect::Session;
use crate::error::DbError;
use crate::table::TableName;

/// Returns whether no unique index consists only of columns in `keys`. A view lists no indexes, so
/// it is assumed to have one.
pub(super) async fn is_missing(
    session: &mut dyn Session,
    table: &TableName,
    keys: &[String],
) -> Result<bool, DbError> {
    let placeholders = vec!["?"; keys.len()].join(",");
    let sql = format!(
        "SELECT 1 FROM information_schema.TABLES WHERE {IS_TABLE} AND TABLE_TYPE <> 'VIEW' AND NOT EXISTS (
             SELECT 1 FROM information_schema.STATISTICS WHERE {IS_TABLE} AND NON_UNIQUE = 0
             GROUP BY INDEX_NAME HAVING SUM(COLUMN_NAME IN ({placeholders})) = COUNT(*))"
    );
    let mut parameters = table_parameters(table);
    parameters.extend(table_parameters(table));
    parameters.extend(keys.iter().map(|key| Cell::Text(key.into())));
    Ok(!session.rows(&sql, &parameters).await?.is_empty())
}
