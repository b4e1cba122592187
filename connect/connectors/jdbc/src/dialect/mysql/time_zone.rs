//! Compares the session's time zone, in which a `TIMESTAMP` is written, with the sink's.

use super::{IS_TABLE, table_parameters};
use crate::cell::Cell;
use crate::dialect::Session;
use crate::error::DbError;
use crate::table::TableName;
use crate::time::{SECOND_US, Zone};

const HALF_YEAR_SECONDS: i64 = 183 * 24 * 3600;

/// Returns whether `column` is a `TIMESTAMP` and the session's offset differs from that of `zone`,
/// now or in the opposite season.
pub(super) async fn shifts_instants(
    session: &mut dyn Session,
    table: &TableName,
    column: &str,
    zone: &Zone,
) -> Result<bool, DbError> {
    let sql = format!(
        "SELECT 1 FROM information_schema.COLUMNS
         WHERE {IS_TABLE} AND COLUMN_NAME = ?
           AND DATA_TYPE = 'timestamp' AND (FROM_UNIXTIME(?) <> ? OR FROM_UNIXTIME(?) <> ?)"
    );
    let mut parameters = table_parameters(table);
    parameters.push(Cell::Text(column.to_owned().into()));
    let now = jiff::Timestamp::now().as_second();
    for seconds in [now, now - HALF_YEAR_SECONDS] {
        parameters.push(Cell::Int(seconds));
        parameters.push(Cell::WallClock(zone.wall_clock(seconds * SECOND_US)));
    }
    Ok(!session.rows(&sql, &parameters).await?.is_empty())
}
