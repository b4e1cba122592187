//! Deleted and recreated topics.

use std::path::Path;
use std::sync::Arc;

use storage::log::AppendError;
use storage::{BoundedDisk, Disk, Folder, Log, LogConfig, LogDir, OsDisk};

use crate::support::{batch, fill, offsets, read_all, small};

fn open(path: &Path) -> LogDir {
    LogDir::open(Arc::new(BoundedDisk::new(Arc::new(OsDisk), 10)), path).unwrap()
}

fn open_log(logs: &LogDir, id: &str) -> Log {
    logs.open_log("t", 0, id, small(), 0).unwrap().0
}

/// Calls every mutating method, like a caller unaware that the topic was deleted.
fn run_all_operations(log: &mut Log) {
    let end = log.end_offset();
    assert_eq!(log.apply_retention(end, i64::MAX).unwrap(), 0);
    log.roll(0).unwrap();
    assert!(matches!(log.append(&batch(&["x"], 0), 0, None, 0), Err(AppendError::Failed)));
    log.prepare_truncation(end / 2);
    assert!(log.truncate_to(end / 2, 0).is_err());
    assert!(log.reset_to(end + 10, 0).is_err());
    log.flush().unwrap();
    log.close().unwrap();
}

#[test]
fn removed_log_does_not_modify_successor_directory() {
    // Vary the start offset, whether the old log was closed, and whether the new one has files.
    for (begins, ended, records) in [(0, true, 30), (0, false, 30), (50, true, 30), (0, true, 0)] {
        let dir = tempfile::tempdir().unwrap();
        let logs = open(dir.path());
        let mut old = open_log(&logs, "old");
        if begins > 0 {
            old.reset_to(begins, 0).unwrap();
        }
        fill(&mut old, begins as usize, 100);
        if ended {
            old.fail();
        }
        logs.remove_log("t", 0, "old").unwrap();
        let mut new = open_log(&logs, "new");
        fill(&mut new, 0, records);
        new.flush().unwrap();
        let before = OsDisk.list(new.dir()).unwrap();

        run_all_operations(&mut old);
        assert_eq!(OsDisk.list(new.dir()).unwrap(), before);
        fill(&mut new, records, 40);
        new.close().unwrap();
        logs.checkpoint().unwrap();
        logs.mark_clean(1).unwrap();
        drop((old, new, logs));
        let logs = open(dir.path());
        assert!(logs.was_clean());
        let new = open_log(&logs, "new");
        assert_eq!(offsets(&read_all(&new, 0, 999)), (0..40).collect::<Vec<_>>());
    }
}

/// Otherwise, after a crash, a recreated topic would appear to have lost its data.
#[test]
fn removes_checkpoint_entries_before_directories() {
    let checkpoints = ["recovery-point-offset", "log-start-offset", "replication-offset"];
    let dir = tempfile::tempdir().unwrap();
    let logs = open(dir.path());
    let partition_dir = |partition| {
        let mut log = logs.open_log("t", partition, "id", small(), 0).unwrap().0;
        fill(&mut log, 0, 10);
        log.flush().unwrap();
        log.note_high_watermark(10);
        Folder { topic: "t".into(), partition, topic_id: Some("id".into()) }
    };
    let partition_dirs: Vec<_> = (0..4).map(partition_dir).collect();
    logs.checkpoint().unwrap();
    logs.checkpoint_high_watermarks().unwrap();
    assert!(logs.remove_logs(&partition_dirs[..2]).is_empty());
    assert!(logs.put_all_aside(&partition_dirs[2..3]).is_empty());
    for name in checkpoints {
        let path = dir.path().join(format!("{name}-checkpoint"));
        let content = std::fs::read_to_string(path).unwrap();
        let named: Vec<_> = content.lines().filter(|line| line.starts_with("t ")).collect();
        assert!(named.len() == 1 && named[0].starts_with("t 3 "), "{name}: {content}");
    }
    drop(logs);
    let logs = open(dir.path());
    for partition in 0..4 {
        assert!(!logs.has_lost("t", partition).unwrap(), "{partition}");
    }
}

/// Older versions never removed such entries.
#[test]
fn drops_checkpoint_entries_of_absent_partitions() {
    let dir = tempfile::tempdir().unwrap();
    let logs = open(dir.path());
    let entry = |topic: &str| ((topic.to_owned(), 0), 10, 0);
    logs.write_checkpoints(["here", "gone"].map(entry)).unwrap();
    for _ in 0..2 {
        logs.forget_others(|topic, partition| (topic, partition) == ("here", 0)).unwrap();
        assert!(logs.has_lost("here", 0).unwrap());
        assert!(!logs.has_lost("gone", 0).unwrap());
    }
    drop(logs);
    let logs = open(dir.path());
    assert!(logs.has_lost("here", 0).unwrap());
    assert!(!logs.has_lost("gone", 0).unwrap());
}

/// Kafka allows 249 characters.
#[test]
fn removes_and_quarantines_partitions_with_longest_name() {
    let ids = ["AAAAAAAAAAAAAAAAAAAAAA", "BBBBBBBBBBBBBBBBBBBBBB"];
    for len in [224, 225, 249] {
        let dir = tempfile::tempdir().unwrap();
        let logs = open(dir.path());
        let topic = "x".repeat(len);
        let make = |partition, id| {
            let mut log = logs.open_log(&topic, partition, id, LogConfig::default(), 0).unwrap().0;
            fill(&mut log, 0, 10);
        };
        for id in ids {
            for partition in 0..2 {
                make(partition, id);
                logs.put_aside(&topic, partition, Some(id)).unwrap();
            }
        }
        for _ in 0..2 {
            make(0, ids[0]);
            logs.put_aside(&topic, 0, None).unwrap();
        }
        make(0, ids[0]);
        logs.remove_log(&topic, 0, ids[0]).unwrap();
        assert_eq!(logs.partitions().unwrap(), []);
        let names = OsDisk.list(dir.path()).unwrap();
        assert_eq!(names.iter().filter(|name| name.ends_with("-stray")).count(), 6, "{names:?}");
        assert!(!names.iter().any(|name| name.ends_with("-delete")), "{names:?}");
    }
}

#[test]
fn quarantine_failure_does_not_block_other_directories() {
    let dir = tempfile::tempdir().unwrap();
    let logs = open(dir.path());
    for partition in 0..2 {
        logs.open_log("t", partition, "id", LogConfig::default(), 0).unwrap();
    }
    let partition_dir = |partition| Folder { topic: "t".into(), partition, topic_id: None };
    let errors = logs.put_all_aside(&[partition_dir(0), partition_dir(7), partition_dir(1)]);
    assert!(errors.len() == 1 && errors[0].path.ends_with("t-7"), "{errors:?}");
    assert_eq!(logs.partitions().unwrap(), []);
    assert!(!logs.failure().has_failed());
}
