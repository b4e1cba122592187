//! Detection, location and repair of damaged segments.

use std::fs;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use protocol::records::{Batch, BatchBuilder, Compression, TransactionMarker, batches};
use storage::log::{
    CompactionRules, HotBudget, KeyOffsets, LocalRetention, OpenState, Read, ReadError,
};
use storage::{BoundedDisk, Log, LogConfig, OsDisk};
use tempfile::TempDir;

use crate::support::{batch, fill, join, open, small, try_open};

const END: i64 = 120;

/// Fills a log with batches of one to three records, in three epochs.
fn write(dir: &Path) -> Log {
    let mut log = open(dir, small());
    while log.end_offset() < END {
        let offset = log.end_offset();
        let value = format!("value {offset} {}", "x".repeat(offset as usize % 70));
        let values = vec![&value[..]; (1 + offset % 7 % 3).min(END - offset) as usize];
        log.append(&batch(&values, offset), (offset / 50 * 3) as i32, None, 0).unwrap();
    }
    log
}

fn clean(end: i64) -> OpenState {
    OpenState { recovery_point: end, clean: true, ..OpenState::default() }
}

fn closed() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path()).close().unwrap();
    dir
}

fn copy_of(dir: &Path) -> TempDir {
    let copy = tempfile::tempdir().unwrap();
    for entry in fs::read_dir(dir).unwrap().map(Result::unwrap) {
        fs::copy(entry.path(), copy.path().join(entry.file_name())).unwrap();
    }
    copy
}

fn reopen(dir: &Path, state: OpenState) -> Log {
    try_open(dir, small(), state).unwrap().0
}

fn files(dir: &Path, extension: &str) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let mut paths =
        Vec::from_iter(paths.filter(|it| it.extension().is_some_and(|e| e == extension)));
    paths.sort();
    paths
}

fn overwrite(path: &Path, position: usize, bytes: &[u8]) {
    let file = fs::OpenOptions::new().write(true).open(path).unwrap();
    file.write_all_at(bytes, position as u64).unwrap();
}

fn flip(path: &Path, bit: usize) {
    overwrite(path, bit / 8, &[fs::read(path).unwrap()[bit / 8] ^ (1 << (bit % 8))]);
}

/// Returns the bytes and offsets of each batch in a segment file.
fn layout(path: &Path) -> Vec<(Range<usize>, Range<i64>)> {
    let mut end = 0;
    let all = batches(fs::read(path).unwrap().into()).map(|batch| {
        let header = *batch.unwrap().header();
        end += header.size();
        (end - header.size()..end, header.base_offset..header.next_offset())
    });
    all.collect()
}

/// Flips a bit in the records of the batch that has `offset`.
fn damage(dir: &Path, offset: i64) {
    for path in files(dir, "log") {
        if let Some((bytes, _)) = layout(&path).iter().find(|(_, it)| it.contains(&offset)) {
            return flip(&path, (bytes.end - 3) * 8);
        }
    }
    panic!("no batch has offset {offset}");
}

/// Reads as the broker does: from the page cache if possible.
fn fetch(log: &Log, offset: i64, max_bytes: usize) -> Result<Bytes, ReadError> {
    let Read::Cold(cold) = log.read(offset, log.end(), max_bytes, true)? else {
        return Ok(Bytes::new());
    };
    let slice = match cold.run(true)? {
        Some(slice) => slice,
        None => cold.run(false)?.unwrap(),
    };
    Ok(join(&slice))
}

/// Returns all readable batches, and the offsets that cannot be read.
fn contents(log: &Log) -> (Vec<Batch>, Vec<i64>) {
    let mut found = Vec::new();
    let mut failed = Vec::new();
    let mut offset = log.start_offset();
    while offset < log.end_offset() {
        match fetch(log, offset, 700) {
            Ok(bytes) => {
                let count = found.len();
                found.extend(batches(bytes).map(Result::unwrap));
                assert!(found.len() > count, "nothing at {offset}");
                offset = found[found.len() - 1].header().next_offset();
            }
            Err(error) => {
                assert!(matches!(error, ReadError::Corrupt { .. }), "{error}");
                failed.push(offset);
                offset += 1;
            }
        }
    }
    (found, failed)
}

fn scrub(log: &Log) {
    for base in log.segment_offsets() {
        log.plan_scrub(base).inspect(|scrub| scrub.run(true, &mut |_| true).unwrap());
    }
}

fn damaged_offsets(log: &Log) -> Vec<i64> {
    log.damage().into_iter().flat_map(|damage| damage.offsets).collect()
}

/// Repairs each segment once, from `source`.
fn repair(log: &mut Log, source: Option<&Log>) {
    if log.repair_needs_roll() {
        log.roll(0).unwrap();
    }
    log.flush().unwrap();
    let read = |offset| source.and_then(|it| fetch(it, offset, 500).ok()).unwrap_or_default();
    let mut from = i64::MIN;
    while let Some(mut repair) = log.plan_repair(from) {
        from = repair.offsets().end;
        repair.read_remnants();
        for patch in repair.patches() {
            if patch.anchor().is_none_or(|anchor| patch.matches(read(anchor))) {
                while patch.next_offset().is_some_and(|offset| patch.add(read(offset))) {}
            }
            for offset in patch.unconfirmed() {
                patch.confirm(read(offset));
            }
            if let Some(offset) = patch.suspect_read_offset() {
                patch.confirm_suspect(&[read(offset)]);
            }
        }
        if let Some(repaired) = repair.rewrite(&|| false).unwrap() {
            assert!(log.take_repaired(&repaired, 0).unwrap());
        }
    }
}

/// Asserts that `log` has the batches and epochs of `original`, also after a restart.
fn assert_healed(mut log: Log, original: &Log) {
    for _ in 0..2 {
        scrub(&log);
        assert!(!log.needs_repair(), "{:?}", log.damage());
        assert!(contents(&log) == contents(original));
        assert_eq!(log.epochs().entries(), original.epochs().entries());
        log.close().unwrap();
        log = reopen(log.dir(), clean(log.end_offset()));
    }
}

#[test]
fn locates_and_repairs_any_flipped_bit_zeroed_block_or_misplaced_block() {
    let intact = closed();
    let original = reopen(intact.path(), clean(END));
    let (all, _) = contents(&original);
    for seed in 0..160 {
        let mut random = fastrand::Rng::with_seed(seed);
        let dir = copy_of(intact.path());
        let segments = files(dir.path(), "log");
        let path = &segments[random.usize(..segments.len() - 1)];
        let before = fs::read(path).unwrap();
        let layout = layout(path);
        let block = random.usize(..before.len() / 256) * 256;
        match seed % 4 {
            0 => flip(path, random.usize(..before.len() * 8)),
            // The CRC does not cover the first bytes of a batch.
            1 => flip(
                path,
                layout[random.usize(..layout.len())].0.start * 8 + random.usize(..17 * 8),
            ),
            2 => overwrite(path, block, &[0; 256]),
            _ => {
                let other = fs::read(&segments[random.usize(..segments.len() - 1)]).unwrap();
                overwrite(path, block, &other[random.usize(..other.len() - 256)..][..256]);
            }
        }
        let after = fs::read(path).unwrap();
        let changed = layout.into_iter().filter(|(it, _)| before[it.clone()] != after[it.clone()]);
        let expected = Vec::from_iter(changed.flat_map(|(_, offsets)| offsets));

        let mut log = reopen(dir.path(), OpenState { clean: random.bool(), ..clean(END) });
        if random.bool() {
            scrub(&log);
            assert_eq!(damaged_offsets(&log), expected, "seed {seed}");
        }
        let mut readable = all.clone();
        readable.retain(|batch| !expected.contains(&batch.header().base_offset));
        let (found, failed) = contents(&log);
        assert_eq!(failed, expected, "seed {seed}");
        assert!(found == readable, "seed {seed}");
        repair(&mut log, Some(&original));
        assert_eq!(fs::read(path).unwrap(), before, "seed {seed}");
        assert_healed(log, &original);
    }
}

#[test]
fn opens_and_repairs_log_with_shortened_or_missing_segments() {
    let intact = closed();
    let original = reopen(intact.path(), clean(END));
    for (index, kept) in [(0, None), (2, None), (2, Some(0)), (2, Some(3)), (0, Some(5))] {
        for extra_bytes in [0, 20] {
            let dir = copy_of(intact.path());
            let path = &files(dir.path(), "log")[index];
            let lost = layout(path).split_off(kept.unwrap_or(0));
            let file = fs::OpenOptions::new().write(true).open(path).unwrap();
            file.set_len(lost[0].0.start as u64 + extra_bytes).unwrap();
            if kept.is_none() {
                fs::remove_file(path).unwrap();
            }
            let mut log = reopen(dir.path(), OpenState { clean: extra_bytes == 0, ..clean(END) });
            assert_eq!(contents(&log).1, Vec::from_iter(lost.into_iter().flat_map(|it| it.1)));
            repair(&mut log, Some(&original));
            assert_healed(log, &original);
        }
    }
}

#[test]
fn segments_deleted_by_retention_are_not_missing() {
    let dir = closed();
    let mut log = reopen(dir.path(), clean(END));
    log.set_config(LogConfig { retention_bytes: 3_000, ..small() });
    assert!(log.apply_retention(END, 0).unwrap() > 0);
    let reopened = reopen(dir.path(), OpenState::default());
    assert_eq!((reopened.start_offset(), reopened.needs_repair()), (log.start_offset(), false));
}

#[test]
fn segments_offloaded_by_the_previous_release_are_not_missing() {
    let dir = closed();
    let mut log = reopen(dir.path(), clean(END));
    log.offload(END, LocalRetention { max_age_ms: -1, max_bytes: 3_000 }, 0).unwrap();
    let first = log.local_start_offset();
    assert!(first > 0);
    log.close().unwrap();
    let mark = |base: i64| dir.path().join(format!("first-segment-{base:020}"));
    fs::rename(mark(first), mark(0)).unwrap();

    let reopened = reopen(dir.path(), clean(END));
    assert!(!reopened.needs_repair());
    assert_eq!((reopened.start_offset(), reopened.local_start_offset()), (0, first));
}

#[test]
fn recovery_keeps_the_batches_after_a_flipped_bit_but_not_after_a_lost_write() {
    let dir = tempfile::tempdir().unwrap();
    drop(write(dir.path()));
    let torn = copy_of(dir.path());
    damage(dir.path(), 0);
    let log = reopen(dir.path(), OpenState::default());
    assert_eq!((log.end_offset(), damaged_offsets(&log)), (END, vec![0]));

    overwrite(&files(torn.path(), "log")[0], 512, &[0; 512]);
    let log = reopen(torn.path(), OpenState::default());
    assert_eq!((log.segment_count(), log.needs_repair()), (1, false));
}

#[test]
fn repairs_last_batch_after_clean_shutdown() {
    let intact = closed();
    let original = reopen(intact.path(), clean(END));
    // In its base offset, its leader epoch and its records.
    for byte in [6, 15, 70] {
        let dir = copy_of(intact.path());
        let path = files(dir.path(), "log").pop().unwrap();
        let (bytes, offsets) = layout(&path).pop().unwrap();
        flip(&path, (bytes.start + byte) * 8);
        let mut log = reopen(dir.path(), clean(END));
        assert_eq!((log.end_offset(), contents(&log).1), (END, offsets.collect()));
        repair(&mut log, Some(&original));
        assert_healed(log, &original);
    }
}

#[test]
fn replicas_with_damage_in_the_same_segment_repair_each_other() {
    let intact = closed();
    let original = reopen(intact.path(), clean(END));
    let dirs = [copy_of(intact.path()), copy_of(intact.path())];
    let batches = layout(&files(intact.path(), "log")[0]);
    for (dir, at) in [(0, 2), (1, 3), (0, 4)] {
        damage(dirs[dir].path(), batches[at].1.start);
    }
    let [mut first, mut second] = [0, 1].map(|at| reopen(dirs[at].path(), clean(END)));
    [&first, &second].into_iter().for_each(scrub);
    repair(&mut first, Some(&second));
    repair(&mut second, Some(&first));
    assert_healed(first, &original);
    assert_healed(second, &original);
}

#[test]
fn keeps_damaged_bytes_without_a_copy_of_the_same_history() {
    let dir = closed();
    let other = tempfile::tempdir().unwrap();
    let mut diverged = open(other.path(), small());
    for offset in 0..END {
        diverged.append(&batch(&["other"], offset), 1, None, 0).unwrap();
    }
    damage(dir.path(), 0);
    damage(dir.path(), 10);
    let path = &files(dir.path(), "log")[0];
    let before = fs::read(path).unwrap();
    let mut log = reopen(dir.path(), clean(END));
    scrub(&log);
    repair(&mut log, Some(&diverged));
    assert_eq!(fs::read(path).unwrap(), before);

    // Deleted records need no copy.
    log.advance_start(5);
    repair(&mut log, None);
    assert_eq!(log.damage().len(), 1);
    assert!(before.ends_with(&fs::read(path).unwrap()));
    log.advance_start(20);
    repair(&mut log, None);
    assert!(!log.needs_repair());
}

#[test]
fn committed_copy_that_ends_before_the_anchor_needs_the_checkpointed_epochs() {
    // The copy has epoch 0 at all offsets. In the damaged log, epoch 1 begins at offset 4.
    let source = closed_at(0..6);
    let source = reopen(source.path(), clean(6));
    for (has_checkpoint, next_offset) in [(true, 4), (false, 3)] {
        let dir = tempfile::tempdir().unwrap();
        let mut log = open(dir.path(), small());
        for offset in 0..8 {
            log.append(&batch(&["value"], offset), i32::from(offset >= 4), None, 0).unwrap();
        }
        log.close().unwrap();
        for index in 3..6 {
            erase(dir.path(), index);
        }
        if !has_checkpoint {
            fs::remove_file(dir.path().join("leader-epoch-checkpoint")).unwrap();
        }
        let mut log = reopen(dir.path(), clean(8));
        scrub(&log);
        log.roll(0).unwrap();
        log.flush().unwrap();
        let mut plan = log.plan_repair(0).unwrap();
        let patch = &mut plan.patches()[0];
        assert_eq!(patch.anchor(), Some(6));
        patch.add_committed(fetch(&source, 3, 500).unwrap());
        assert_eq!(patch.next_offset(), Some(next_offset));
    }
}

#[test]
fn scrub_finds_wrong_indexes_and_epochs_and_repair_rebuilds_them() {
    let intact = closed();
    let original = reopen(intact.path(), clean(END));
    for (extension, bit) in [("index", 24), ("index", 56), ("index", 6), ("timeindex", 56)] {
        let dir = copy_of(intact.path());
        let path = &files(dir.path(), extension)[1];
        let before = fs::read(path).unwrap();
        overwrite(path, bit / 8, &[if bit == 24 { 0 } else { before[bit / 8] ^ 0x40 }]);
        let mut log = reopen(dir.path(), clean(END));
        assert_eq!(contents(&log), contents(&original), "an index is only a hint");
        scrub(&log);
        assert!(log.needs_repair() && log.damage().is_empty(), "{extension} {bit}");
        repair(&mut log, None);
        assert_eq!(fs::read(path).unwrap(), before);
        assert_healed(log, &original);
    }
    for (right, wrong) in [("\n3 5", "\n2 5"), ("\n3 5", "\n3 4"), ("\n6 ", "\n7 ")] {
        let dir = copy_of(intact.path());
        let path = dir.path().join("leader-epoch-checkpoint");
        fs::write(&path, fs::read_to_string(&path).unwrap().replace(right, wrong)).unwrap();
        let mut log = reopen(dir.path(), clean(END));
        scrub(&log);
        repair(&mut log, None);
        assert_healed(log, &original);
    }
}

#[test]
fn wrong_epochs_do_not_cause_a_rewrite_while_damage_remains() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path(), small());
    for offset in 0..20 {
        log.append(&batch(&["value"], offset), i32::from(offset >= 10), None, 0).unwrap();
    }
    log.close().unwrap();
    damage(dir.path(), 2);
    fs::write(dir.path().join("leader-epoch-checkpoint"), "0\n2\n0 0\n1 6\n").unwrap();
    let mut log = reopen(dir.path(), clean(20));
    log.roll(0).unwrap();
    log.flush().unwrap();
    scrub(&log);
    let plan = log.plan_repair(0).unwrap();
    assert!(plan.defect().is_some() && !log.damage().is_empty());
    assert!(plan.rewrite(&|| false).unwrap().is_none());
}

#[test]
fn searches_and_snapshots_reject_damaged_batches() {
    let dir = closed();
    let offset = layout(&files(dir.path(), "log")[0])[3].1.start;
    damage(dir.path(), offset);
    let log = || reopen(dir.path(), clean(END));
    assert!(matches!(log().time_search().first_at(offset), Err(ReadError::Corrupt { .. })));
    let snapshot = log().snapshot_from(0);
    let before = batches(snapshot.read(0, END, 1 << 20).unwrap()).last().unwrap().unwrap();
    assert_eq!(before.header().next_offset(), offset);
    assert!(matches!(snapshot.read(offset, END, 1 << 20), Err(ReadError::Corrupt { .. })));
}

/// Writes a transaction at offset 5 and its abort marker at offset 6, among other records.
fn write_aborted(dir: &Path) -> Log {
    let mut log = open(dir, small());
    fill(&mut log, 0, 5);
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_producer(7, 0, 0);
    builder.set_transactional(true);
    builder.append(5, None, Some(b"aborted"), &[]).unwrap();
    log.append(&Batch::parse(&builder.build().unwrap()).unwrap(), 0, None, 0).unwrap();
    let marker = TransactionMarker { coordinator_epoch: 0, is_commit: false };
    log.append(&Batch::parse(&marker.batch(7, 0, 6).unwrap()).unwrap(), 0, None, 0).unwrap();
    fill(&mut log, 7, 10);
    log.flush().unwrap();
    log
}

fn aborted(log: &Log, offsets: Range<i64>) -> Result<Vec<(i64, i64)>, ReadError> {
    let found = log.aborted_between(offsets.start, offsets.end).run(false)?.unwrap();
    Ok(found.iter().map(|it| (it.producer_id, it.first_offset)).collect())
}

#[test]
fn damaged_marker_leaves_its_transaction_undecided_until_the_repair() {
    let dir = tempfile::tempdir().unwrap();
    let original = write_aborted(dir.path());
    let damaged = copy_of(dir.path());
    damage(damaged.path(), 6);
    let mut log = reopen(damaged.path(), OpenState { clean: false, ..clean(10) });
    // A restart must not turn the incomplete state into a snapshot.
    log.close().unwrap();
    let mut log = reopen(damaged.path(), clean(10));
    assert!(log.has_incomplete_producers());
    assert!(aborted(&log, 0..6).is_err());
    assert_eq!((aborted(&log, 0..5).unwrap(), aborted(&log, 7..10).unwrap()), (vec![], vec![]));

    repair(&mut log, Some(&original));
    assert!(!log.has_incomplete_producers());
    assert_eq!(log.producers().first_unstable(10), None);
    assert_eq!(aborted(&log, 0..10).unwrap(), [(7, 5)]);
    assert_eq!(aborted(&reopen(damaged.path(), OpenState::default()), 0..10).unwrap(), [(7, 5)]);
}

#[test]
fn scrub_finds_wrong_transaction_index() {
    let dir = tempfile::tempdir().unwrap();
    write_aborted(dir.path()).close().unwrap();
    // The producer id of the only entry.
    flip(&files(dir.path(), "txnindex")[0], 9 * 8);
    // Earlier releases wrote no checksum.
    fs::remove_file(&files(dir.path(), "txncrc")[0]).unwrap();
    let mut log = reopen(dir.path(), clean(10));
    scrub(&log);
    repair(&mut log, None);
    assert_eq!(aborted(&log, 0..10).unwrap(), [(7, 5)]);
}

#[test]
fn repairs_from_a_replica_that_has_compacted_the_range() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path(), small());
    for offset in 0..END {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.append(offset, Some(&[offset as u8 % 5]), Some(b"value"), &[]).unwrap();
        log.append(&Batch::parse(&builder.build().unwrap()).unwrap(), 0, None, 0).unwrap();
    }
    log.close().unwrap();
    let damaged = copy_of(dir.path());
    let compact = |log: &mut Log| {
        let rules = CompactionRules {
            min_dirty_ratio: 0.0,
            min_lag_ms: 0,
            max_lag_ms: i64::MAX,
            delete_retention_ms: 0,
        };
        let mut run = log.plan_compaction(rules, log.end(), 0).unwrap();
        let mut keys = KeyOffsets::new(1 << 16);
        run.index(&mut keys, &|| false)?;
        while let Some(compacted) = run.next_group(&keys, &|| false)? {
            assert!(log.take_compacted(&compacted).unwrap());
        }
        Ok::<_, ReadError>(())
    };
    compact(&mut log).unwrap();
    let second = log.segment_offsets()[1];
    damage(damaged.path(), 3);
    damage(damaged.path(), second - 1);
    let mut repaired = reopen(damaged.path(), clean(END));
    scrub(&repaired);
    repair(&mut repaired, Some(&log));
    repaired.close().unwrap();
    let mut repaired = reopen(damaged.path(), clean(END));
    assert!(!repaired.needs_repair());
    compact(&mut repaired).unwrap();
    let records = |log: &Log| {
        let batches = contents(log).0.into_iter();
        Vec::from_iter(batches.filter(|batch| batch.header().record_count > 0))
    };
    assert_eq!(records(&repaired), records(&log));
}

#[test]
fn wrong_transaction_index_never_exposes_aborted_records() {
    let intact = tempfile::tempdir().unwrap();
    write_aborted(intact.path()).close().unwrap();
    let faults: [fn(&Path); 2] = [|path| flip(path, 9 * 8), |path| fs::write(path, []).unwrap()];
    for fault in faults {
        let dir = copy_of(intact.path());
        fault(&files(dir.path(), "txnindex")[0]);
        assert_eq!(aborted(&reopen(dir.path(), clean(10)), 0..10).unwrap(), [(7, 5)]);

        let dir = copy_of(intact.path());
        let mut log = reopen(dir.path(), clean(10));
        fault(&files(dir.path(), "txnindex")[0]);
        // The second search finds the file in the page cache.
        assert!(aborted(&log, 0..10).is_err() && aborted(&log, 0..10).is_err());
        repair(&mut log, None);
        assert_eq!(aborted(&log, 0..10).unwrap(), [(7, 5)]);
    }
}

/// Writes one segment with a batch of the same size at each of `offsets`.
fn closed_at(offsets: impl IntoIterator<Item = i64>) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path(), small());
    for offset in offsets {
        let mut bytes = batch(&["value"], offset).bytes().to_vec();
        bytes[..8].copy_from_slice(&offset.to_be_bytes());
        bytes[12..16].fill(0);
        log.append_as_follower(&Batch::parse(&bytes.into()).unwrap(), 0).unwrap();
    }
    log.close().unwrap();
    dir
}

/// Zeroes the batch with this index in a log from [`closed_at`].
fn erase(dir: &Path, index: usize) {
    let size = batch(&["value"], 0).bytes().len();
    overwrite(&files(dir, "log")[0], index * size, &vec![0; size]);
}

fn assert_repair_each_other(dirs: &[TempDir; 2], intact: &Path, end: i64) {
    let original = reopen(intact, clean(end));
    let [mut first, mut second] = dirs.each_ref().map(|dir| reopen(dir.path(), clean(end)));
    [&first, &second].into_iter().for_each(scrub);
    for _ in 0..2 {
        repair(&mut first, Some(&second));
        repair(&mut second, Some(&first));
    }
    assert_healed(first, &original);
    assert_healed(second, &original);
}

#[test]
fn compacted_replicas_with_damage_in_neighboring_batches_repair_each_other() {
    let intact = closed_at((0..=90).step_by(10));
    for (first, second) in [(&[20][..], &[30][..]), (&[20, 40], &[30]), (&[80], &[70, 90])] {
        let dirs = [first, second].map(|offsets| {
            let dir = copy_of(intact.path());
            for offset in offsets {
                damage(dir.path(), *offset);
            }
            dir
        });
        assert_repair_each_other(&dirs, intact.path(), 91);
    }
}

#[test]
fn copy_confirms_valid_batch_between_lost_write_and_compacted_gap() {
    let intact = closed_at((0..=90).step_by(10));
    fs::write(intact.path().join("compacted-offset"), "91").unwrap();
    // In the second case, an epoch begins in the damage, and the other replica lacks the anchor.
    for indexes in [[2, 4], [0, 2]] {
        let dirs = indexes.map(|index| {
            let dir = copy_of(intact.path());
            erase(dir.path(), index);
            dir
        });
        assert_repair_each_other(&dirs, intact.path(), 91);
    }
}

#[test]
fn valid_batch_after_damage_confirms_a_gap_only_if_no_copy_has_records_in_it() {
    for (copied, is_complete) in [(&[20, 30, 40][..], true), (&[20, 30, 35, 40], false)] {
        let dir = closed_at((0..=90).step_by(10));
        fs::write(dir.path().join("compacted-offset"), "91").unwrap();
        erase(dir.path(), 2);
        let mut log = reopen(dir.path(), clean(91));
        scrub(&log);
        log.roll(0).unwrap();
        log.flush().unwrap();
        let mut repair = log.plan_repair(i64::MIN).unwrap();
        repair.read_remnants();
        let patch = &mut repair.patches()[0];

        let copy = closed_at([0, 10].iter().chain(copied).copied());
        let source = reopen(copy.path(), clean(41));
        let offset = patch.suspect_read_offset().unwrap();
        patch.confirm_suspect(&[fetch(&source, offset, 500).unwrap()]);
        assert_eq!(patch.next_offset().is_none(), is_complete, "{copied:?}");
    }
}

#[test]
fn intact_batch_between_two_lost_writes_repairs_another_replica() {
    let intact = closed_at(0..20);
    let dirs = [copy_of(intact.path()), copy_of(intact.path())];
    for (dir, index) in [(0, 3), (0, 4), (0, 10), (1, 7)] {
        erase(dirs[dir].path(), index);
    }
    assert_repair_each_other(&dirs, intact.path(), 20);
}

#[test]
fn partly_repaired_range_does_not_grow_after_a_restart() {
    let dir = closed_at((0..=90).step_by(10));
    let source = closed_at([0, 10, 20]);
    damage(dir.path(), 20);
    let mut log = reopen(dir.path(), clean(91));
    scrub(&log);
    log.roll(0).unwrap();
    log.flush().unwrap();
    let mut plan = log.plan_repair(0).unwrap();
    plan.patches()[0].add(fetch(&reopen(source.path(), clean(21)), 11, 500).unwrap());
    log.take_repaired(&plan.rewrite(&|| false).unwrap().unwrap(), 0).unwrap();
    log.close().unwrap();
    let log = reopen(dir.path(), clean(91));
    scrub(&log);
    assert_eq!(damaged_offsets(&log), Vec::from_iter(21..30));
}

#[test]
fn misdirected_write_of_later_batches_is_not_a_gap() {
    let intact = closed_at(0..20);
    let original = reopen(intact.path(), clean(20));
    let content = fs::read(&files(intact.path(), "log")[0]).unwrap();
    let size = content.len() / 20;
    for (source, extra_bytes) in [(12, 0), (12, 40), (6, 0)] {
        let dir = copy_of(intact.path());
        let misplaced = &content[source * size..][..3 * size + extra_bytes];
        overwrite(&files(dir.path(), "log")[0], 3 * size, misplaced);
        let mut log = reopen(dir.path(), clean(20));
        assert!(contents(&log).1.starts_with(&[3, 4, 5]), "{source} {extra_bytes}");
        repair(&mut log, Some(&original));
        assert_healed(log, &original);
    }
}

#[test]
fn recovery_keeps_durable_batches_between_damage_and_a_torn_end() {
    let dir = closed_at(0..20);
    for index in [3, 4, 19] {
        erase(dir.path(), index);
    }
    let log = reopen(dir.path(), OpenState { clean: false, ..clean(15) });
    assert_eq!((log.end_offset(), damaged_offsets(&log)), (19, vec![3, 4]));
}

#[test]
fn shortened_segment_does_not_expire_by_the_age_of_its_first_batches() {
    let dir = closed();
    let path = &files(dir.path(), "log")[0];
    let first = layout(path).remove(0).0;
    fs::write(path, &fs::read(path).unwrap()[first]).unwrap();
    let mut log = reopen(dir.path(), clean(END));
    log.set_config(LogConfig { retention_ms: 1_000, ..small() });
    assert_eq!(log.apply_retention(END, 1_002).unwrap(), 0);
}

#[test]
fn repairs_in_several_steps_a_segment_that_was_deleted_while_closed() {
    let intact = closed();
    let original = reopen(intact.path(), clean(END));
    let [dir, partial] = [(); 2].map(|()| copy_of(intact.path()));
    damage(partial.path(), 10);
    let disk = Arc::new(BoundedDisk::new(Arc::new(OsDisk), 1));
    let (mut log, _) =
        Log::open(disk, dir.path(), small(), clean(END), HotBudget::new(0), 0).unwrap();
    fs::remove_file(&files(dir.path(), "log")[0]).unwrap();
    scrub(&log);
    assert_eq!(damaged_offsets(&log)[0], 0);
    repair(&mut log, Some(&reopen(partial.path(), clean(END))));
    assert!(damaged_offsets(&log)[0] > 0);
    repair(&mut log, Some(&original));
    assert_healed(log, &original);
}

#[test]
fn read_notices_that_a_trusted_file_was_shortened() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path(), LogConfig::default());
    fill(&mut log, 0, 400);
    let path = &files(dir.path(), "log")[0];
    fs::write(path, &fs::read(path).unwrap()[..layout(path)[300].0.start]).unwrap();
    assert_eq!(batches(fetch(&log, 0, 1 << 20).unwrap()).count(), 300);
    assert_eq!(damaged_offsets(&log), Vec::from_iter(300..400));
}

#[test]
fn emptied_time_index_does_not_expire_newer_records() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path(), small());
    log.append(&batch(&["newest"], 5_000), 0, None, 0).unwrap();
    fill(&mut log, 1, 40);
    log.close().unwrap();
    let path = &files(dir.path(), "timeindex")[0];
    let before = fs::read(path).unwrap();
    fs::write(path, []).unwrap();
    let mut log = reopen(dir.path(), clean(40));
    assert_eq!(fs::read(path).unwrap(), before);
    log.set_config(LogConfig { retention_ms: 1_000, ..small() });
    assert_eq!(log.apply_retention(40, 5_000).unwrap(), 0);
}

#[test]
fn segment_that_is_lost_with_all_its_files_regains_its_aborted_transactions() {
    let intact = tempfile::tempdir().unwrap();
    let source = write_aborted(intact.path());
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path(), small());
    for batch in contents(&source).0 {
        log.append_as_follower(&batch, 0).unwrap();
        log.roll(0).unwrap();
    }
    log.close().unwrap();
    for extension in ["log", "index", "timeindex", "txnindex", "txncrc", "snapshot"] {
        fs::remove_file(dir.path().join(format!("{:020}.{extension}", 6))).unwrap();
    }
    let mut log = reopen(dir.path(), clean(10));
    assert!(aborted(&log, 0..6).is_err());
    repair(&mut log, Some(&source));
    assert_eq!(aborted(&log, 0..10).unwrap(), [(7, 5)]);
}

#[test]
fn segments_that_recovery_removes_do_not_count_as_lost() {
    let dir = closed();
    // The log start was checkpointed, but the last records before it were not flushed.
    drop(reopen(dir.path(), OpenState { start_offset: END + 5, ..OpenState::default() }));
    assert!(reopen(dir.path(), OpenState::default()).damage().is_empty());
}
