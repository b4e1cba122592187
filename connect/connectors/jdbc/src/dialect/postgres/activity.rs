//! Which transactions are open, from views that every user may read.
//!
//! A transaction gets its id only when it first writes, after it has taken a number or the time. So
//! snapshots and `backend_xid` show too little, and the *virtual* ids of `pg_locks` are used, which
//! a transaction has from its beginning:
//! * drawing a number takes a `RowExclusiveLock` on the sequence until the transaction ends;
//! * `now()` is the time of `BEGIN`, so that for timestamps each transaction counts, also one that
//!   has only read so far.

use crate::cell::Cell;
use crate::dialect::{Activity, CursorKind, SOURCE_TAG, Session, read_replica_error};
use crate::error::DbError;

/// Leaves out other databases, the server's own processes, and programs that only read. A process
/// that `pg_stat_activity` does not show yet stays in.
const RUNNING: &str = "
    SELECT DISTINCT 'process ' || l.pid || ' (transaction ' || l.virtualtransaction || ')' FROM pg_locks l
    WHERE l.pid <> pg_backend_pid()
      AND ($1 AND l.locktype = 'virtualxid'
           OR l.mode = 'RowExclusiveLock' AND NOT EXISTS (SELECT FROM pg_index i WHERE i.indexrelid = l.relation))
      AND NOT EXISTS (SELECT FROM pg_stat_activity a WHERE a.pid = l.pid
                      AND (a.datname IS DISTINCT FROM current_database() OR a.usesysid IS NULL
                           OR a.application_name = 'pg_dump' OR starts_with(a.application_name, $2)))";

const PREPARED: &str = "SELECT 'prepared transaction ' || transaction::text FROM pg_prepared_xacts WHERE database = current_database()";

pub(super) async fn list(
    session: &mut dyn Session,
    cursor_kind: CursorKind,
) -> Result<Activity, DbError> {
    if session.value("SELECT pg_is_in_recovery()", &[]).await? == Cell::Boolean(true) {
        return Err(read_replica_error());
    }
    let parameters =
        [Cell::Boolean(cursor_kind == CursorKind::Timestamp), Cell::Text(SOURCE_TAG.into())];
    let running = session.rows(RUNNING, &parameters).await?;
    let prepared = session.rows(PREPARED, &[]).await?;
    let name = |row: &Vec<Cell>| Some(row.first()?.text()?.to_owned());
    Ok(Activity {
        running: running.iter().filter_map(name).map(|name| (name, None)).collect(),
        uncommitted: prepared.iter().filter_map(name).collect(),
    })
}
