//! Memory pressure handling, without I/O.

use std::cmp::Reverse;

use super::files::Files;
use crate::error::SinkError;

/// Buffer limit per task.
pub(super) const BUDGET: usize = 64 << 20;
/// Less than this is not worth an append.
const MIN_FLUSH_BYTES: usize = 8 << 10;

/// Reduces buffered data to `target_bytes` bytes after the next upload, and returns the new size.
///
/// Flushes the largest files first, then closes the files of the largest partitions.
pub(super) fn reduce(
    mut partitions: Vec<&mut Files>,
    target_bytes: usize,
) -> Result<usize, SinkError> {
    let mut buffered: usize = partitions.iter().map(|files| files.memory()).sum();
    let mut open: Vec<_> =
        partitions.iter_mut().flat_map(|files| files.open.values_mut()).collect();
    open.sort_by_cached_key(|open| Reverse(open.writer.memory()));
    for open in open {
        let before = open.writer.memory();
        if buffered <= target_bytes || before < MIN_FLUSH_BYTES {
            break;
        }
        // Blocks that are complete go first: a flush makes a small row group.
        let is_mostly_ready = open.writer.ready() > before / 2;
        let bytes = if is_mostly_ready { open.writer.take()? } else { open.writer.flush()? };
        open.file.temporary.add(bytes);
        buffered = buffered - before + open.writer.memory();
    }
    partitions.sort_by_cached_key(|files| Reverse(files.memory()));
    for files in partitions {
        if buffered <= target_bytes {
            break;
        }
        buffered -= files.memory();
        files.close()?;
    }
    Ok(buffered)
}
