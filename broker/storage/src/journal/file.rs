//! Writes one of the journal's two files.

use std::hash::{BuildHasher, RandomState};
use std::io::IoSlice;
use std::sync::Arc;

use planted_bugs::planted;

use super::format::{BLOCK_BYTES, CommitBuffer};
use crate::{DiskError, DiskFile};

/// A file that each generation overwrites from the start.
#[derive(Debug)]
pub(super) struct JournalFile {
    file: Arc<dyn DiskFile>,
    /// The salt of the current generation, or `None` while the file is empty.
    salt: Option<u64>,
    /// The position of the next commit.
    position: u64,
    /// Bytes that have been written before. Overwriting them changes no file system metadata.
    allocated: u64,
    growth_bytes: u64,
}

impl JournalFile {
    /// Wraps an empty file.
    pub(super) fn new(file: Arc<dyn DiskFile>, growth_bytes: u64) -> Self {
        Self { file, salt: None, position: 0, allocated: 0, growth_bytes }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.salt.is_none()
    }

    /// Durably appends a commit. If that fails, the next commit takes its place.
    pub(super) fn append(
        &mut self,
        commit: &mut CommitBuffer,
        sequence: u64,
    ) -> Result<(), DiskError> {
        let salt = match self.salt {
            Some(salt) => salt,
            None => self.write_new_salt()?,
        };
        let end = self.position + commit.padded_size() as u64;
        let written_end =
            if end > self.allocated { end.next_multiple_of(self.growth_bytes) } else { end };
        let bytes = commit.finish(salt, sequence, (written_end - self.position) as usize);
        self.file.write_at(&mut [IoSlice::new(bytes)], self.position)?;
        self.position = end;
        self.allocated = self.allocated.max(written_end);
        planted!(CommitUnsynced, return Ok(()));
        self.file.sync()
    }

    /// Durably discards all commits.
    pub(super) fn discard(&mut self) -> Result<(), DiskError> {
        match self.write_new_salt() {
            // Overwriting needs free space on a copy-on-write file system.
            Err(error) if error.is_transient() => self.truncate(),
            written => written.map(drop),
        }
    }

    /// Durably discards all commits and frees their space.
    pub(super) fn truncate(&mut self) -> Result<(), DiskError> {
        *self = Self::new(Arc::clone(&self.file), self.growth_bytes);
        self.file.truncate(0)?;
        self.file.sync()
    }

    fn write_new_salt(&mut self) -> Result<u64, DiskError> {
        // The keys of a `RandomState` come from the operating system.
        let salt = RandomState::new().hash_one(self.salt);
        planted!(SaltReused, salt => self.salt.unwrap_or(salt));
        let mut first = CommitBuffer::default();
        self.file.write_at(&mut [IoSlice::new(first.finish(salt, 0, BLOCK_BYTES))], 0)?;
        self.salt = Some(salt);
        self.position = BLOCK_BYTES as u64;
        planted!(DiscardUnsynced if self.allocated > 0 => return Ok(salt));
        self.file.sync().map(|()| salt)
    }
}
