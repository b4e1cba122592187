//! Syncs many segments, for a checkpoint or after a replay.

use std::sync::Arc;

use planted_bugs::planted;

use super::limits::JournalLimits;
use crate::segment_file::SegmentFile;
use crate::{DiskError, DiskFailure, DiskFile};

/// Syncs segments with one `syncfs` if there are many. That is several times faster, because the
/// disk receives all writes together and flushes its cache once.
#[derive(Debug)]
pub(super) struct SegmentSyncer {
    /// A file that was opened before any segment was written, so that `syncfs` reports all their
    /// errors to it. `None` if `syncfs` cannot be trusted.
    journal_file: Option<Arc<dyn DiskFile>>,
    min_segments_for_syncfs: usize,
}

impl SegmentSyncer {
    pub(super) fn new(journal_file: Arc<dyn DiskFile>, limits: &JournalLimits) -> Self {
        let min_segments_for_syncfs = limits.min_segments_for_syncfs;
        Self { journal_file: Some(journal_file), min_segments_for_syncfs }
    }

    /// Syncs those of `segments` that have bytes in the journal only.
    pub(super) fn sync(&mut self, segments: &[Arc<SegmentFile>]) -> Result<(), DiskError> {
        let segments = segments.iter().filter(|segment| segment.depends_on_journal());
        let segments: Vec<_> = segments.map(Arc::as_ref).collect();
        if segments.len() >= self.min_segments_for_syncfs && self.sync_file_system(&segments)? {
            return Ok(());
        }
        segments.iter().try_for_each(|segment| match segment.sync() {
            // The disk had closed it, so it had nothing left to sync.
            Err(error) if error.is_transient() || error.failure == DiskFailure::NotFound => Ok(()),
            synced => synced,
        })
    }

    /// Returns whether the segments are synced.
    fn sync_file_system(&mut self, segments: &[&SegmentFile]) -> Result<bool, DiskError> {
        let Some(journal_file) = &self.journal_file else { return Ok(false) };
        let lens: Vec<_> = segments.iter().map(|segment| segment.len()).collect();
        for segment in segments {
            planted!(CheckpointSkipsBuffer, continue);
            segment.file().write_buffer()?;
        }
        let files: Vec<_> = segments.iter().map(|segment| segment.file().inner()).collect();
        let synced = journal_file.sync_file_system(&files);
        planted!(SyncfsErrorIgnored, synced => synced.or(Ok(true)));
        match synced {
            Ok(true) => {
                for (segment, len) in segments.iter().zip(lens) {
                    segment.mark_synced(len)?;
                }
                return Ok(true);
            }
            Ok(false) => {}
            // The error may concern any file on the volume, and is reported only once. From now on,
            // only the sync of a segment can tell whether it is affected.
            Err(error) => {
                tracing::warn!("{error}; checkpoints now sync each segment separately");
                self.journal_file = None;
            }
        }
        Ok(false)
    }
}
