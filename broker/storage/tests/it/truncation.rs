//! Truncation of a follower's log below its start offset, with a crash at any step.

use std::path::Path;
use std::sync::Arc;

use storage::log::ReadError;
use storage::{Log, LogConfig, LogDir, OsDisk};

use crate::support::{batch, fill, offsets, read_all};

const BATCHES: i64 = 40;
const RECORDS_PER_BATCH: i64 = 3;

fn open(dir: &Path) -> (LogDir, Log) {
    let logs = LogDir::open(Arc::new(OsDisk), dir).unwrap();
    let config = LogConfig { segment_bytes: 1_000, ..LogConfig::default() };
    let (log, _) = logs.open_log("t", 0, "id", config, 0).unwrap();
    (logs, log)
}

fn append(log: &mut Log, batches: i64) {
    for _ in 0..batches {
        log.append(&batch(&["a", "b", "c"], 0), 1, None, 0).unwrap();
    }
}

/// Creates a log in which DeleteRecords has left offsets 100 to 119.
fn with_deleted_records(dir: &Path) -> (LogDir, Log) {
    let (logs, mut log) = open(dir);
    append(&mut log, BATCHES);
    log.flush().unwrap();
    log.advance_start(100);
    logs.checkpoint().unwrap();
    (logs, log)
}

#[test]
fn keeps_appends_after_truncation_below_start_offset() {
    // Includes mid-batch offsets, also in the batch that contains the start offset.
    for offset in [0, 1, 50, 60, 99, 100, 101] {
        let dir = tempfile::tempdir().unwrap();
        let (logs, mut log) = with_deleted_records(dir.path());
        log.prepare_truncation(offset);
        logs.checkpoint().unwrap();
        log.truncate_to(offset, 0).unwrap();
        let cut = offset - offset % RECORDS_PER_BATCH;
        assert_eq!((log.start_offset(), log.end_offset()), (cut, cut), "cut at {offset}");
        append(&mut log, 2);
        log.flush().unwrap();
        drop((log, logs));
        let (_logs, log) = open(dir.path());
        let kept = cut..cut + 2 * RECORDS_PER_BATCH;
        assert_eq!((log.start_offset(), log.end_offset()), (kept.start, kept.end));
        assert_eq!(offsets(&read_all(&log, cut, 500)), kept.collect::<Vec<_>>());
    }
}

#[test]
fn truncation_above_start_offset_keeps_records_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let (logs, mut log) = with_deleted_records(dir.path());
    log.prepare_truncation(115);
    logs.checkpoint().unwrap();
    drop((log, logs));
    let (logs, mut log) = open(dir.path());
    assert_eq!((log.start_offset(), log.end_offset()), (100, BATCHES * RECORDS_PER_BATCH));
    log.prepare_truncation(115);
    logs.checkpoint().unwrap();
    log.truncate_to(115, 0).unwrap();
    drop((log, logs));
    let (_logs, log) = open(dir.path());
    assert_eq!((log.start_offset(), log.end_offset()), (100, 114));
}

#[test]
fn keeps_appends_after_reset_to_lower_offset() {
    let dir = tempfile::tempdir().unwrap();
    let (logs, mut log) = with_deleted_records(dir.path());
    log.prepare_truncation(0);
    logs.checkpoint().unwrap();
    log.reset_to(30, 0).unwrap();
    append(&mut log, 2);
    log.flush().unwrap();
    drop((log, logs));
    let (_logs, log) = open(dir.path());
    assert_eq!((log.start_offset(), log.end_offset()), (30, 36));
}

#[test]
fn flush_planned_before_reset_leaves_reused_files_alone() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = crate::support::open(dir.path(), crate::support::small());
    fill(&mut log, 0, 100);
    let stale = log.plan_flush();
    log.reset_to(0, 0).unwrap();
    stale.run().unwrap();
    let index = log.dir().join("00000000000000000000.timeindex");
    assert_eq!(std::fs::metadata(index).map_or(0, |metadata| metadata.len()), 0);
}

/// A consumer fetching from a follower must not silently skip deleted records.
#[test]
fn pending_reset_keeps_start_offset() {
    let dir = tempfile::tempdir().unwrap();
    let (logs, mut log) = with_deleted_records(dir.path());
    log.prepare_truncation(0);
    logs.checkpoint().unwrap();
    assert_eq!(log.start_offset(), 100);
    let read = log.read(50, log.end(), 500, true);
    assert!(matches!(read, Err(ReadError::OutOfRange { offset: 50, start: 100, .. })), "{read:?}");
}

/// Housekeeping may flush and checkpoint at any time.
#[test]
fn flush_during_truncation_does_not_mark_truncated_data_durable() {
    for reset in [false, true] {
        let dir = tempfile::tempdir().unwrap();
        let (logs, mut log) = open(dir.path());
        fill(&mut log, 0, 10);
        log.flush().unwrap();
        logs.checkpoint().unwrap();
        log.prepare_truncation(if reset { 0 } else { 5 });
        logs.checkpoint().unwrap();
        log.flush().unwrap();
        logs.checkpoint().unwrap();
        if reset {
            log.reset_to(5, 0).unwrap();
        } else {
            log.truncate_to(5, 0).unwrap();
        }
        drop((log, logs));
        let (_logs, log) = open(dir.path());
        assert_eq!(log.end_offset(), 5);
    }
}

/// Housekeeping may also apply retention at any time.
#[test]
fn retention_during_truncation_keeps_start_within_log() {
    let dir = tempfile::tempdir().unwrap();
    let (logs, mut log) = open(dir.path());
    fill(&mut log, 0, 100);
    log.flush().unwrap();
    log.prepare_truncation(5);
    let config = log.config().clone();
    log.set_config(LogConfig { retention_bytes: 3_000, ..config });
    assert!(log.apply_retention(100, 0).unwrap() > 1);
    logs.checkpoint().unwrap();
    log.truncate_to(5, 0).unwrap();
    fill(&mut log, 5, 10);
    log.flush().unwrap();
    drop((log, logs));
    let (_logs, log) = open(dir.path());
    assert_eq!(offsets(&read_all(&log, 5, 500)), (5..10).collect::<Vec<_>>());
}

/// The broker stops or the leader changes before the truncation is applied.
#[test]
fn abandoned_truncation_leaves_log_unchanged() {
    let ends: [fn(&mut Log); 4] = [
        Log::fail,
        |log| log.begin_epoch(7),
        |log| append(log, 1),
        // The leader's log starts there and continues from this log's end.
        |log| assert_eq!(log.advance_start(60), 100),
    ];
    for end in ends {
        let dir = tempfile::tempdir().unwrap();
        let (logs, mut log) = with_deleted_records(dir.path());
        log.prepare_truncation(51);
        logs.checkpoint().unwrap();
        assert_eq!((log.start_offset(), log.recovery_point()), (100, 51));
        end(&mut log);
        let all = BATCHES * RECORDS_PER_BATCH;
        assert_eq!((log.start_offset(), log.recovery_point()), (100, all));
    }
}

#[test]
fn truncation_must_be_prepared_again_after_log_start_change() {
    let dir = tempfile::tempdir().unwrap();
    let (_logs, mut log) = with_deleted_records(dir.path());
    log.prepare_truncation(115);
    assert!(!log.needs_truncation_prepared());
    log.advance_start(101);
    assert!(log.needs_truncation_prepared());
    log.fail();
    assert!(!log.needs_truncation_prepared());
}

/// A clean shutdown may already have been recorded.
#[test]
fn closed_log_is_not_truncated() {
    let dir = tempfile::tempdir().unwrap();
    let (logs, mut log) = open(dir.path());
    fill(&mut log, 0, 10);
    log.prepare_truncation(5);
    log.close().unwrap();
    log.fail();
    logs.checkpoint().unwrap();
    logs.mark_clean(1).unwrap();
    assert!(log.truncate_to(5, 0).is_err() && log.reset_to(5, 0).is_err());
    drop((log, logs));
    let (logs, log) = open(dir.path());
    assert!(logs.was_clean());
    assert_eq!(offsets(&read_all(&log, 0, 500)), (0..10).collect::<Vec<_>>());
}

#[test]
fn prepared_truncation_caps_checkpointed_high_watermark() {
    let dir = tempfile::tempdir().unwrap();
    let (logs, mut log) = with_deleted_records(dir.path());
    log.prepare_truncation(115);
    log.note_high_watermark(log.end_offset());
    logs.checkpoint_high_watermarks().unwrap();
    drop((log, logs));
    assert_eq!(open(dir.path()).0.high_watermark("t", 0), Some(114));
}

#[test]
fn recovery_lowers_high_watermark_checkpoint_to_log_end() {
    let dir = tempfile::tempdir().unwrap();
    let (logs, log) = with_deleted_records(dir.path());
    let end = log.end_offset();
    log.note_high_watermark(end + 10);
    logs.checkpoint_high_watermarks().unwrap();
    drop((log, logs));
    let (logs, mut log) = open(dir.path());
    append(&mut log, BATCHES);
    drop((log, logs));
    assert_eq!(open(dir.path()).0.high_watermark("t", 0), Some(end));
}
