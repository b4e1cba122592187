//! Throttles loads while flushes or compactions lag.
//!
//! fjall throttles only journal writes, and blocks indefinitely if a flush or compaction has failed
//! or none is queued.

use fjall::{AbstractTree, Database, Keyspace, PersistMode};
use std::time::Duration;
use tokio_util::sync::CancellationToken;

/// Number of uncompacted tables at which loads block.
const MAX_NEW_TABLES: usize = 16;
/// Another thread may be compacting the same tables.
const PAUSE: Duration = Duration::from_millis(10);

/// Waits until the last load is flushed and the keyspace can take another table. Also compacts on
/// this thread.
///
/// Does not wait after `stop`. The few remaining loads are harmless, and the first load after a
/// restart waits for them.
pub(super) fn wait_for_compaction(
    database: &Database,
    keyspace: &Keyspace,
    stop: &CancellationToken,
) -> fjall::Result<()> {
    let is_full = || keyspace.l0_table_count() >= MAX_NEW_TABLES;
    while !stop.is_cancelled() && (is_full() || keyspace.sealed_memtable_count() > 0) {
        // Fails if a fjall background thread has failed.
        database.persist(PersistMode::Buffer)?;
        if is_full() {
            let watermark = database.supervisor.snapshot_tracker.get_seqno_safe_to_gc();
            keyspace.tree.compact(keyspace.config.compaction_strategy.clone(), watermark)?;
        }
        std::thread::sleep(PAUSE);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    /// Creates a database without background threads, and a keyspace with a compaction backlog.
    fn with_backlog(path: &Path) -> (Database, Keyspace) {
        let database = Database::builder(path).worker_threads_unchecked(0).open().unwrap();
        let keyspace = database.keyspace("a", Default::default).unwrap();
        for value in 0..MAX_NEW_TABLES {
            let mut table = keyspace.start_ingestion().unwrap();
            table.write("key", value.to_string()).unwrap();
            table.finish().unwrap();
        }
        assert_eq!(keyspace.l0_table_count(), MAX_NEW_TABLES);
        (database, keyspace)
    }

    #[test]
    fn wait_ends_if_no_other_thread_compacts() {
        let dir = tempfile::tempdir().unwrap();
        let (database, keyspace) = with_backlog(dir.path());
        wait_for_compaction(&database, &keyspace, &CancellationToken::new()).unwrap();
        assert!(keyspace.l0_table_count() < MAX_NEW_TABLES);
        assert_eq!(keyspace.get("key").unwrap().unwrap(), (MAX_NEW_TABLES - 1).to_string());
    }

    #[test]
    fn wait_returns_compaction_error() {
        let dir = tempfile::tempdir().unwrap();
        let (database, keyspace) = with_backlog(dir.path());
        std::fs::remove_dir_all(keyspace.path()).unwrap();
        assert!(wait_for_compaction(&database, &keyspace, &CancellationToken::new()).is_err());
    }

    #[test]
    fn stop_interrupts_wait_for_flush() {
        let dir = tempfile::tempdir().unwrap();
        let (database, keyspace) = with_backlog(dir.path());
        keyspace.insert("key", "unflushed").unwrap();
        assert!(keyspace.tree.rotate_memtable().is_some());
        let (stop, (sender, ended)) = (CancellationToken::new(), std::sync::mpsc::channel());
        let seen = stop.clone();
        std::thread::spawn(move || {
            sender.send(wait_for_compaction(&database, &keyspace, &seen).is_ok())
        });
        assert!(ended.recv_timeout(5 * PAUSE).is_err());
        stop.cancel();
        assert_eq!(ended.recv_timeout(Duration::from_secs(60)), Ok(true));
    }
}
