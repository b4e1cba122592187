//! Kafka's text checkpoint files, with one offset per partition (`OffsetCheckpointFile`).
//!
//! The format has no field for a checksum, but Kafka and earlier releases ignore white space after an
//! entry. The last entry is therefore followed by a CRC-32C in spaces and tabs. Unlike a separate file,
//! it is replaced together with the offsets, and another writer drops it instead of leaving it stale.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::Path;

use thiserror::Error;

use crate::{Disk, DiskError};

const VERSION: &str = "0";
/// Precedes the checksum's bits. One changed byte leaves a tab, which shows that there is a checksum.
const CHECKSUM_PREFIX: &str = " \t\t";

/// Topic and partition.
pub type PartitionName = (String, i32);

/// Why a checkpoint file cannot be read.
#[derive(Debug, Error)]
pub enum CheckpointError {
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error("{path} is damaged (line {line}): run `vltava repair` on its directory")]
    Malformed {
        path: String,
        /// Line, from 1.
        line: usize,
    },
}

/// Reads a checkpoint; a missing file is an empty one.
///
/// # Errors
/// [`CheckpointError`].
pub fn read(disk: &dyn Disk, path: &Path) -> Result<BTreeMap<PartitionName, i64>, CheckpointError> {
    let Some(content) = disk.read_file(path)? else { return Ok(BTreeMap::new()) };
    parse(&String::from_utf8_lossy(&content))
        .map_err(|line| CheckpointError::Malformed { path: path.display().to_string(), line })
}

/// Replaces a checkpoint, durably.
///
/// # Errors
/// If a disk operation fails. The old content remains.
pub fn write(
    disk: &dyn Disk,
    path: &Path,
    offsets: &BTreeMap<PartitionName, i64>,
) -> Result<(), DiskError> {
    disk.write_file_atomically(path, format(offsets).as_bytes())
}

fn format(offsets: &BTreeMap<PartitionName, i64>) -> String {
    let mut out = format!("{VERSION}\n{}\n", offsets.len());
    for ((topic, partition), offset) in offsets {
        let _ = writeln!(out, "{topic} {partition} {offset}");
    }
    if !offsets.is_empty() {
        out.pop();
        let crc = crc_fast::crc32_iscsi(out.as_bytes());
        out.push_str(CHECKSUM_PREFIX);
        out.extend((0..u32::BITS).map(|bit| if (crc >> bit) & 1 == 1 { '\t' } else { ' ' }));
        out.push('\n');
    }
    out
}

fn parse(content: &str) -> Result<BTreeMap<PartitionName, i64>, usize> {
    let mut lines = content.lines();
    if lines.next() != Some(VERSION) {
        return Err(1);
    }
    let count: usize = lines.next().and_then(|l| l.parse().ok()).ok_or(2_usize)?;
    let mut offsets = BTreeMap::new();
    for (i, line) in lines.enumerate() {
        let mut words = line.split(' ');
        let entry = (|| {
            let topic = words.next()?.to_owned();
            let partition = words.next()?.parse().ok()?;
            Some(((topic, partition), words.next()?.parse().ok()?))
        })();
        let (name, offset) = entry.ok_or(i + 3)?;
        offsets.insert(name, offset);
    }
    if offsets.len() != count {
        return Err(2);
    }
    let has_checksum = content.contains('\t');
    if !content.ends_with('\n') || (has_checksum && content != format(&offsets)) {
        return Err(count + 2);
    }
    Ok(offsets)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checkpoints_round_trip() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("recovery-point-offset-checkpoint");
        let disk = crate::OsDisk;
        assert!(read(&disk, &path).unwrap().is_empty());
        let offsets = BTreeMap::from([(("a".to_owned(), 0), 7), (("a".to_owned(), 1), i64::MAX)]);
        write(&disk, &path, &offsets).unwrap();
        assert_eq!(read(&disk, &path).unwrap(), offsets);
        assert_eq!(
            std::fs::read_to_string(&path).unwrap().trim_end(),
            format!("0\n2\na 0 7\na 1 {}", i64::MAX)
        );
    }

    #[test]
    fn rejects_any_flipped_bit_or_missing_end() {
        let offsets = parse("0\n2\na 0 17\nb 1 250\n").unwrap();
        let content = format(&offsets);
        for bit in 0..content.len() * 8 {
            let mut damaged = content.clone().into_bytes();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(parse(&String::from_utf8_lossy(&damaged)).is_err(), "bit {bit}");
            assert!(parse(&content[..bit / 8]).is_err(), "{} bytes", bit / 8);
        }
    }

    #[test]
    fn reports_malformed_line() {
        assert_eq!(parse(""), Err(1));
        assert_eq!(parse("0\n1\n"), Err(2));
        assert_eq!(parse("0\n1\na x 3\n"), Err(3));
    }
}
