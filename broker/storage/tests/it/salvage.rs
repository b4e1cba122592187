use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use storage::log::OpenError;
use storage::log_dir::Deletions;
use storage::testing::{Call, HookedDisk};
use storage::{Disk, LogDir, OsDisk};

use crate::support::{fill, small};

const END: i64 = 60;

/// Leaves a flushed and committed log without a clean shutdown. Returns its segments' base offsets.
fn crash(dir: &Path) -> Vec<i64> {
    let logs = LogDir::open(Arc::new(OsDisk), dir).unwrap();
    let (mut log, _) = logs.open_log("t", 0, "id", small(), 0).unwrap();
    fill(&mut log, 0, END as usize);
    log.flush().unwrap();
    logs.checkpoint().unwrap();
    logs.write_high_watermarks([(("t".into(), 0), END)]).unwrap();
    let bases = Vec::from_iter(log.segment_offsets());
    assert!(bases.len() >= 3, "{bases:?}");
    bases
}

fn segment(dir: &Path, base: i64) -> PathBuf {
    dir.join(format!("t-0/{base:020}.log"))
}

#[test]
fn error_for_an_older_copy_suggests_returning_the_original() {
    let dir = tempfile::tempdir().unwrap();
    let logs = LogDir::open(Arc::new(OsDisk), dir.path()).unwrap();
    let (mut log, _) = logs.open_log("t", 0, "id", small(), 0).unwrap();
    fill(&mut log, 0, 1);
    log.flush().unwrap();
    logs.checkpoint_recovery_points().unwrap();
    drop((log, logs));
    fs::write(segment(dir.path(), 0), "").unwrap();

    let logs = LogDir::open(Arc::new(OsDisk), dir.path()).unwrap();
    let error = logs.open_log("t", 0, "id", small(), 0).err().unwrap().to_string();
    assert!(error.contains("`vltava repair`") && error.contains("older copy"), "{error}");
}

#[test]
fn salvages_a_log_whose_middle_segment_is_missing_or_empty() {
    for is_missing in [true, false] {
        let dir = tempfile::tempdir().unwrap();
        let bases = crash(dir.path());
        let lost = segment(dir.path(), bases[1]);
        if is_missing {
            fs::remove_file(lost).unwrap();
        } else {
            fs::write(lost, "").unwrap();
        }
        let logs = LogDir::open(Arc::new(OsDisk), dir.path()).unwrap();
        logs.write_checkpoints([(("t".into(), 0), bases[1] + 1, 0)]).unwrap();
        let Err(OpenError::Corrupt { path, .. }) = logs.open_log("t", 0, "id", small(), 0) else {
            panic!("the gap is not reported");
        };
        let kept_in = logs.salvage_log("t", 0, &path, 0).unwrap();
        let (log, _) = logs.open_log("t", 0, "id", small(), 0).unwrap();
        assert_eq!(log.end_offset(), bases[1]);
        assert_eq!(logs.incomplete_log("t", 0), Some(END));
        assert!(kept_in.join(format!("{:020}.log", bases[2])).exists());
    }
}

#[test]
fn keeps_records_after_damage_if_the_recovery_points_are_damaged() {
    let zero_first_batch = |path: &Path| {
        let mut bytes = fs::read(path).unwrap();
        bytes[..100].fill(0);
        fs::write(path, bytes).unwrap();
    };
    let empty = |path: &Path| fs::write(path, "").unwrap();
    let remove = |path: &Path| fs::remove_file(path).unwrap();
    let cases =
        [(0, zero_first_batch as fn(&Path)), (1, zero_first_batch), (1, empty), (1, remove)];
    for (from_end, damage) in cases {
        let dir = tempfile::tempdir().unwrap();
        let bases = crash(dir.path());
        fs::write(dir.path().join("recovery-point-offset-checkpoint"), "damaged").unwrap();
        let damaged = bases[bases.len() - 1 - from_end];
        damage(&segment(dir.path(), damaged));

        // The node may stop again before it opens the log.
        LogDir::salvage(Arc::new(OsDisk), dir.path(), Deletions::Preserve, 0).unwrap();
        let logs = LogDir::open(Arc::new(OsDisk), dir.path()).unwrap();
        let (log, report) = logs.open_log("t", 0, "id", small(), 0).unwrap();
        assert_eq!((log.end_offset(), report.truncated_bytes), (END, 0));
        assert_eq!(log.damage()[0].offsets.start, damaged);
    }
}

#[test]
fn reports_a_lost_end_if_the_recovery_points_are_damaged() {
    let shorten = |path: &Path| {
        let bytes = fs::read(path).unwrap();
        fs::write(path, &bytes[..bytes.len() - 1]).unwrap();
    };
    let remove = |path: &Path| fs::remove_file(path).unwrap();
    for damage in [shorten as fn(&Path), remove] {
        let dir = tempfile::tempdir().unwrap();
        let bases = crash(dir.path());
        fs::write(dir.path().join("recovery-point-offset-checkpoint"), "damaged").unwrap();
        damage(&segment(dir.path(), bases[bases.len() - 1]));

        let (logs, _) =
            LogDir::salvage(Arc::new(OsDisk), dir.path(), Deletions::Preserve, 0).unwrap();
        let Err(OpenError::Corrupt { path, .. }) = logs.open_log("t", 0, "id", small(), 0) else {
            panic!("the loss is not reported");
        };
        logs.salvage_log("t", 0, &path, 0).unwrap();
        let (log, _) = logs.open_log("t", 0, "id", small(), 0).unwrap();
        assert!((bases[bases.len() - 1]..END).contains(&log.end_offset()));
        assert_eq!(logs.incomplete_log("t", 0), Some(END));
    }
}

#[test]
fn reports_a_gap_before_an_empty_segment_if_all_checkpoints_are_damaged() {
    let dir = tempfile::tempdir().unwrap();
    let bases = crash(dir.path());
    for name in ["recovery-point-offset-checkpoint", "replication-offset-checkpoint"] {
        fs::write(dir.path().join(name), "damaged").unwrap();
    }
    fs::write(segment(dir.path(), END), "").unwrap();
    fs::remove_file(segment(dir.path(), bases[bases.len() - 1])).unwrap();

    let (logs, _) = LogDir::salvage(Arc::new(OsDisk), dir.path(), Deletions::Preserve, 0).unwrap();
    let opened = logs.open_log("t", 0, "id", small(), 0);
    assert!(matches!(opened, Err(OpenError::Corrupt { .. })));
}

#[test]
fn reports_a_missing_log_if_the_recovery_points_are_damaged() {
    let dir = tempfile::tempdir().unwrap();
    crash(dir.path());
    fs::write(dir.path().join("recovery-point-offset-checkpoint"), "damaged").unwrap();
    fs::remove_dir_all(dir.path().join("t-0")).unwrap();
    let (logs, _) = LogDir::salvage(Arc::new(OsDisk), dir.path(), Deletions::Preserve, 0).unwrap();
    assert!(logs.has_lost("t", 0).unwrap());
}

#[test]
fn keeps_high_watermarks_if_the_list_of_incomplete_logs_is_damaged() {
    let dir = tempfile::tempdir().unwrap();
    crash(dir.path());
    fs::write(dir.path().join("incomplete-log-checkpoint"), "damaged").unwrap();
    let (logs, _) = LogDir::salvage(Arc::new(OsDisk), dir.path(), Deletions::Preserve, 0).unwrap();
    assert_eq!(logs.incomplete_log("t", 0), Some(END));
}

#[test]
fn salvages_an_unreadable_journal_or_checkpoint_only_on_request() {
    for name in ["journal.0", "replication-offset-checkpoint"] {
        let dir = tempfile::tempdir().unwrap();
        crash(dir.path());
        let file = dir.path().join(name);
        fs::write(&file, [1_u8; 5_000]).unwrap();
        // While it is open, no other file gets its inode.
        let original = fs::File::open(&file).unwrap();
        let inode = original.metadata().unwrap().ino();
        let disk: Arc<dyn Disk> = HookedDisk::new(move |call, path| {
            if call == Call::Read && fs::metadata(path).is_ok_and(|it| it.ino() == inode) {
                return Err(rustix::io::Errno::IO.into());
            }
            Ok(())
        });
        LogDir::salvage(Arc::clone(&disk), dir.path(), Deletions::Preserve, 0).unwrap_err();

        let (logs, salvaged) = LogDir::salvage(disk, dir.path(), Deletions::MayForget, 0).unwrap();
        assert_eq!(salvaged.len(), 1);
        assert_eq!(fs::read(salvaged[0].kept_in.join(name)).unwrap(), [0_u8; 5_000]);
        assert_eq!(logs.has_incomplete_logs(), name == "journal.0");
    }
}
