//! Detects whether the data directory is the original or a copy.
//!
//! A copy lacks records acknowledged after it was made. File contents are copied too, so the mark
//! file stores its file identity. A snapshot of the whole volume cannot be detected.

use std::io::IoSlice;
use std::path::Path;

use crate::{Disk, DiskError, OpenMode};

const FILE_NAME: &str = "folder-mark";

/// The result of checking the mark.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FolderMark {
    /// No mark: the directory is new or from an older version.
    Missing,
    /// This is the marked directory, or the disk has no file identities.
    Original,
    /// The directory was copied after it was marked.
    Copy,
}

impl FolderMark {
    /// Reads a directory's mark.
    ///
    /// # Errors
    /// If a disk operation fails.
    pub fn read(disk: &dyn Disk, dir: &Path) -> Result<Self, DiskError> {
        let path = dir.join(FILE_NAME);
        let Some(content) = disk.read_file(&path)? else { return Ok(Self::Missing) };
        let Some(present) = disk.identity(&path)? else { return Ok(Self::Original) };
        let marked = std::str::from_utf8(&content).ok().and_then(|text| text.parse().ok());
        // Treat an unreadable mark as a copy, to be safe.
        let is_same = marked.is_some_and(|marked| present.is_same(&marked));
        Ok(if is_same { Self::Original } else { Self::Copy })
    }

    /// Marks the directory as the original.
    ///
    /// # Errors
    /// If a disk operation fails.
    pub fn write(disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
        let path = dir.join(FILE_NAME);
        let temporary = dir.join(format!("{FILE_NAME}.tmp"));
        disk.remove(&temporary)?;
        let file = disk.open(&temporary, OpenMode::Create)?;
        let Some(identity) = disk.identity(&temporary)? else { return disk.remove(&temporary) };
        file.write_at(&mut [IoSlice::new(identity.to_string().as_bytes())], 0)?;
        file.sync()?;
        disk.rename(&temporary, &path)?;
        disk.sync_dir(dir)
    }
}
