//! An open file and its last observed metadata.

use std::fs::{File, Metadata};
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

use encoding_rs::UTF_8;

use super::super::identity::Identity;
use super::super::look::{look, read_at};
use super::super::text::{DECISIVE_BYTES, TextFormat};
use super::CHUNK_BYTES;

/// Identifies a file across renames.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FileId {
    device: u64,
    pub(super) inode: u64,
}

impl FileId {
    pub(super) fn of(metadata: &Metadata) -> FileId {
        FileId { device: metadata.dev(), inode: metadata.ino() }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Handle {
    pub(super) file: Arc<File>,
    pub(super) id: FileId,
    pub(super) length: u64,
    pub(super) modified: SystemTime,
    pub(super) is_deleted: bool,
}

impl Handle {
    pub(super) fn open(path: &Path) -> io::Result<Handle> {
        Handle::observe(Arc::new(File::open(path)?))
    }

    /// Opens a file if it has the content that was read up to `position`.
    pub(super) fn open_if_matches(
        path: &Path,
        identity: &Identity,
        position: u64,
    ) -> Option<Handle> {
        // Opening a pipe would block.
        if !path.is_file() {
            return None;
        }
        let handle = Handle::open(path).ok()?;
        let sample = look(&handle.file, position, identity.compared(position)).ok()?;
        identity.recognizes(position, &sample).then_some(handle)
    }

    /// Decodes at most [`CHUNK_BYTES`] of `range` for a comparison. Every line ends in `\n`.
    pub(super) fn text(&self, range: Range<u64>) -> io::Result<String> {
        let mut first = [0; DECISIVE_BYTES];
        let length = read_at(&self.file, &mut first, 0)?;
        let format = TextFormat::of(&first[..length], UTF_8);
        let from = range.start.max(format.mark() as u64).next_multiple_of(format.unit() as u64);
        let mut bytes = vec![0; range.end.saturating_sub(from).min(CHUNK_BYTES as u64) as usize];
        let length = read_at(&self.file, &mut bytes, from)?;
        Ok(format.decode_with_replacement(&bytes[..length]).as_str().replace('\r', "\n"))
    }

    /// Returns whether only one line precedes `position`.
    pub(super) fn is_first_line(&self, position: u64) -> bool {
        position <= CHUNK_BYTES as u64
            && self.text(0..position).is_ok_and(|text| !text.trim().contains('\n'))
    }

    pub(super) fn refresh(&mut self) -> io::Result<()> {
        *self = Handle::observe(Arc::clone(&self.file))?;
        Ok(())
    }

    fn observe(file: Arc<File>) -> io::Result<Handle> {
        let metadata = file.metadata()?;
        Ok(Handle {
            file,
            id: FileId::of(&metadata),
            length: metadata.len(),
            modified: metadata.modified()?,
            is_deleted: metadata.nlink() == 0,
        })
    }
}
