use std::io::IoSlice;

use super::*;

fn write(disk: &SimDisk, path: &str, text: &str, sync: bool) {
    let file = disk.open(Path::new(path), OpenMode::Create).expect("open");
    file.write_at(&mut [IoSlice::new(text.as_bytes())], 0).expect("write");
    if sync {
        file.sync().expect("sync");
    }
}

/// Creates a disk with one durable directory.
fn with_dir(seed: u64) -> SimDisk {
    let disk = SimDisk::new(seed);
    disk.make_durable(Path::new("/d")).expect("dir");
    disk
}

fn content(disk: &SimDisk, path: &str) -> Option<String> {
    let bytes = disk.read_file(Path::new(path)).expect("read")?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

#[test]
fn only_synced_data_is_guaranteed_to_survive() {
    let mut lost = 0;
    for seed in 0..50 {
        let disk = with_dir(seed);
        write(&disk, "/d/synced", "yes", true);
        disk.sync_dir(Path::new("/d")).expect("sync");
        write(&disk, "/d/unsynced", "maybe", false);
        disk.crash();
        assert_eq!(content(&disk, "/d/synced").as_deref(), Some("yes"), "seed {seed}");
        lost += usize::from(content(&disk, "/d/unsynced").as_deref() != Some("maybe"));
    }
    assert!((5..50).contains(&lost), "{lost} of 50 unsynced files were lost");
}

/// POSIX guarantees durability only for the synced directory.
#[test]
fn synced_directory_may_be_lost_with_its_parent() {
    let mut lost = 0;
    for seed in 0..50 {
        let disk = with_dir(seed);
        disk.create_dir(Path::new("/d/new")).expect("dir");
        write(&disk, "/d/new/file", "yes", true);
        disk.sync_dir(Path::new("/d/new")).expect("sync");
        disk.crash();
        let expected = disk.exists(Path::new("/d/new")).expect("look").then_some("yes");
        assert_eq!(content(&disk, "/d/new/file").as_deref(), expected, "seed {seed}");
        lost += usize::from(expected.is_none());
    }
    assert!((5..45).contains(&lost), "{lost} of 50 directories were lost");
}

#[test]
fn a_file_written_atomically_is_old_or_new() {
    let mut seen = std::collections::BTreeSet::new();
    for seed in 0..50 {
        let disk = with_dir(seed);
        disk.write_file_atomically(Path::new("/d/f"), b"old").expect("write");
        write(&disk, "/d/f.tmp", "new", true);
        disk.rename(Path::new("/d/f.tmp"), Path::new("/d/f")).expect("rename");
        disk.crash();
        seen.insert(content(&disk, "/d/f").expect("the file is there"));
    }
    assert_eq!(seen.into_iter().collect::<Vec<_>>(), ["new", "old"]);
}

#[test]
fn full_disk_and_failed_sync_have_distinct_error_kinds() {
    let disk = with_dir(1);
    disk.set_capacity_bytes(4);
    let file = disk.open(Path::new("/d/f"), OpenMode::Create).expect("open");
    let error = file.write_at(&mut [IoSlice::new(b"12345")], 0).expect_err("full");
    assert_eq!(error.failure, storage::DiskFailure::Full);
    disk.fail_syncs(1);
    assert_eq!(file.sync().expect_err("EIO").failure, storage::DiskFailure::Failed);
    file.sync().expect("the next one works");
}

/// Creates a 100-byte reserve on a disk with 150 more bytes free.
fn reserved(disk: &SimDisk, told: &Arc<Mutex<u32>>) -> Arc<storage::Reserve> {
    let told = Arc::clone(told);
    let released = move |error: &DiskError| {
        assert_eq!(error.failure, storage::DiskFailure::Full);
        *told.lock() += 1;
    };
    let inner = Arc::new(disk.clone());
    storage::Reserve::open(inner, Path::new("/d/reserve"), 100, Box::new(released))
}

#[test]
fn metadata_uses_reserve_on_full_disk() {
    let disk = with_dir(1);
    let told = Arc::new(Mutex::new(0));
    let reserve = reserved(&disk, &told);
    let metadata = storage::ReservedDisk(Arc::clone(&reserve));
    disk.set_capacity_bytes(disk.used_bytes());
    let data = disk.open(Path::new("/d/data"), OpenMode::Create).expect("open");
    data.write_at(&mut [IoSlice::new(b"x")], 0).expect_err("full");
    let file = metadata.open(Path::new("/d/log"), OpenMode::Create).expect("open");
    file.write_at(&mut [IoSlice::new(b"who "), IoSlice::new(b"leads")], 0).expect("the reserve");
    assert_eq!(*told.lock(), 1, "other writers must be notified");
    file.write_at(&mut [IoSlice::new(&[7; 100])], 9).expect_err("more than the reserve");
    assert_eq!(*told.lock(), 2);
    reserve.probe().expect_err("the disk is full");
    disk.set_capacity_bytes(disk.used_bytes() + 150);
    reserve.probe().expect_err("room for the reserve alone is none");
    disk.set_capacity_bytes(usize::MAX);
    reserve.probe().expect("room");
    disk.set_capacity_bytes(disk.used_bytes());
    file.write_at(&mut [IoSlice::new(&[7; 90])], 9).expect("the reserve is there again");
    assert_eq!(content(&disk, "/d/log").map(|text| text.len()), Some(99));
}

#[test]
fn handles_do_not_survive_a_crash() {
    let disk = with_dir(1);
    let file = disk.open(Path::new("/d/f"), OpenMode::Create).expect("open");
    disk.crash();
    assert!(file.len().is_err());
}

#[test]
fn an_error_of_a_sync_is_reported_once_and_the_write_is_lost() {
    let disk = with_dir(1);
    write(&disk, "/d/f", "old", true);
    disk.sync_dir(Path::new("/d")).expect("sync");
    let file = disk.open(Path::new("/d/f"), OpenMode::Write).expect("open");
    file.write_at(&mut [IoSlice::new(b"new")], 0).expect("write");
    disk.fail_syncs(1);
    file.sync().expect_err("the first caller is told");
    file.sync().expect("the error is reported only once");
    assert_eq!(content(&disk, "/d/f").as_deref(), Some("new"));
    disk.kill();
    assert_eq!(content(&disk, "/d/f").as_deref(), Some("old"));
}

#[test]
fn sectors_of_one_write_reach_the_disk_in_any_order() {
    let mut later_alone = 0;
    for seed in 0..100 {
        let disk = with_dir(seed);
        write(&disk, "/d/f", "", true);
        disk.sync_dir(Path::new("/d")).expect("sync");
        write(&disk, "/d/f", &"x".repeat(2_000), false);
        disk.crash();
        let found = content(&disk, "/d/f").expect("the file is there");
        later_alone += u32::from(found.starts_with('\0') && found.contains('x'));
    }
    assert!(later_alone > 3, "only {later_alone} of 100");
}

#[test]
fn another_thread_works_between_two_calls() {
    let disk = with_dir(1);
    let other = disk.clone();
    disk.before_rename(move || write(&other, "/d/f.tmp", "theirs", true));
    disk.write_file_atomically(Path::new("/d/f"), b"mine").expect("write");
    assert_eq!(content(&disk, "/d/f").as_deref(), Some("theirs"), "both wrote one file");
    assert!(!disk.forget_meanwhile());
}
