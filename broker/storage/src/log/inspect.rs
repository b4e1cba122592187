//! Reads the batches of a log that is not open, without changing its files.

use std::path::Path;

use bytes::Bytes;
use protocol::records::BatchHeader;

use super::index::{Entry, OffsetEntry};
use super::segment::{INDEX_SUFFIX, LOG_SUFFIX, file_name};
use super::walk::{Source, Walk, WalkError};
use crate::{Disk, DiskError, DiskFile, OpenMode};

#[derive(Debug)]
struct Unbuffered<'a>(&'a dyn DiskFile);

impl Source for Unbuffered<'_> {
    fn fill_at(&self, buf: &mut [u8], position: u64) -> Result<usize, DiskError> {
        self.0.fill_at(buf, position)
    }
}

/// Returns the base offsets of the segments in `dir`, in ascending order.
pub(crate) fn segment_bases(disk: &dyn Disk, dir: &Path) -> Result<Vec<i64>, DiskError> {
    let names = disk.list(dir)?;
    let mut bases: Vec<i64> =
        names.iter().filter_map(|name| name.strip_suffix(LOG_SUFFIX)?.parse().ok()).collect();
    bases.sort_unstable();
    Ok(bases)
}

/// Returns a segment's first batch that ends after `offset`, or else its last readable one.
pub(crate) fn seek_batch(
    disk: &dyn Disk,
    dir: &Path,
    base: i64,
    offset: i64,
) -> Result<Option<BatchHeader>, DiskError> {
    let file = disk.open(&dir.join(file_name(base, LOG_SUFFIX)), OpenMode::Read)?;
    let source = Unbuffered(&*file);
    let mut walk = Walk::new(&source, 0, file.len()?);
    let mut last = None;
    loop {
        match walk.peek() {
            Ok(Some(header)) if header.next_offset() > offset => return Ok(Some(header)),
            Ok(Some(header)) => {
                walk.skip(&header);
                last = Some(header);
            }
            Ok(None) | Err(WalkError::Bad(_)) => return Ok(last),
            Err(WalkError::Disk(error)) => return Err(error),
        }
    }
}

/// Returns about `max_bytes` of batches from `offset`, up to any damage or the end of their segment.
///
/// Earlier damage matters only if it hides the batches' offsets, and no index entry follows it.
pub(crate) fn read_intact(
    disk: &dyn Disk,
    dir: &Path,
    offset: i64,
    max_bytes: usize,
) -> Result<Bytes, DiskError> {
    let bases = segment_bases(disk, dir)?;
    let Some(at) = bases.iter().rposition(|base| *base <= offset) else { return Ok(Bytes::new()) };
    let base = bases[at];
    let file = disk.open(&dir.join(file_name(base, LOG_SUFFIX)), OpenMode::Read)?;
    let source = Unbuffered(&*file);
    let mut walk = Walk::new(&source, 0, file.len()?);
    let index = disk.read_file(&dir.join(file_name(base, INDEX_SUFFIX))).ok().flatten();
    let mut next_offset = skip_indexed(&mut walk, &index.unwrap_or_default(), base, offset);
    let mut records = Vec::new();
    while records.len() < max_bytes {
        let next = skip_contiguous(&mut walk, next_offset, offset)
            .and_then(|expected| next_batch(&mut walk, expected, bases.get(at + 1).copied()));
        match next {
            Ok(Some((header, bytes))) => {
                next_offset = header.next_offset();
                if next_offset > offset {
                    records.extend_from_slice(&bytes);
                }
            }
            Ok(None) | Err(WalkError::Bad(_)) => break,
            Err(WalkError::Disk(error)) => return Err(error),
        }
    }
    Ok(records.into())
}

/// Moves past the last indexed batch before `offset`, if that batch confirms its entry. Returns the
/// offset at which the walk continues.
fn skip_indexed(walk: &mut Walk<'_>, index: &[u8], base: i64, offset: i64) -> i64 {
    let (entries, _) = index.as_chunks::<{ OffsetEntry::BYTES }>();
    let entries = entries.iter().map(|entry| OffsetEntry::get(entry));
    let earlier = entries.filter(|entry| base + entry.key() < offset);
    let Some(entry) = earlier.max_by_key(|entry| entry.position) else { return base };
    walk.seek(u64::from(entry.position));
    if let Ok(Some(header)) = walk.peek()
        && header.last_offset() == base + entry.key()
    {
        walk.skip(&header);
        return header.next_offset();
    }
    walk.seek(0);
    base
}

/// Moves past batches before `offset` without verifying their records. Returns the offset at which the
/// walk continues.
///
/// A damaged header could fake a compacted gap, so each batch must adjoin both of its neighbors.
fn skip_contiguous(
    walk: &mut Walk<'_>,
    mut next_offset: i64,
    offset: i64,
) -> Result<i64, WalkError> {
    while let Some(header) = walk.peek()?
        && header.base_offset == next_offset
        && header.next_offset() <= offset
    {
        let position = walk.position();
        walk.skip(&header);
        if walk.peek()?.is_none_or(|next| next.base_offset != header.next_offset()) {
            walk.seek(position);
            break;
        }
        next_offset = header.next_offset();
    }
    Ok(next_offset)
}

/// Reads the next batch, unless its offsets are in doubt.
///
/// The CRC does not cover the base offset, and a repair treats skipped offsets as compacted. A batch
/// after a gap must therefore end before the next batch or segment begins.
fn next_batch(
    walk: &mut Walk<'_>,
    next_offset: i64,
    next_segment: Option<i64>,
) -> Result<Option<(BatchHeader, Bytes)>, WalkError> {
    let Some(header) = walk.peek()? else { return Ok(None) };
    walk.verify_crc(&header)?;
    let bytes = walk.copy(walk.position(), header.size())?;
    walk.skip(&header);
    let is_in_order = header.base_offset == next_offset
        || (header.base_offset > next_offset
            && walk.peek()?.map(|next| next.base_offset).or(next_segment)
                >= Some(header.next_offset()));
    Ok(is_in_order.then_some((header, bytes)))
}

#[cfg(test)]
mod tests {
    use protocol::records::{BatchBuilder, Compression, batches};

    use super::*;
    use crate::OsDisk;

    /// Returns a segment whose batches have one record each, at `offsets`.
    fn segment(offsets: &[i64]) -> Vec<u8> {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.append(0, None, Some(b"v".as_slice()), &[]).unwrap();
        let batch = builder.build().unwrap();
        let at = |offset: &i64| [&offset.to_be_bytes()[..], &batch[8..]].concat();
        offsets.iter().flat_map(at).collect()
    }

    fn read(offsets: &[i64], index: &[u8], offset: i64) -> Vec<i64> {
        read_segment(&segment(offsets), index, offset)
    }

    /// Returns the base offsets of the batches from `offset`.
    fn read_segment(segment: &[u8], index: &[u8], offset: i64) -> Vec<i64> {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(file_name(0, LOG_SUFFIX)), segment).unwrap();
        std::fs::write(dir.path().join(file_name(0, INDEX_SUFFIX)), index).unwrap();
        let records = read_intact(&OsDisk, dir.path(), offset, usize::MAX).unwrap();
        batches(records).map(|batch| batch.unwrap().header().base_offset).collect()
    }

    #[test]
    fn reads_across_gaps_but_not_past_a_wrong_offset() {
        assert_eq!(read(&[0, 1, 5, 6], &[], 1), [1, 5, 6]);
        assert_eq!(read(&[0, 1, 66, 3], &[], 1), [1]);
        assert_eq!(read(&[0, 1, 0, 3], &[], 1), [1]);
        assert_eq!(read(&[0, 1, 2, 67], &[], 1), [1, 2]);
    }

    #[test]
    fn reads_after_damaged_records_but_never_skips_an_offset() {
        let damaged = |offsets: &[i64]| {
            let mut bytes = segment(offsets);
            // The last byte of the second batch.
            bytes[segment(&offsets[..2]).len() - 1] ^= 1;
            bytes
        };
        let contiguous = damaged(&[0, 1, 2, 3]);
        assert_eq!(read_segment(&contiguous, &[], 0), [0]);
        assert!(read_segment(&contiguous, &[], 1).is_empty());
        assert_eq!(read_segment(&contiguous, &[], 2), [2, 3]);
        // The damaged batch may have had the offsets up to 4.
        assert!(read_segment(&damaged(&[0, 1, 5, 6]), &[], 2).is_empty());
    }

    #[test]
    fn uses_the_index_only_as_a_hint() {
        for index in [[0; 8], [0, 0, 0, 1, 0, 0, 0, 0], [0, 0, 0, 1, 0, 0, 9, 9]] {
            assert_eq!(read(&[0, 1, 2, 3], &index, 2), [2, 3]);
        }
    }
}
