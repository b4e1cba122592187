//! A stream's read progress over its small files.

use std::sync::Arc;

use connect_api::{ConnectError, OffsetMap, OffsetReader};

use super::listed::{Due, Listed};
use super::partitions;
use super::position::{Position, Progress, Turn};
use super::recent::{RECENT, Recent};
use super::selection::{Selection, Stream};

#[derive(Debug)]
pub(super) struct Tracked {
    pub(super) partition: Arc<OffsetMap>,
    position: Option<Position>,
    pub(super) recent: Recent,
}

impl Tracked {
    pub(super) fn load(
        committed: &dyn OffsetReader,
        selection: &Selection,
        stream: &Stream,
    ) -> Result<Tracked, ConnectError> {
        let partition = Arc::new(partitions::of_stream(selection, stream));
        let Some(offset) = committed.offset(&partition) else {
            let recent = Recent::new(i64::MIN, Some(0));
            return Ok(Tracked { partition, position: None, recent });
        };
        let position = Position::parse(&offset, |path| selection.rank(path))
            .ok_or_else(|| partitions::foreign(&offset))?;
        let page = |number| committed.offset(&partitions::of_page(&partition, number));
        let recent = Recent::load(&offset, position.is_complete(), page)
            .unwrap_or_else(|| Recent::new(position.before_ms(), None));
        Ok(Tracked { partition, position: Some(position), recent })
    }

    /// Returns the cutoff time of the current pass.
    pub(super) fn before_ms(&self) -> i64 {
        self.position.as_ref().map_or(i64::MIN, Position::before_ms)
    }

    /// Returns the action for a listed file. `own` yields its dedicated offset, if any.
    pub(super) fn turn(&mut self, file: &Listed, own: impl FnOnce() -> Option<Progress>) -> Turn {
        let Some(position) = &self.position else { return Turn::LaterPass };
        match position.turn(&file.rank, file.modified_ms) {
            Turn::Read if !self.recent.has(file) => match own() {
                Some(Progress { is_complete: true, .. }) => Turn::Read,
                Some(Progress { records, .. }) => Turn::Late(records),
                None if self.recent.is_too_old(file) => {
                    self.recent.forgotten.add_listed();
                    Turn::Read
                }
                None => Turn::Late(0),
            },
            Turn::ThisPass(1..) if self.recent.has_begun_another(file) => Turn::ThisPass(0),
            other => other,
        }
    }

    /// Fails if the listing included unread files that are too old to identify.
    pub(super) fn end_listing(&mut self) -> Result<(), ConnectError> {
        match self.recent.forgotten.end_listing() {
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

    pub(super) fn advance(&mut self, due: &Due, progress: Progress) {
        let rank = due.file.rank.clone();
        self.position = Some(Position::at(self.position.as_ref(), due.before_ms, rank, progress));
        self.recent.add(&due.file, progress.is_complete);
    }

    pub(super) fn offset(&self) -> OffsetMap {
        let mut offset = self.position.as_ref().map(Position::offset).unwrap_or_default();
        self.recent.add_to(&mut offset);
        offset
    }
}
