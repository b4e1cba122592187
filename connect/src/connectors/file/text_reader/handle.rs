//! An open file and its last observed metadata.

use std::fs::{File, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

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
