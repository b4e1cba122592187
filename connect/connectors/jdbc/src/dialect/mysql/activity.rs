//! Lists running statements and writing transactions. Both need the `PROCESS` privilege.
//!
//! A statement draws its timestamp and ids before InnoDB sees a transaction, so statements are
//! listed first. Transactions come from the InnoDB status, because `INNODB_TRX` is a cache that is
//! never refreshed if it is read ten times per second.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use mysql_async::Conn;
use mysql_async::prelude::Queryable;

use super::session::to_db_error;
use crate::dialect::{Activity, CursorKind, SOURCE_TAG, read_replica_error};
use crate::error::DbError;

/// Leaves out the queries of sources and of `mysqldump`, and those that the second parameter
/// matches. Replication threads are omitted too: they draw no ids, and those of Group Replication
/// look like statements that never end.
const STATEMENTS: &str = "
    SELECT ID, TIME FROM information_schema.PROCESSLIST
    WHERE ID <> CONNECTION_ID() AND NOT USER <=> 'system user'
      AND (COMMAND IN ('Query', 'Execute', 'Bulk_execute') OR INFO IS NOT NULL)
      AND (INFO IS NULL OR NOT (INFO LIKE ? OR LOWER(INFO) LIKE ? OR INFO LIKE 'SELECT /*!40001 SQL_NO_CACHE */%'))";

/// MySQL shows a transaction that has not written with a number from here on, and MariaDB with an
/// address.
const FIRST_READ_ONLY_ID: u64 = 1 << 48;

pub(super) async fn list(conn: &mut Conn, cursor_kind: CursorKind) -> Result<Activity, DbError> {
    let read_only: Option<String> =
        conn.query_first("SELECT @@read_only").await.map_err(to_db_error)?;
    if !matches!(read_only.as_deref(), Some("0" | "OFF")) {
        return Err(read_replica_error());
    }
    let ignored_pattern = if cursor_kind == CursorKind::Incrementing { "select%" } else { "" };
    let requested = Instant::now();
    let statements: Vec<(u64, Option<i64>)> = conn
        .exec(STATEMENTS, (format!("/* {SOURCE_TAG} */%"), ignored_pattern))
        .await
        .map_err(to_db_error)?;
    let running = statements.into_iter().map(|(id, age_s)| {
        // The age is in whole seconds, so up to one too small.
        let max_age = age_s.map(|age_s| Duration::from_secs(age_s.max(0).unsigned_abs() + 1));
        (
            format!("a statement of connection {id}"),
            max_age.and_then(|age| requested.checked_sub(age)),
        )
    });
    let status: Option<(Vec<u8>, Vec<u8>, Vec<u8>)> =
        conn.query_first("SHOW ENGINE INNODB STATUS").await.map_err(to_db_error)?;
    let uncommitted = writers(&String::from_utf8_lossy(&status.unwrap_or_default().2));
    let uncommitted = uncommitted.ok_or_else(|| {
        DbError::Retriable("InnoDB's status does not list all transactions".to_owned())
    })?;
    Ok(Activity { running: running.collect(), uncommitted })
}

/// Parses the writing transactions; `None` if truncated. Quoted statements can only add entries.
fn writers(status: &str) -> Option<BTreeSet<String>> {
    let (_, list) = status.split_once("LIST OF TRANSACTIONS FOR EACH SESSION:")?;
    if status.contains("... truncated...\n") || !list.contains("END OF INNODB MONITOR OUTPUT") {
        return None;
    }
    let writer = |line: &str| {
        let (id, state) = line.strip_prefix("---TRANSACTION ")?.split_once(", ")?;
        let id: u64 = id.parse().ok()?;
        (id < FIRST_READ_ONLY_ID && !state.starts_with("not started"))
            .then(|| format!("InnoDB transaction {id}"))
    };
    Some(list.lines().filter_map(writer).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_only_writing_transactions_and_rejects_truncated_list() {
        let status = "TRANSACTION 7, ACTIVE 9 sec inserting\nLIST OF TRANSACTIONS FOR EACH SESSION:\n\
            ---TRANSACTION 421937, not started\n---TRANSACTION 421937000000000, ACTIVE 3 sec\n\
            ---TRANSACTION (0x7f00), ACTIVE 2 sec\n---TRANSACTION 51, ACTIVE 1 sec\n\
            ---TRANSACTION 52, ACTIVE (PREPARED) 8 sec\nEND OF INNODB MONITOR OUTPUT\n";
        let expected = ["InnoDB transaction 51", "InnoDB transaction 52"].map(str::to_owned);
        assert_eq!(writers(status), Some(expected.into()));
        assert_eq!(writers(&status.replace("---TRANSACTION 51", "... truncated...\n")), None);
        assert!((0..status.len() - 1).all(|end| writers(&status[..end]).is_none()));
    }
}
