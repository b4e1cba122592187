//! Several flushes of one log.

use std::path::Path;
use std::sync::{Arc, Mutex};

use storage::log::FlushPlan;
use storage::testing::{Call, HookedDisk, is_log};
use storage::{Disk, Log, LogConfig, LogDir, OsDisk};

use crate::support::{batch, fill, small};

fn log_dir(path: &Path) -> LogDir {
    LogDir::open(Arc::new(OsDisk), path).unwrap()
}

fn append(log: &mut Log, epoch: i32) {
    log.append(&batch(&["value"], 0), epoch, None, 0).unwrap();
}

fn epochs(log: &Log) -> Vec<(i32, i64)> {
    log.epochs().entries().iter().map(|e| (e.epoch, e.start_offset)).collect()
}

#[test]
fn out_of_order_flushes_keep_latest_epochs() {
    let dir = tempfile::tempdir().unwrap();
    let logs = log_dir(dir.path());
    let (mut log, _) = logs.open_log("t", 0, "id", LogConfig::default(), 0).unwrap();
    append(&mut log, 1);
    log.flush().unwrap();
    append(&mut log, 2);
    let first = log.plan_flush();
    append(&mut log, 3);
    let second = log.plan_flush();
    for plan in [second, first] {
        plan.run().unwrap();
        assert!(log.flushed(&plan));
    }
    log.close().unwrap();
    logs.checkpoint().unwrap();
    logs.mark_clean(1).unwrap();
    let expected = epochs(&log);
    assert_eq!(expected, [(1, 0), (2, 1), (3, 2)]);
    drop((log, logs));
    let logs = log_dir(dir.path());
    let (log, _) = logs.open_log("t", 0, "id", LogConfig::default(), 0).unwrap();
    assert_eq!(epochs(&log), expected);
}

#[test]
fn concurrent_flushes_succeed() {
    let dir = tempfile::tempdir().unwrap();
    let logs = log_dir(dir.path());
    let (mut log, _) = logs.open_log("t", 0, "id", LogConfig::default(), 0).unwrap();
    for epoch in 0..50 {
        let mut plan = |epoch: i32| {
            append(&mut log, epoch);
            log.plan_flush()
        };
        let plans: Vec<FlushPlan> = (0..3).map(|i| plan(3 * epoch + i)).collect();
        std::thread::scope(|scope| {
            let runs: Vec<_> = plans.iter().map(|plan| scope.spawn(|| plan.run())).collect();
            runs.into_iter().for_each(|run| run.join().unwrap().unwrap());
        });
        plans.iter().for_each(|plan| assert!(log.flushed(plan)));
    }
    assert!(!log.is_failed());
    assert_eq!(log.recovery_point(), 150);
}

/// A flush may still be running after the topic is deleted and recreated.
#[test]
fn flush_of_removed_log_does_not_touch_recreated_log() {
    let dir = tempfile::tempdir().unwrap();
    let logs = log_dir(dir.path());
    let (mut old, _) = logs.open_log("t", 0, "old", small(), 0).unwrap();
    fill(&mut old, 0, 60);
    let plan = old.plan_flush();
    logs.remove_log("t", 0, "old").unwrap();
    let (new, _) = logs.open_log("t", 0, "new", small(), 0).unwrap();
    plan.run().unwrap();
    let mut names = OsDisk.list(new.dir()).unwrap();
    names.retain(|name| !name.ends_with(".log"));
    assert_eq!(names, ["partition.metadata", "topic-id-new"]);
    assert!(!logs.failure().has_failed());
}

/// A flush may complete after truncation has reactivated its segment and the segment has rolled
/// again.
#[test]
fn flush_started_before_truncation_leaves_later_writes_dirty() {
    let dir = tempfile::tempdir().unwrap();
    let synced: Arc<Mutex<Vec<String>>> = Arc::default();
    let seen = Arc::clone(&synced);
    let disk = HookedDisk::new(move |call, path| {
        if call == Call::Sync && is_log(path) {
            seen.lock().unwrap().push(path.file_stem().unwrap().to_str().unwrap().to_owned());
        }
        Ok(())
    });
    let logs = LogDir::open(disk, dir.path()).unwrap();
    let (mut log, _) = logs.open_log("t", 0, "id", small(), 0).unwrap();
    fill(&mut log, 0, 10);
    log.roll(0).unwrap();
    let old = log.plan_flush();
    old.run().unwrap();
    log.truncate_to(5, 0).unwrap();
    fill(&mut log, 5, 10);
    log.roll(0).unwrap();
    assert!(!log.flushed(&old));
    synced.lock().unwrap().clear();
    log.flush().unwrap();
    assert_eq!(log.recovery_point(), 10);
    assert_eq!(*synced.lock().unwrap(), ["00000000000000000000"]);
}

#[test]
fn checkpoints_recovery_points_only_after_a_flush_has_advanced_one() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("recovery-point-offset-checkpoint");
    let logs = log_dir(dir.path());
    let (mut log, _) = logs.open_log("t", 0, "id", LogConfig::default(), 0).unwrap();
    append(&mut log, 1);
    logs.checkpoint_recovery_points().unwrap();
    assert!(!file.exists());

    log.flush().unwrap();
    append(&mut log, 1);
    logs.checkpoint_recovery_points().unwrap();
    assert_eq!(std::fs::read_to_string(&file).unwrap().trim_end(), "0\n1\nt 0 1");

    std::fs::remove_file(&file).unwrap();
    logs.checkpoint_recovery_points().unwrap();
    assert!(!file.exists());
}
