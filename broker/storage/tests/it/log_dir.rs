use std::path::Path;
use std::sync::Arc;

use storage::{LogConfig, LogDir, LogDirError, OsDisk};

use crate::support::{batch, fill, offsets, read_all};

fn open(path: &Path) -> Result<LogDir, LogDirError> {
    LogDir::open(Arc::new(OsDisk), path)
}

#[test]
fn directory_lock_is_exclusive() {
    let dir = tempfile::tempdir().unwrap();
    let first = open(dir.path()).unwrap();
    let error = open(dir.path()).unwrap_err();
    assert!(error.to_string().contains("is in use by another process"), "{error}");
    drop(first);
    open(dir.path()).unwrap();
}

#[test]
fn detects_clean_and_unclean_shutdown() {
    let dir = tempfile::tempdir().unwrap();
    let logs = open(dir.path()).unwrap();
    assert!(!logs.was_clean());
    let (mut log, _) = logs.open_log("t", 3, "id", LogConfig::default(), 0).unwrap();
    fill(&mut log, 0, 10);
    log.close().unwrap();
    logs.write_checkpoints([(("t".into(), 3), log.recovery_point(), 4)]).unwrap();
    logs.write_high_watermarks([(("t".into(), 3), 9)]).unwrap();
    logs.mark_clean(7).unwrap();
    drop((log, logs));

    let logs = open(dir.path()).unwrap();
    assert!(logs.was_clean());
    assert_eq!(logs.clean_shutdown_epoch(), Some(7));
    assert_eq!(logs.high_watermark("t", 3), Some(9));
    assert_eq!(logs.high_watermark("t", 4), None);
    assert_eq!(logs.partitions().unwrap(), [("t".to_owned(), 3)]);
    let (log, report) = logs.open_log("t", 3, "id", LogConfig::default(), 0).unwrap();
    assert_eq!((log.start_offset(), log.end_offset(), report.scanned_bytes), (4, 10, 0));
    drop((log, logs));

    let logs = open(dir.path()).unwrap();
    assert!(!logs.was_clean(), "the marker holds for one start");
    assert_eq!(logs.clean_shutdown_epoch(), None);
    let (log, report) = logs.open_log("t", 3, "id", LogConfig::default(), 0).unwrap();
    assert!(report.scanned_bytes > 0);
    assert_eq!(offsets(&read_all(&log, 4, 999)), (4..10).collect::<Vec<_>>());
}

/// A broker stopped while waiting for metadata has not recovered its logs.
#[test]
fn shutdown_before_opening_logs_keeps_recovery_pending() {
    let dir = tempfile::tempdir().unwrap();
    let logs = open(dir.path()).unwrap();
    for partition in 0..2 {
        let (mut log, _) = logs.open_log("t", partition, "id", LogConfig::default(), 0).unwrap();
        fill(&mut log, 0, 10);
    }
    drop(logs);
    for opened in 0..3 {
        let logs = open(dir.path()).unwrap();
        assert!(!logs.was_clean(), "{opened}");
        for partition in 0..opened {
            let (log, report) =
                logs.open_log("t", partition, "id", LogConfig::default(), 0).unwrap();
            assert!(report.scanned_bytes > 0);
            drop(log);
        }
        logs.mark_clean(7).unwrap();
    }
    // After a clean shutdown, such a stop preserves the clean state and its epoch.
    for _ in 0..2 {
        let logs = open(dir.path()).unwrap();
        assert!(logs.was_clean());
        assert_eq!(logs.clean_shutdown_epoch(), Some(7));
        logs.mark_clean(-1).unwrap();
    }
}

/// The checkpoints describe the previous log. A crash before they are rewritten must not apply them
/// to the new one.
#[test]
fn readded_replica_ignores_old_checkpoints() {
    let dir = tempfile::tempdir().unwrap();
    let name = || ("t".to_owned(), 0);
    for restarted in [false, true] {
        let mut logs = open(dir.path()).unwrap();
        let (mut log, _) = logs.open_log("t", 0, "id", LogConfig::default(), 0).unwrap();
        fill(&mut log, 0, 20);
        log.flush().unwrap();
        logs.write_checkpoints([(name(), log.recovery_point(), 5)]).unwrap();
        logs.write_high_watermarks([(name(), 20)]).unwrap();
        drop(log);
        logs.remove_log("t", 0, "id").unwrap();
        if restarted {
            drop(logs);
            logs = open(dir.path()).unwrap();
        }
        let (mut log, _) = logs.open_log("t", 0, "id", LogConfig::default(), 0).unwrap();
        fill(&mut log, 0, 3);
        drop((log, logs));

        let logs = open(dir.path()).unwrap();
        assert_eq!(logs.high_watermark("t", 0), None);
        let (log, _) = logs.open_log("t", 0, "id", LogConfig::default(), 0).unwrap();
        assert_eq!((log.start_offset(), log.end_offset()), (0, 3));
        drop(log);
        logs.remove_log("t", 0, "id").unwrap();
    }
}

#[test]
fn recreated_topic_is_empty_and_removed_topic_leaves_no_files() {
    let dir = tempfile::tempdir().unwrap();
    let logs = open(dir.path()).unwrap();
    let (mut log, _) = logs.open_log("t-1", 0, "old", LogConfig::default(), 0).unwrap();
    log.append(&batch(&["x"], 0), 0, None, 0).unwrap();
    drop(log);
    let (log, _) = logs.open_log("t-1", 0, "new", LogConfig::default(), 0).unwrap();
    assert_eq!(log.end_offset(), 0);
    drop(log);
    assert!(dir.path().join("t-1-0.old-stray").exists(), "records are put aside, not destroyed");
    // The old topic's deletion may be noticed only now.
    logs.remove_log("t-1", 0, "old").unwrap();
    let new = |topic_id: &str| {
        let topic_id = Some(topic_id.to_owned());
        [storage::Folder { topic: "t-1".into(), partition: 0, topic_id }]
    };
    assert_eq!(logs.folders().unwrap(), new("new"));
    logs.remove_log("t-1", 0, "new").unwrap();
    logs.remove_log("t-1", 0, "new").unwrap();
    assert_eq!(logs.partitions().unwrap(), []);
    // The topic id became durable with the first flush. A directory without one may belong to any
    // topic.
    let (mut log, _) = logs.open_log("t-1", 0, "new", LogConfig::default(), 0).unwrap();
    log.append(&batch(&["x"], 0), 0, None, 0).unwrap();
    drop(log);
    std::fs::write(dir.path().join("t-1-0/partition.metadata"), "").unwrap();
    let (log, _) = logs.open_log("t-1", 0, "newer", LogConfig::default(), 0).unwrap();
    assert_eq!(log.end_offset(), 0);
    drop(log);
    assert_eq!(logs.folders().unwrap(), new("newer"));
    std::fs::write(dir.path().join("t-1-0/partition.metadata"), "topic_id: ../x").unwrap();
    assert_eq!(logs.folders().unwrap(), new("___x"));
    logs.remove_log("t-1", 0, "___x").unwrap();
    std::fs::create_dir(dir.path().join("gone-0.id-delete")).unwrap();
    drop(logs);
    open(dir.path()).unwrap();
    assert!(!dir.path().join("gone-0.id-delete").exists());
}

/// Housekeeping may run while a topic is recreated or a replica is removed and re-added.
#[test]
fn checkpoints_cover_currently_open_logs() {
    for next_id in ["new", "old"] {
        let dir = tempfile::tempdir().unwrap();
        let logs = open(dir.path()).unwrap();
        let (mut old, _) = logs.open_log("t", 0, "old", LogConfig::default(), 0).unwrap();
        fill(&mut old, 0, 20);
        old.flush().unwrap();
        old.advance_start(15);
        old.note_high_watermark(20);
        logs.remove_log("t", 0, "old").unwrap();
        logs.checkpoint().unwrap();
        logs.checkpoint_high_watermarks().unwrap();
        let (mut new, _) = logs.open_log("t", 0, next_id, LogConfig::default(), 0).unwrap();
        // The old log is still referenced.
        old.note_high_watermark(19);
        logs.checkpoint().unwrap();
        logs.checkpoint_high_watermarks().unwrap();
        fill(&mut new, 0, 10);
        new.flush().unwrap();
        drop((old, new, logs));

        let logs = open(dir.path()).unwrap();
        assert_eq!(logs.high_watermark("t", 0), None);
        let (log, _) = logs.open_log("t", 0, next_id, LogConfig::default(), 0).unwrap();
        assert_eq!((log.start_offset(), log.end_offset()), (0, 10));
    }
}

/// Removing the replica's directory failed. The last clean shutdown does not cover later writes.
#[test]
fn recovers_reopened_log() {
    let dir = tempfile::tempdir().unwrap();
    let logs = open(dir.path()).unwrap();
    logs.mark_clean(1).unwrap();
    drop(logs);
    let logs = open(dir.path()).unwrap();
    assert!(logs.was_clean());
    for records in [0, 10] {
        let (mut log, _) = logs.open_log("t", 0, "id", LogConfig::default(), 0).unwrap();
        assert_eq!(log.recovery_point(), records as i64);
        fill(&mut log, records, 10);
        drop(log);
    }
    let (_, report) = logs.open_log("t", 0, "id", LogConfig::default(), 0).unwrap();
    assert!(report.scanned_bytes > 0);
}

/// An administrator has yet to decide what to do with them.
#[test]
fn quarantine_keeps_earlier_directories_of_same_topic() {
    let dir = tempfile::tempdir().unwrap();
    let logs = open(dir.path()).unwrap();
    let aside = || {
        let names = std::fs::read_dir(dir.path()).unwrap().map(|entry| entry.unwrap().file_name());
        let mut names: Vec<_> = names.map(|name| name.into_string().unwrap()).collect();
        names.retain(|name| name.ends_with("-stray"));
        names.sort();
        names
    };
    for records in [3, 5, 0, 0] {
        let (mut log, _) = logs.open_log("t", 0, "id", LogConfig::default(), 0).unwrap();
        fill(&mut log, 0, records);
        drop(log);
        logs.put_aside("t", 0, Some("id")).unwrap();
    }
    assert_eq!(aside(), ["t-0.2.id-stray", "t-0.3.id-stray", "t-0.id-stray"]);
    let bytes = |name: &str| {
        let log = dir.path().join(name).join("00000000000000000000.log");
        std::fs::metadata(log).map_or(0, |log| log.len())
    };
    assert!(bytes("t-0.id-stray") > 0 && bytes("t-0.2.id-stray") > bytes("t-0.id-stray"));
    assert_eq!(bytes("t-0.3.id-stray"), 0);
}

/// Unrelated files and unreadable directories must not affect healthy partitions.
#[test]
fn ignores_entries_that_only_resemble_partitions() {
    let dir = tempfile::tempdir().unwrap();
    let logs = open(dir.path()).unwrap();
    std::fs::write(dir.path().join("notes-1"), "x").unwrap();
    std::fs::create_dir_all(dir.path().join("t-0/partition.metadata")).unwrap();
    let partition_dir = storage::Folder { topic: "t".into(), partition: 0, topic_id: None };
    assert_eq!(logs.folders().unwrap(), [partition_dir]);
    std::fs::remove_dir_all(dir.path().join("t-0")).unwrap();
    logs.mark_clean(1).unwrap();
    drop(logs);
    assert!(open(dir.path()).unwrap().was_clean());
}

#[test]
fn reports_only_externally_removed_log_as_missing() {
    let dir = tempfile::tempdir().unwrap();
    let logs = open(dir.path()).unwrap();
    for partition in 0..5 {
        let (mut log, _) = logs.open_log("t", partition, "id", LogConfig::default(), 0).unwrap();
        fill(&mut log, 0, if partition == 4 { 0 } else { 10 });
        log.flush().unwrap();
    }
    logs.checkpoint().unwrap();
    logs.remove_log("t", 3, "id").unwrap();
    assert!(!logs.has_lost("t", 3).unwrap());
    drop(logs);
    std::fs::remove_dir_all(dir.path().join("t-0")).unwrap();
    std::fs::remove_file(dir.path().join("t-1/00000000000000000000.log")).unwrap();
    std::fs::remove_dir_all(dir.path().join("t-4")).unwrap();
    let logs = open(dir.path()).unwrap();
    let lost = || (0..5).filter(|of| logs.has_lost("t", *of).unwrap()).collect::<Vec<_>>();
    assert_eq!(lost(), [0, 1]);
    std::fs::remove_file(dir.path().join("t-2/partition.metadata")).unwrap();
    assert_eq!(lost(), [0, 1, 2]);
    for partition in 0..3 {
        let (log, _) = logs.open_log("t", partition, "id", LogConfig::default(), 0).unwrap();
        assert_eq!(log.end_offset(), 0);
    }
    assert_eq!(lost(), []);
}

/// The error for a corrupt log recommends restoring it.
#[test]
fn rejects_stale_log_copy_after_clean_shutdown() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("t-0/00000000000000000000.log");
    let mut backup = Vec::new();
    for (from, to) in [(0, 5), (5, 10)] {
        let logs = open(dir.path()).unwrap();
        let (mut log, _) = logs.open_log("t", 0, "id", LogConfig::default(), 0).unwrap();
        fill(&mut log, from, to);
        log.close().unwrap();
        logs.checkpoint().unwrap();
        logs.mark_clean(1).unwrap();
        if to == 5 {
            backup = std::fs::read(&file).unwrap();
        }
    }
    std::fs::write(&file, backup).unwrap();
    let logs = open(dir.path()).unwrap();
    assert!(logs.was_clean());
    let refused = logs.open_log("t", 0, "id", LogConfig::default(), 0).unwrap_err();
    assert!(refused.to_string().contains("durable are missing"), "{refused}");
}
