//! The journal on a real file system. `sim::log_crash::journal` covers crashes at every step.

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use storage::journal::{FILE_NAMES, JournalLimits};
use storage::testing::{Call, HookedDisk, is_log};
use storage::{BoundedDisk, Disk, Folder, FolderMark, Log, LogConfig, LogDir, OsDisk};
use tempfile::TempDir;

use crate::support::{batch, offsets, read, read_all};

const BLOCK: u64 = 4096;
const META: &str = "version=1\n";
/// The file of the first generation.
const FIRST_FILE: &str = FILE_NAMES[1];

struct Fixture {
    root: TempDir,
    dir: LogDir,
    logs: Vec<Log>,
    /// The size of each segment when it was last synced.
    synced_len: u64,
}

fn open_log(dir: &LogDir, partition: i32) -> Log {
    dir.open_log("t", partition, "id", LogConfig::default(), 0).unwrap().0
}

fn append(log: &mut Log, value: &str) {
    log.append(&batch(&[value], 0), 0, None, 0).unwrap();
}

fn segment(root: &Path, partition: usize) -> PathBuf {
    root.join(format!("t-{partition}/00000000000000000000.log"))
}

impl Fixture {
    /// Creates logs with one synced record each.
    fn new(disk: Arc<dyn Disk>, partitions: i32, limits: JournalLimits) -> Self {
        let root = tempfile::tempdir().unwrap();
        fs::write(root.path().join("meta.properties"), META).unwrap();
        let dir = LogDir::open(disk, root.path()).unwrap();
        dir.start_journal(limits).unwrap();
        let mut logs: Vec<_> = (0..partitions).map(|index| open_log(&dir, index)).collect();
        for log in &mut logs {
            append(log, "first");
            assert!(log.plan_journaled_flush().is_none(), "the file may not survive a crash yet");
            log.flush().unwrap();
        }
        Self { synced_len: logs[0].size(), root, dir, logs }
    }

    fn with_commits(count: usize, limits: JournalLimits) -> Self {
        let mut fixture = Self::new(Arc::new(OsDisk), 1, limits);
        (0..count).for_each(|_| assert!(fixture.commit()));
        fixture
    }

    /// Appends a record to each log. Returns whether the journal has committed them all.
    fn commit(&mut self) -> bool {
        self.logs.iter_mut().for_each(|log| append(log, "value"));
        let plans = self.logs.iter_mut().map(|log| log.plan_journaled_flush().unwrap());
        let plans: Vec<_> = plans.collect();
        let entries: Vec<_> = plans.iter().map(|plan| plan.journal_entry().unwrap()).collect();
        !self.dir.journal().unwrap().commit(&entries).contains(&false)
    }

    fn meta(&self) -> String {
        fs::read_to_string(self.root.path().join("meta.properties")).unwrap()
    }

    fn damage(&self, name: &str, position: u64) {
        let file = fs::File::options().write(true).open(self.root.path().join(name)).unwrap();
        file.write_all_at(b"damage", position).unwrap();
    }

    /// Drops all unsynced bytes of the segments, and returns the log ends after a restart.
    fn lose_power(&self) -> Result<Vec<i64>, String> {
        self.dir.release();
        for partition in 0..self.logs.len() {
            let file = fs::File::options().write(true).open(segment(self.root.path(), partition));
            file.unwrap().set_len(self.synced_len).unwrap();
        }
        let dir = LogDir::open(Arc::new(OsDisk), self.root.path()).map_err(|e| e.to_string())?;
        Ok((0..self.logs.len() as i32).map(|index| open_log(&dir, index).end_offset()).collect())
    }
}

fn limits(change: impl FnOnce(&mut JournalLimits)) -> JournalLimits {
    let mut limits = JournalLimits::default();
    change(&mut limits);
    limits
}

#[test]
fn one_sync_makes_many_logs_durable() {
    let syncs = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&syncs);
    let disk = HookedDisk::new(move |call, _| {
        counted.fetch_add(usize::from(call == Call::Sync), Ordering::SeqCst);
        Ok(())
    });
    let mut fixture = Fixture::new(disk, 20, JournalLimits::default());
    assert!(fixture.commit());
    syncs.store(0, Ordering::SeqCst);
    assert!(fixture.commit());
    assert_eq!(syncs.load(Ordering::SeqCst), 1);
    assert_eq!(fixture.lose_power(), Ok(vec![3; 20]));
}

#[test]
fn buffered_records_are_readable_and_durable() {
    let mut fixture = Fixture::new(HookedDisk::new(|_, _| Ok(())), 1, JournalLimits::default());
    fixture.logs[0].set_acks_after_flush(true);
    append(&mut fixture.logs[0], &"x".repeat(40_000));
    let path = segment(fixture.root.path(), 0);
    let file_len = || fs::metadata(&path).unwrap().len();
    let written = file_len();
    assert!(fixture.commit() && fixture.commit());
    assert_eq!(file_len(), written);

    let log = &fixture.logs[0];
    assert_eq!(read(log, 0, log.end(), 1 << 20).segments.len(), 2, "the file and the buffer");
    assert_eq!(offsets(&read_all(log, 0, 1 << 20)), [0, 1, 2, 3]);
    fixture.dir.journal().unwrap().write_buffers().unwrap();
    assert_eq!(file_len(), log.size());

    assert!(fixture.commit());
    assert_eq!(fixture.lose_power().unwrap(), [5]);
}

#[test]
fn large_append_bypasses_the_journal() {
    let mut fixture = Fixture::with_commits(1, limits(|limits| limits.max_entry_bytes = 500));
    append(&mut fixture.logs[0], &"x".repeat(500));
    assert!(fixture.logs[0].plan_journaled_flush().is_none());
    fixture.logs[0].flush().unwrap();
    assert!(fixture.commit());
}

#[test]
fn drops_a_torn_last_commit() {
    let fixture = Fixture::with_commits(3, JournalLimits::default());
    fixture.damage(FIRST_FILE, 3 * BLOCK + 50);
    assert_eq!(fixture.lose_power(), Ok(vec![3]));
}

#[test]
fn rejects_corruption_before_the_last_commit() {
    for (position, reason) in
        [(0, "first block"), (2 * BLOCK, "byte 8192"), (2 * BLOCK + 50, "byte 8192")]
    {
        let fixture = Fixture::with_commits(3, JournalLimits::default());
        fixture.damage(FIRST_FILE, position);
        for _ in 0..2 {
            let error = fixture.lose_power().unwrap_err();
            assert!(error.contains(FIRST_FILE) && error.contains(reason), "{error}");
        }
    }
}

#[test]
fn rejects_corruption_at_the_end_of_the_older_file() {
    let two_commits = limits(|limits| limits.generation_bytes = 2 * BLOCK);
    assert_eq!(Fixture::with_commits(3, two_commits).lose_power(), Ok(vec![4]));
    let fixture = Fixture::with_commits(3, two_commits);
    fixture.damage(FIRST_FILE, 2 * BLOCK + 50);
    let error = fixture.lose_power().unwrap_err();
    assert!(error.contains("the other file continues it"), "{error}");
}

#[test]
fn rejects_a_missing_file_unless_it_is_recreated_empty() {
    let fixture = Fixture::with_commits(1, JournalLimits::default());
    let path = fixture.root.path().join(FIRST_FILE);
    fs::remove_file(&path).unwrap();
    assert!(fixture.lose_power().unwrap_err().contains("the file is missing"));
    fs::write(path, "").unwrap();
    assert_eq!(fixture.lose_power(), Ok(vec![1]));
}

#[test]
fn directory_has_version_3_only_while_the_journal_has_entries() {
    let version =
        |meta: String| meta.lines().find(|line| line.starts_with("version")).map(String::from);
    let mut fixture = Fixture::with_commits(0, JournalLimits::default());
    assert_eq!(fixture.meta(), META);
    assert!(fixture.commit());
    assert_eq!(version(fixture.meta()).unwrap(), "version=3");
    fixture.lose_power().unwrap();
    assert_eq!(fixture.meta(), META);

    let mut fixture = Fixture::with_commits(1, JournalLimits::default());
    fixture.dir.close_journal().unwrap();
    assert!(!fixture.commit());
    assert_eq!(fixture.meta(), META);
    assert_eq!(fs::metadata(fixture.root.path().join(FIRST_FILE)).unwrap().len(), 0);
}

#[test]
fn full_journal_reuses_its_files_and_closes_its_segments() {
    for min_segments_for_syncfs in [1, usize::MAX] {
        let disk = BoundedDisk::new(Arc::new(OsDisk), 4);
        let limits = limits(|limits| {
            limits.generation_bytes = 2 * BLOCK;
            limits.min_segments_for_syncfs = min_segments_for_syncfs;
        });
        let mut fixture = Fixture::new(Arc::new(disk.clone()), 12, limits);
        (0..7).for_each(|_| assert!(fixture.commit()));
        for name in FILE_NAMES {
            assert_eq!(fs::metadata(fixture.root.path().join(name)).unwrap().len(), 3 * BLOCK);
        }
        fixture.dir.journal().unwrap().checkpoint().unwrap();
        assert!(disk.open_count() <= 6, "{} files are open", disk.open_count());
    }
}

/// Linux reports the error only once, so the checkpoint's own sync would succeed.
#[test]
fn keeps_entries_whose_segment_failed_to_sync() {
    let fails = Arc::new(AtomicBool::new(false));
    let armed = Arc::clone(&fails);
    let disk = HookedDisk::new(move |call, path| {
        let fails = call == Call::Sync && is_log(path) && armed.swap(false, Ordering::SeqCst);
        if fails { Err(std::io::Error::from_raw_os_error(5)) } else { Ok(()) }
    });
    let mut fixture = Fixture::new(disk, 1, JournalLimits::default());
    assert!(fixture.commit());
    fails.store(true, Ordering::SeqCst);
    fixture.logs[0].flush().unwrap_err();
    fixture.dir.journal().unwrap().checkpoint().unwrap_err();
    fixture.dir.remove_log("t", 0, "id").unwrap_err();
    assert_eq!(fixture.lose_power(), Ok(vec![2]));
}

#[test]
fn replay_keeps_the_time_of_the_last_write() {
    let fixture = Fixture::with_commits(1, JournalLimits::default());
    let written = std::time::UNIX_EPOCH + std::time::Duration::from_secs(1_000);
    let journal = fs::File::options().write(true).open(fixture.root.path().join(FIRST_FILE));
    journal.unwrap().set_modified(written).unwrap();
    assert_eq!(fixture.lose_power(), Ok(vec![2]));
    let replayed = fs::metadata(segment(fixture.root.path(), 0)).unwrap();
    assert_eq!(replayed.modified().unwrap(), written);
}

#[test]
fn failed_sync_during_replay_is_recorded_for_the_next_start() {
    let fixture = Fixture::with_commits(1, JournalLimits::default());
    fixture.dir.release();
    let disk = HookedDisk::new(|call, path| match call {
        Call::Sync if is_log(path) => Err(std::io::Error::from_raw_os_error(5)),
        _ => Ok(()),
    });
    LogDir::open(disk, fixture.root.path()).unwrap_err();
    assert!(fixture.root.path().join(".write-failed").exists());
    assert_eq!(fixture.lose_power(), Ok(vec![2]));
}

#[test]
fn replay_needs_no_space_for_bytes_that_a_segment_has() {
    let fixture = Fixture::with_commits(1, JournalLimits::default());
    fixture.dir.release();
    let disk = HookedDisk::new(|call, _| match call {
        Call::Write => Err(std::io::ErrorKind::StorageFull.into()),
        _ => Ok(()),
    });
    LogDir::open(disk, fixture.root.path()).unwrap();
}

#[test]
fn rejects_entries_if_an_older_release_could_open_the_directory() {
    let fixture = Fixture::with_commits(1, JournalLimits::default());
    fs::write(fixture.root.path().join("meta.properties"), META).unwrap();
    for _ in 0..2 {
        assert!(fixture.lose_power().unwrap_err().contains("lacks `version=3`"));
    }
}

/// The files of a running broker are copied one after the other.
#[test]
fn copy_tolerates_a_damaged_journal_and_never_overwrites_other_records() {
    let copy_of = |fixture: Fixture| {
        FolderMark::write(&OsDisk, fixture.root.path()).unwrap();
        fs::write(fixture.root.path().join("folder-mark"), "another file").unwrap();
        fixture
    };
    let fixture = copy_of(Fixture::with_commits(3, JournalLimits::default()));
    fixture.damage(FIRST_FILE, 2 * BLOCK + 50);
    assert_eq!(fixture.lose_power(), Ok(vec![2]));

    let fixture = copy_of(Fixture::with_commits(3, JournalLimits::default()));
    let replaced = vec![7; fixture.synced_len as usize + 10];
    fs::write(segment(fixture.root.path(), 0), &replaced).unwrap();
    fixture.dir.release();
    LogDir::open(Arc::new(OsDisk), fixture.root.path()).unwrap();
    assert_eq!(fs::read(segment(fixture.root.path(), 0)).unwrap(), replaced);
}

#[test]
fn idle_journal_keeps_no_copies_of_records() {
    let fixture = Fixture::with_commits(7, limits(|limits| limits.generation_bytes = 2 * BLOCK));
    (0..2).for_each(|_| fixture.dir.journal().unwrap().checkpoint().unwrap());
    for name in FILE_NAMES {
        assert_eq!(fs::metadata(fixture.root.path().join(name)).unwrap().len(), 0);
    }
}

/// Moves the first log away after a power loss, and restarts without it.
fn restart_without_log(fixture: &Fixture, away: &Path) -> LogDir {
    fixture.dir.release();
    let file = fs::File::options().write(true).open(segment(fixture.root.path(), 0));
    file.unwrap().set_len(fixture.synced_len).unwrap();
    fs::rename(fixture.root.path().join("t-0"), away).unwrap();
    let dir = LogDir::open(Arc::new(OsDisk), fixture.root.path()).unwrap();
    assert!(dir.has_lost("t", 0).unwrap());
    dir
}

#[test]
fn returning_log_gets_its_entries_or_is_incomplete() {
    for (is_older_copy, end_offset) in [(false, 4), (true, 0)] {
        let fixture = Fixture::with_commits(3, JournalLimits::default());
        let root = fixture.root.path();
        restart_without_log(&fixture, &root.join("away")).mark_clean(0).unwrap();
        fs::rename(root.join("away"), root.join("t-0")).unwrap();
        if is_older_copy {
            fs::write(segment(root, 0), "").unwrap();
        }
        let dir = LogDir::open(Arc::new(OsDisk), root).unwrap();
        assert_eq!(dir.incomplete_log("t", 0).is_some(), is_older_copy);
        assert_eq!(open_log(&dir, 0).end_offset(), end_offset);
        assert!(!dir.has_orphaned_entries("t", 0));
        assert_eq!(root.join("discarded").exists(), is_older_copy);
    }
}

#[test]
fn orphans_survive_a_replay_that_has_emptied_only_one_file() {
    for remaining in FILE_NAMES {
        let two_commits = limits(|limits| limits.generation_bytes = 2 * BLOCK);
        let fixture = Fixture::with_commits(3, two_commits);
        let root = fixture.root.path();
        let paths = [remaining, "meta.properties"].map(|name| root.join(name));
        let contents = paths.each_ref().map(|path| fs::read(path).unwrap());
        restart_without_log(&fixture, &root.join("away")).release();
        let orphans = fs::read(root.join("orphaned-entries/t-0")).unwrap();

        for (path, content) in paths.iter().zip(contents) {
            fs::write(path, content).unwrap();
        }
        LogDir::open(Arc::new(OsDisk), root).unwrap().release();
        assert!(fs::read(root.join("orphaned-entries/t-0")).unwrap() == orphans, "{remaining}");

        fs::rename(root.join("away"), root.join("t-0")).unwrap();
        let dir = LogDir::open(Arc::new(OsDisk), root).unwrap();
        assert_eq!(dir.incomplete_log("t", 0), None);
        assert_eq!(open_log(&dir, 0).end_offset(), 4);
    }
}

#[test]
fn merge_with_a_damaged_file_keeps_the_intact_entries_and_leaves_the_log_incomplete() {
    const ORPHANS: &str = "orphaned-entries/t-0";
    for (is_existing_damaged, position) in [(true, 0), (true, BLOCK + 50), (false, BLOCK + 50)] {
        let fixture = Fixture::with_commits(3, JournalLimits::default());
        let root = fixture.root.path();
        restart_without_log(&fixture, &root.join("away")).release();
        let other_root = tempfile::tempdir().unwrap();
        let other_root = other_root.path();
        fs::create_dir(other_root.join("orphaned-entries")).unwrap();
        fs::copy(root.join(ORPHANS), other_root.join(ORPHANS)).unwrap();
        fixture.damage(ORPHANS, position);
        let target = if is_existing_damaged { root } else { other_root };
        fs::rename(root.join("away"), target.join("t-0")).unwrap();

        let damaged = LogDir::open(Arc::new(OsDisk), root).unwrap();
        let intact = LogDir::open(Arc::new(OsDisk), other_root).unwrap();
        LogDir::follow_moved_logs(&[&damaged, &intact]).unwrap();
        let dir = if is_existing_damaged { &damaged } else { &intact };
        assert!(dir.incomplete_log("t", 0).is_some(), "{is_existing_damaged} {position}");
        assert_eq!(open_log(dir, 0).end_offset(), 4);
    }
}

/// Replaces the first log with `older` after a power loss, and restarts. Keeps the original in `away`.
fn restart_with_older_copy(fixture: &Fixture, older: &[u8]) -> LogDir {
    let root = fixture.root.path();
    fixture.dir.release();
    fs::rename(root.join("t-0"), root.join("away")).unwrap();
    fs::create_dir(root.join("t-0")).unwrap();
    fs::copy(root.join("away/partition.metadata"), root.join("t-0/partition.metadata")).unwrap();
    fs::write(segment(root, 0), older).unwrap();
    let dir = LogDir::open(Arc::new(OsDisk), root).unwrap();
    assert!(dir.incomplete_log("t", 0).is_some());
    dir
}

fn restart_with_original(dir: &LogDir) -> LogDir {
    dir.mark_clean(0).unwrap();
    dir.release();
    fs::remove_dir_all(dir.path().join("t-0")).unwrap();
    fs::rename(dir.path().join("away"), dir.path().join("t-0")).unwrap();
    LogDir::open(Arc::new(OsDisk), dir.path()).unwrap()
}

fn shorten(path: &Path, len: u64) {
    fs::File::options().write(true).open(path).unwrap().set_len(len).unwrap();
}

#[test]
fn original_gets_the_entries_that_start_beyond_an_older_copy() {
    let fixture = Fixture::with_commits(3, JournalLimits::default());
    let root = fixture.root.path();
    shorten(&segment(root, 0), fixture.synced_len);
    restart_with_older_copy(&fixture, &[]).release();
    assert_eq!(fs::metadata(segment(root, 0)).unwrap().len(), 0);

    let dir = LogDir::open(Arc::new(OsDisk), root).unwrap();
    assert!(dir.incomplete_log("t", 0).is_some());
    let dir = restart_with_original(&dir);
    assert_eq!(dir.incomplete_log("t", 0), None);
    assert_eq!(open_log(&dir, 0).end_offset(), 4);
    assert!(!dir.has_orphaned_entries("t", 0));
}

#[test]
fn original_in_another_directory_is_newer_than_the_older_copy_in_its_place() {
    let fixture = Fixture::with_commits(3, JournalLimits::default());
    let root = fixture.root.path();
    // Both copies then have the same end offset.
    fixture.dir.write_high_watermarks([(("t".to_owned(), 0), 4)]).unwrap();
    shorten(&segment(root, 0), fixture.synced_len);
    let first = restart_with_older_copy(&fixture, &[]);
    let other_root = tempfile::tempdir().unwrap();
    fs::rename(root.join("away"), other_root.path().join("t-0")).unwrap();
    let second = LogDir::open(Arc::new(OsDisk), other_root.path()).unwrap();

    LogDir::follow_moved_logs(&[&first, &second]).unwrap();
    assert!(first.incomplete_log("t", 0).is_some());
    assert_eq!(second.incomplete_log("t", 0), None);
    let folder = Folder { topic: "t".to_owned(), partition: 0, topic_id: Some("id".to_owned()) };
    let older = first.inspect_log(&folder).unwrap();
    let original = second.inspect_log(&folder).unwrap();
    assert!(original.is_newer_than(&older));
    assert!(!older.is_newer_than(&original));
    assert_eq!(open_log(&second, 0).end_offset(), 4);
}

#[test]
fn copy_of_another_topic_never_gets_the_entries() {
    let fixture = Fixture::with_commits(3, JournalLimits::default());
    let first = restart_with_older_copy(&fixture, &[]);
    let other_root = tempfile::tempdir().unwrap();
    let second = LogDir::open(Arc::new(OsDisk), other_root.path()).unwrap();
    let (mut log, _) = second.open_log("t", 0, "other-id", LogConfig::default(), 0).unwrap();
    // The log now ends exactly where the first entry starts.
    append(&mut log, "other");
    log.flush().unwrap();
    drop(log);

    LogDir::follow_moved_logs(&[&first, &second]).unwrap();
    assert!(!second.has_orphaned_entries("t", 0));
    assert_eq!(fs::metadata(segment(other_root.path(), 0)).unwrap().len(), fixture.synced_len);
}

#[test]
fn copy_with_a_later_epoch_is_newer_than_one_with_the_orphaned_records() {
    let scratch = tempfile::tempdir().unwrap();
    let scratch_dir = LogDir::open(Arc::new(OsDisk), scratch.path()).unwrap();
    let mut log = open_log(&scratch_dir, 0);
    log.append(&batch(&["x"], 0), 1, None, 0).unwrap();
    log.flush().unwrap();

    let fixture = Fixture::with_commits(3, JournalLimits::default());
    let first = restart_with_older_copy(&fixture, &fs::read(segment(scratch.path(), 0)).unwrap());
    let other_root = tempfile::tempdir().unwrap();
    fs::rename(fixture.root.path().join("away"), other_root.path().join("t-0")).unwrap();
    let second = LogDir::open(Arc::new(OsDisk), other_root.path()).unwrap();
    LogDir::follow_moved_logs(&[&first, &second]).unwrap();

    let folder = Folder { topic: "t".to_owned(), partition: 0, topic_id: Some("id".to_owned()) };
    let later = first.inspect_log(&folder).unwrap();
    let earlier = second.inspect_log(&folder).unwrap();
    assert!(later.is_newer_than(&earlier));
    assert!(!earlier.is_newer_than(&later));
}

/// Returns a log with the journaled offsets 1 and 3, each after a synced one in its segment, and the
/// synced length of the second segment.
fn with_two_segments() -> (Fixture, u64) {
    let mut fixture = Fixture::with_commits(1, JournalLimits::default());
    let log = &mut fixture.logs[0];
    let first_len = log.size();
    log.roll(0).unwrap();
    append(log, "second");
    log.flush().unwrap();
    let synced_len = log.size() - first_len;
    assert!(fixture.commit());
    (fixture, synced_len)
}

#[test]
fn original_gets_all_entries_if_an_older_copy_lacks_a_segment() {
    let (fixture, synced_len) = with_two_segments();
    let root = fixture.root.path();
    shorten(&segment(root, 0), fixture.synced_len);
    shorten(&root.join("t-0/00000000000000000002.log"), synced_len);
    let older = fs::read(segment(root, 0)).unwrap();
    let dir = restart_with_original(&restart_with_older_copy(&fixture, &older));
    assert_eq!(dir.incomplete_log("t", 0), None);
    assert_eq!(offsets(&read_all(&open_log(&dir, 0), 0, 1 << 20)), [0, 1, 2, 3]);
}

#[test]
fn older_copy_that_has_accepted_records_never_gets_the_entries() {
    let fixture = Fixture::with_commits(3, JournalLimits::default());
    let root = fixture.root.path();
    let dir = restart_with_older_copy(&fixture, &[]);
    let mut log = open_log(&dir, 0);
    // The log now ends exactly where the first entry starts.
    append(&mut log, "other");
    log.flush().unwrap();
    assert_eq!(log.size(), fixture.synced_len);
    dir.release();

    let dir = LogDir::open(Arc::new(OsDisk), root).unwrap();
    assert!(dir.incomplete_log("t", 0).is_some());
    assert_eq!(open_log(&dir, 0).end_offset(), 1);
    assert_eq!(storage::discarded::list(&OsDisk, root).unwrap().len(), 1);
}

#[test]
fn deleted_or_shortened_earlier_segment_leaves_no_orphans() {
    for is_deleted in [false, true] {
        let (fixture, _) = with_two_segments();
        let root = fixture.root.path();
        fixture.dir.release();
        if is_deleted {
            fs::remove_file(segment(root, 0)).unwrap();
        } else {
            shorten(&segment(root, 0), 0);
        }
        let dir = LogDir::open(Arc::new(OsDisk), root).unwrap();
        assert!(!dir.has_orphaned_entries("t", 0));
        assert_eq!(dir.incomplete_log("t", 0), None);
    }
}

#[test]
fn recreated_log_does_not_get_the_entries_of_a_missing_one() {
    let fixture = Fixture::with_commits(3, JournalLimits::default());
    let root = fixture.root.path();
    let dir = restart_without_log(&fixture, &root.join("away"));
    let mut log = open_log(&dir, 0);
    append(&mut log, "other");
    log.flush().unwrap();
    dir.release();
    let dir = LogDir::open(Arc::new(OsDisk), root).unwrap();
    assert_eq!(open_log(&dir, 0).end_offset(), 1);
    assert_eq!(storage::discarded::list(&OsDisk, root).unwrap().len(), 1);
}

#[test]
fn removing_a_missing_log_keeps_its_entries_on_a_full_disk() {
    let fixture = Fixture::with_commits(3, JournalLimits::default());
    let root = fixture.root.path();
    restart_without_log(&fixture, &root.join("away")).release();
    let entries = fs::read(root.join("orphaned-entries/t-0")).unwrap();
    let is_full = Arc::new(AtomicBool::new(false));
    let disk = HookedDisk::new({
        let is_full = Arc::clone(&is_full);
        move |call, _| {
            if call == Call::Write && is_full.load(Ordering::Relaxed) {
                return Err(std::io::ErrorKind::StorageFull.into());
            }
            Ok(())
        }
    });
    let dir = LogDir::open(disk, root).unwrap();
    is_full.store(true, Ordering::Relaxed);
    dir.remove_log("t", 0, "id").unwrap();
    assert!(!dir.has_orphaned_entries("t", 0));
    assert!(!root.join("orphaned-entries/t-0").exists());
    let kept = storage::discarded::list(&OsDisk, root).unwrap();
    assert_eq!(fs::read(kept[0].dir.join("t-0")).unwrap(), entries);
}
