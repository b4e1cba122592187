//! The sizes that govern the journal. None is a user setting.

use super::format::BLOCK_BYTES;
use crate::DiskFile;
use crate::buffered::MAX_PREALLOCATED_CHUNKS;

/// A file may use this fraction of a small volume, and preallocated space twice as much.
const VOLUME_DIVISOR: u64 = 64;
/// A file grows in this many steps, so that most commits change no file system metadata.
const GROWTH_STEPS: u64 = 256;

/// The limits of a journal. Tests and simulations lower them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct JournalLimits {
    /// A generation ends at this size. Twice as much is replayed after a crash.
    pub generation_bytes: u64,
    /// A generation ends when it covers this many segments, which stay open until its checkpoint.
    pub generation_segments: usize,
    /// A generation ends early at this size per segment, if its checkpoint can start. A larger
    /// checkpoint would hardly be more efficient, and commits wait behind its writes.
    pub checkpoint_bytes_per_segment: u64,
    /// For a larger append, syncing its segment is cheaper than writing it twice.
    pub max_entry_bytes: u64,
    /// A checkpoint of at least this many segments syncs their whole file system, if possible.
    pub min_segments_for_syncfs: usize,
    /// Small appends to a segment are merged into writes of this size. A power of two.
    pub write_chunk_bytes: u64,
    /// The memory for the unwritten appends of all segments.
    pub write_buffer_bytes: usize,
    /// The number of segments that may have preallocated space, and thus a buffer. Writing to it can
    /// take a metadata block, of which a full ext4 volume keeps 4,096 in reserve.
    pub max_preallocated_segments: usize,
}

impl Default for JournalLimits {
    fn default() -> Self {
        Self {
            generation_bytes: 64 << 20,
            generation_segments: 8_192,
            checkpoint_bytes_per_segment: 512 << 10,
            max_entry_bytes: 128 << 10,
            min_segments_for_syncfs: 64,
            write_chunk_bytes: 64 << 10,
            write_buffer_bytes: 32 << 20,
            max_preallocated_segments: 2_048,
        }
    }
}

impl JournalLimits {
    /// Limits the journal to a small part of the volume that holds `file`.
    pub(super) fn fit_to_volume(self, file: &dyn DiskFile) -> Self {
        let volume = file.raw().and_then(|file| rustix::fs::fstatvfs(&*file).ok());
        let volume_bytes = volume.map(|volume| volume.f_blocks.saturating_mul(volume.f_frsize));
        // Some file systems report no size.
        let share =
            volume_bytes.filter(|bytes| *bytes > 0).map_or(u64::MAX, |b| b / VOLUME_DIVISOR);
        let segments = share.saturating_mul(2) / (MAX_PREALLOCATED_CHUNKS * self.write_chunk_bytes);
        Self {
            generation_bytes: self.generation_bytes.min(share),
            max_preallocated_segments: segments.min(self.max_preallocated_segments as u64) as usize,
            ..self
        }
    }

    pub(super) fn growth_bytes(&self) -> u64 {
        (self.generation_bytes / GROWTH_STEPS).max(1).next_multiple_of(BLOCK_BYTES as u64)
    }
}
