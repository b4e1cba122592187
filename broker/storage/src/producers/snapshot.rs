//! Kafka's producer snapshot, version 1 (`ProducerSnapshot.json`), one file `<20 digits>.snapshot`.
//!
//! Kafka stores only each producer's last batch, so after a restart a retry of an older in-flight
//! batch is permanently rejected as out of order. This module writes one entry per retained batch,
//! oldest first. Kafka can read that too: it keeps each producer's last entry. As in Kafka, a
//! producer without batches has one entry with last offset -1.

use std::io::IoSlice;
use std::ops::RangeInclusive;
use std::path::Path;

use planted_bugs::planted;

use super::Producers;
use super::producer::{Producer, SeenBatch};
use crate::log::file_name;
use crate::{Disk, DiskError, DiskFailure, OpenMode};

const SUFFIX: &str = ".snapshot";
const VERSION: i16 = 1;
/// Start of the checksummed bytes, after the version and the CRC.
const CRC_START: usize = 6;
const ENTRY_BYTES: usize = 8 + 2 + 4 + 8 + 4 + 8 + 4 + 8;
const NO_TRANSACTION: i64 = -1;
const NO_BATCH: SeenBatch =
    SeenBatch { last_sequence: -1, last_offset: -1, offset_delta: 0, timestamp: -1 };

pub(super) fn write(
    producers: &Producers,
    disk: &dyn Disk,
    dir: &Path,
    offset: i64,
) -> Result<(), DiskError> {
    let path = dir.join(file_name(offset, SUFFIX));
    let content = encode(producers);
    let file = disk.open(&path, OpenMode::Create)?;
    if file.len()? > 0 {
        // The existing snapshot may be the only record of deleted batches, so it must not be torn.
        drop(file);
        let is_current = disk.read_file(&path)?.is_some_and(|existing| existing == content);
        return if is_current { Ok(()) } else { disk.write_file_atomically(&path, &content) };
    }
    // Not synced, because a roll must not block on the disk. The CRC detects a torn snapshot, and
    // the state is then rebuilt from an older one and the batches after it.
    let written = file.write_at(&mut [IoSlice::new(&content)], 0);
    if written.is_err() {
        // A partial file must not be treated as the latest snapshot.
        disk.remove(&path)?;
    }
    written
}

pub(super) fn load(
    disk: &dyn Disk,
    dir: &Path,
    usable: RangeInclusive<i64>,
    now_ms: i64,
) -> Result<(Producers, i64), DiskError> {
    let mut offsets = snapshots(disk, dir)?;
    offsets.sort_unstable();
    let mut newest = None;
    let mut has_removed = false;
    while newest.is_none()
        && let Some(offset) = offsets.pop()
    {
        let path = dir.join(file_name(offset, SUFFIX));
        let usable = usable.contains(&offset);
        let decoded = match disk.read_file(&path)? {
            Some(content) if usable => decode(&content, now_ms),
            _ => None,
        };
        match decoded {
            Some(producers) => newest = Some((producers, offset)),
            // The snapshot covers truncated records, precedes expired records, or is torn.
            None => {
                disk.remove(&path)?;
                has_removed = true;
            }
        }
    }
    if has_removed {
        // New records may soon replace the truncated ones. If a crash restored the stale snapshot,
        // producer retries would be mistaken for duplicates.
        disk.sync_dir(dir)?;
    }
    Ok(newest.unwrap_or_default())
}

/// Returns the latest readable snapshot and its offset.
pub(super) fn newest(
    disk: &dyn Disk,
    dir: &Path,
    usable: RangeInclusive<i64>,
    now_ms: i64,
) -> Result<(Producers, i64), DiskError> {
    let mut offsets = snapshots(disk, dir)?;
    offsets.retain(|offset| usable.contains(offset));
    offsets.sort_unstable();
    for offset in offsets.into_iter().rev() {
        let content = disk.read_file(&dir.join(file_name(offset, SUFFIX)))?;
        if let Some(producers) = content.and_then(|content| decode(&content, now_ms)) {
            return Ok((producers, offset));
        }
    }
    Ok((Producers::default(), 0))
}

/// Syncs the newest snapshot at or after `offset`. Returns whether it exists and is readable.
pub(super) fn sync_newest(disk: &dyn Disk, dir: &Path, offset: i64) -> Result<bool, DiskError> {
    let newest = snapshots(disk, dir)?.into_iter().max().filter(|newest| *newest >= offset);
    newest.map_or(Ok(false), |newest| sync_at(disk, dir, newest))
}

/// Syncs the snapshot at `offset`. Returns whether it exists and is readable.
pub(super) fn sync_at(disk: &dyn Disk, dir: &Path, offset: i64) -> Result<bool, DiskError> {
    let path = dir.join(file_name(offset, SUFFIX));
    let content = disk.read_file(&path)?;
    if content.and_then(|content| decode(&content, 0)).is_none() {
        return Ok(false);
    }
    match disk.open(&path, OpenMode::Read) {
        Ok(file) => file.sync().map(|()| true),
        // Deleted by retention.
        Err(error) if error.failure == DiskFailure::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

pub(super) fn remove_before(disk: &dyn Disk, dir: &Path, offset: i64) -> Result<(), DiskError> {
    for old in snapshots(disk, dir)?.into_iter().filter(|o| *o < offset) {
        disk.remove(&dir.join(file_name(old, SUFFIX)))?;
    }
    Ok(())
}

fn snapshots(disk: &dyn Disk, dir: &Path) -> Result<Vec<i64>, DiskError> {
    let names = disk.list(dir)?;
    Ok(names.iter().filter_map(|name| name.strip_suffix(SUFFIX)?.parse().ok()).collect())
}

pub(super) fn encode(producers: &Producers) -> Vec<u8> {
    let count: usize = producers.by_id.values().map(|producer| producer.batches.len().max(1)).sum();
    let mut out = Vec::with_capacity(10 + count * ENTRY_BYTES);
    out.extend_from_slice(&VERSION.to_be_bytes());
    out.extend_from_slice(&[0; 4]);
    out.extend_from_slice(&(count as i32).to_be_bytes());
    // Sorted, so that an unchanged state need not be written again.
    let mut sorted = Vec::from_iter(&producers.by_id);
    sorted.sort_unstable_by_key(|(id, _)| **id);
    for (id, producer) in sorted {
        for batch in &producer.batches {
            put(*id, producer, batch, &mut out);
        }
        if producer.batches.is_empty() {
            put(
                *id,
                producer,
                &SeenBatch { timestamp: producer.last_timestamp, ..NO_BATCH },
                &mut out,
            );
        }
    }
    let crc = crc_fast::crc32_iscsi(&out[CRC_START..]);
    out[2..CRC_START].copy_from_slice(&crc.to_be_bytes());
    out
}

fn put(id: i64, producer: &Producer, batch: &SeenBatch, out: &mut Vec<u8>) {
    out.extend_from_slice(&id.to_be_bytes());
    out.extend_from_slice(&producer.epoch.to_be_bytes());
    out.extend_from_slice(&batch.last_sequence.to_be_bytes());
    out.extend_from_slice(&batch.last_offset.to_be_bytes());
    out.extend_from_slice(&batch.offset_delta.to_be_bytes());
    out.extend_from_slice(&batch.timestamp.to_be_bytes());
    out.extend_from_slice(&producer.coordinator_epoch.to_be_bytes());
    let transaction = producer.transaction;
    planted!(SnapshotOmitsTransactions, transaction => None);
    out.extend_from_slice(&transaction.unwrap_or(NO_TRANSACTION).to_be_bytes());
}

pub(super) fn decode(content: &[u8], now_ms: i64) -> Option<Producers> {
    let (version, rest) = content.split_first_chunk::<2>()?;
    let (crc, covered) = rest.split_first_chunk::<4>()?;
    if i16::from_be_bytes(*version) != VERSION
        || u32::from_be_bytes(*crc) != crc_fast::crc32_iscsi(covered)
    {
        return None;
    }
    let (count, entries) = covered.split_first_chunk::<4>()?;
    if entries.len() != (i32::from_be_bytes(*count) as usize).checked_mul(ENTRY_BYTES)? {
        return None;
    }
    let mut producers = Producers::default();
    for entry in entries.as_chunks::<ENTRY_BYTES>().0 {
        take(&mut producers, entry, now_ms)?;
    }
    Some(producers)
}

fn take(producers: &mut Producers, entry: &[u8], now_ms: i64) -> Option<()> {
    let (id, rest) = entry.split_first_chunk::<8>()?;
    let (epoch, rest) = rest.split_first_chunk::<2>()?;
    let (last_sequence, rest) = rest.split_first_chunk::<4>()?;
    let (last_offset, rest) = rest.split_first_chunk::<8>()?;
    let (offset_delta, rest) = rest.split_first_chunk::<4>()?;
    let (timestamp, rest) = rest.split_first_chunk::<8>()?;
    let (coordinator_epoch, transaction) = rest.split_first_chunk::<4>()?;
    let id = i64::from_be_bytes(*id);
    let epoch = i16::from_be_bytes(*epoch);
    let batch = SeenBatch {
        last_sequence: i32::from_be_bytes(*last_sequence),
        last_offset: i64::from_be_bytes(*last_offset),
        offset_delta: i32::from_be_bytes(*offset_delta),
        timestamp: i64::from_be_bytes(*timestamp),
    };
    let producer = producers.by_id.entry(id).or_insert_with(|| Producer::new(epoch, now_ms));
    producer.set_epoch(epoch);
    producer.coordinator_epoch = i32::from_be_bytes(*coordinator_epoch);
    producer.last_timestamp = batch.timestamp;
    if batch.last_offset >= 0 {
        producer.remember(batch);
    }
    let first_offset = i64::from_be_bytes(*transaction.first_chunk()?);
    if first_offset >= 0 && producer.transaction.is_none() {
        producer.transaction = Some(first_offset);
        producers.transactions.begin(first_offset, id);
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshot_round_trips_unless_torn() {
        let mut producers = Producers::default();
        for id in 0..3 {
            let batch = |n: i32| SeenBatch {
                last_sequence: 3 * n + 2,
                last_offset: i64::from(7 * n),
                offset_delta: 2,
                timestamp: 7,
            };
            // All in-flight batches must be recognised after a restart.
            let batches = (0..=id as i32).map(batch).collect();
            let last_timestamp = 7;
            let producer = Producer { batches, last_timestamp, ..Producer::new(1, 5) };
            producers.by_id.insert(id, producer);
        }
        let transaction = Some(6);
        let in_transaction = Producer { transaction, coordinator_epoch: 3, ..Producer::new(2, 5) };
        producers.by_id.insert(9, in_transaction);
        producers.transactions.begin(6, 9);
        let bytes = encode(&producers);
        assert_eq!(decode(&bytes, 5), Some(producers));
        for at in 0..bytes.len() {
            let mut torn = bytes.clone();
            torn[at] ^= 1;
            assert_eq!(decode(&torn, 5), None);
            assert_eq!(decode(&bytes[..at], 5), None);
        }
    }

    /// Written by a version without transactions: one producer, two batches.
    #[test]
    fn reads_snapshot_of_earlier_version() {
        let mut entries = vec![0, 0, 0, 2];
        for (last_sequence, last_offset) in [(2_i32, 2_i64), (5, 9)] {
            entries.extend(7_i64.to_be_bytes());
            entries.extend(1_i16.to_be_bytes());
            entries.extend(last_sequence.to_be_bytes());
            entries.extend(last_offset.to_be_bytes());
            entries.extend(2_i32.to_be_bytes());
            entries.extend(1_000_i64.to_be_bytes());
            entries.extend((-1_i32).to_be_bytes());
            entries.extend((-1_i64).to_be_bytes());
        }
        let crc = crc_fast::crc32_iscsi(&entries);
        let content = [&VERSION.to_be_bytes()[..], &crc.to_be_bytes(), &entries].concat();
        let producers = decode(&content, 5).unwrap();
        let producer = &producers.by_id[&7];
        assert_eq!((producer.batches.len(), producer.next_sequence(), producer.epoch), (2, 6, 1));
        assert_eq!((producer.transaction, producers.first_unstable(10)), (None, None));
        assert_eq!(encode(&producers), content);
    }
}
