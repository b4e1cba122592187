//! Selects buffered bytes to spill.

use connect_api::ConnectError;

use super::Files;
use crate::sink::file::{Content, OpenFile};
use crate::sink::protocol::Claim;

/// Less than this is not worth a request.
const MIN_PIECE_BYTES: usize = 8 << 10;
/// The ledger names them all.
const MAX_PIECES: usize = 2000;

impl Files {
    /// Prepares to free most of the memory: bytes go to the store as pieces, or the files end early
    /// if that would not help.
    pub(in crate::sink) fn shrink(&mut self) -> Result<(), ConnectError> {
        let files = || self.open.values().flat_map(|folder| &folder.0).flatten();
        let spillable: usize =
            files().map(OpenFile::spillable).filter(|bytes| *bytes >= MIN_PIECE_BYTES).sum();
        let pieces: usize = files().map(|file| file.content.file.pieces.len()).sum();
        if spillable < self.memory / 2 || pieces >= MAX_PIECES {
            return self.close();
        }
        let files = self.open.values_mut().flat_map(|folder| &mut folder.0).flatten();
        files.filter(|file| file.spillable() >= MIN_PIECE_BYTES).try_for_each(OpenFile::spill)
    }

    /// Returns the contents to stage, and whether each file is closed.
    pub(in crate::sink) fn unstaged(&mut self) -> impl Iterator<Item = (&mut Content, bool)> {
        let spilling = self
            .open
            .values_mut()
            .flat_map(|folder| &mut folder.0)
            .flatten()
            .filter(|file| file.is_spilling);
        spilling
            .map(|file| (&mut file.content, false))
            .chain(self.closed.iter_mut().map(|content| (content, true)))
    }

    /// All of [`Files::unstaged`] is staged. Returns the closed files.
    pub(in crate::sink) fn staged(&mut self) -> Option<Claim> {
        self.open
            .values_mut()
            .flat_map(|folder| &mut folder.0)
            .flatten()
            .for_each(|file| file.is_spilling = false);
        self.memory = self.open.values().map(|folder| folder.memory()).sum();
        let offsets = self.closed_offsets.take()?;
        let files = std::mem::take(&mut self.closed).into_iter().map(|content| content.file);
        Some(Claim { first: offsets.start, next: offsets.end, files: files.collect() })
    }
}
