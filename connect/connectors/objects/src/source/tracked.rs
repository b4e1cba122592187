//! A stream's read progress over its small files.

use std::sync::Arc;

use connect_api::{ConnectError, OffsetMap, OffsetReader};

use super::listed::{ListedFile, QueuedFile};
use super::partitions;
use super::position::{FileAction, Position, Progress};
use super::recent::{RECENT, RecentFiles};
use super::selection::{Selection, Stream};

#[derive(Debug)]
pub(super) struct StreamProgress {
    pub(super) partition: Arc<OffsetMap>,
    position: Option<Position>,
    pub(super) recent: RecentFiles,
}

impl StreamProgress {
    pub(super) fn load(
        committed: &dyn OffsetReader,
        selection: &Selection,
        stream: &Stream,
    ) -> Result<StreamProgress, ConnectError> {
        let partition = Arc::new(partitions::stream_partition(selection, stream));
        let Some(offset) = committed.offset(&partition) else {
            let recent = RecentFiles::new(i64::MIN, Some(0));
            return Ok(StreamProgress { partition, position: None, recent });
        };
        let position = Position::parse(&offset, |path| selection.rank(path))
            .ok_or_else(|| partitions::foreign_offset_error(&offset))?;
        let page = |number| committed.offset(&partitions::page_partition(&partition, number));
        let recent = RecentFiles::load(&offset, position.is_complete(), page)
            .unwrap_or_else(|| RecentFiles::new(position.before_ms(), None));
        Ok(StreamProgress { partition, position: Some(position), recent })
    }

    /// Returns the cutoff time of the current pass.
    pub(super) fn before_ms(&self) -> i64 {
        self.position.as_ref().map_or(i64::MIN, Position::before_ms)
    }

    /// Returns the action for a listed file. `file_progress` yields its dedicated offset, if any.
    pub(super) fn action(
        &mut self,
        file: &ListedFile,
        file_progress: impl FnOnce() -> Option<Progress>,
    ) -> FileAction {
        let Some(position) = &self.position else { return FileAction::LaterPass };
        match position.action(&file.rank, file.modified_ms) {
            FileAction::Read if !self.recent.has(file) => match file_progress() {
                Some(Progress { is_complete: true, .. }) => FileAction::Read,
                Some(Progress { records, .. }) => FileAction::Late(records),
                None if self.recent.is_too_old(file) => {
                    self.recent.evicted.add_listed();
                    FileAction::Read
                }
                None => FileAction::Late(0),
            },
            FileAction::ThisPass(1..) if self.recent.has_other_unfinished(file) => {
                FileAction::ThisPass(0)
            }
            other => other,
        }
    }

    /// Fails if the listing included unread files that are too old to identify.
    pub(super) fn end_listing(&mut self) -> Result<(), ConnectError> {
        match self.recent.evicted.end_listing() {
            0 => Ok(()),
            unread => Err(ConnectError::fatal(format!(
                "{unread} of the files for {} were never read and cannot be found: they appeared \
                 with timestamps older than {} allows, or match only since the configuration was \
                 changed; upload them again, reset the offsets to read all files again, or \
                 remove \"{RECENT}\" from that offset to continue without them",
                connect_api::canonical(&self.partition),
                super::keys::MAX_UPLOAD,
            ))),
        }
    }

    pub(super) fn advance(&mut self, queued: &QueuedFile, progress: Progress) {
        let rank = queued.file.rank.clone();
        self.position =
            Some(Position::at(self.position.as_ref(), queued.before_ms, rank, progress));
        self.recent.add(&queued.file, progress.is_complete);
    }

    pub(super) fn offset(&self) -> OffsetMap {
        let mut offset = self.position.as_ref().map_or_default(Position::offset);
        self.recent.add_to(&mut offset);
        offset
    }
}
