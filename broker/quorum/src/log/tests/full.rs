//! A log that has grown large on a disk that is full.

use super::*;

/// Room for nothing, for a part of the snapshot, for the snapshot alone, for both files.
#[test]
fn a_log_that_cannot_be_compacted_goes_on() {
    let (mut snapshots, mut logs) = (0, 0);
    for room in (0..6000).step_by(200) {
        let disk = sim_disk::SimDisk::new(1);
        disk.create_dir(Path::new("data")).unwrap();
        let open = |compact_from| {
            let shared: Arc<dyn Disk> = Arc::new(disk.clone());
            MetadataLog::open_with(shared, Path::new("data/metadata"), compact_from).unwrap()
        };
        let (mut log, mut image, _) = open(1);
        for n in 0..8 {
            log.append(&[&topic(n)]).unwrap();
            image = image.with(&topic(n)).unwrap();
        }
        disk.set_capacity_bytes(disk.used_bytes() + room);
        let compacted = log.compact_committed(&image, None, 1000).unwrap();
        assert_eq!(compacted, log.snapshot().offset == 24, "{room} bytes of room");
        snapshots += u32::from(compacted);
        logs += u32::from(log.start_offset() > 0);
        assert!(!log.compact_committed(&image, None, 1000).unwrap(), "retried immediately");

        disk.set_capacity_bytes(usize::MAX);
        log.append(&[&topic(8)]).unwrap();
        image = image.with(&topic(8)).unwrap();
        assert_eq!(open(u64::MAX).1, image, "{room} bytes of room");
        for n in 9..40 {
            log.append(&[&topic(n)]).unwrap();
            image = image.with(&topic(n)).unwrap();
            log.compact_committed(&image, None, 1000).unwrap();
        }
        assert!(log.start_offset() > 0 && log.snapshot().offset > 24, "{room} bytes of room");
        assert_eq!(open(u64::MAX).1, image, "{room} bytes of room");
    }
    assert!(0 < logs && logs < snapshots && snapshots < 30, "{logs} logs, {snapshots} snapshots");
}

/// A file has its new name when there is no descriptor left to sync the folder. Whatever is appended from then on, the next start reads
/// it: a new log in place of the present one must not hide it.
#[test]
fn a_folder_that_cannot_be_synced_hides_nothing_that_was_appended() {
    for (synced, goes_on) in [(0, true), (1, false)] {
        let disk = sim_disk::SimDisk::new(1);
        disk.create_dir(Path::new("data")).unwrap();
        let open = |compact_from| {
            let shared: Arc<dyn Disk> = Arc::new(disk.clone());
            MetadataLog::open_with(shared, Path::new("data/metadata"), compact_from).unwrap()
        };
        let (mut log, mut image, _) = open(1);
        for n in 0..8 {
            log.append(&[&topic(n)]).unwrap();
            image = image.with(&topic(n)).unwrap();
        }
        disk.fail_folder_sync_after(synced);
        let compacted = log.compact_if_large(&image);
        let appended = log.append(&[&topic(8)]);
        if appended.is_ok() {
            image = image.with(&topic(8)).unwrap();
        }
        assert_eq!(open(u64::MAX).1, image, "after {synced} syncs");
        assert_eq!((compacted.is_ok(), appended.is_ok()), (goes_on, goes_on), "{synced} syncs");
    }
}
