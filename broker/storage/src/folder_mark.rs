//! Whether the data folder is the one that this broker has written to all along, or a copy of it.
//!
//! A copy is a copy of some moment: records that were acknowledged later are missing in it. What is written in the files goes
//! along with them, so the folder holds a file that says which file it is itself. A snapshot of the whole volume cannot be told
//! from the volume.

use std::io::IoSlice;
use std::path::Path;

use crate::{Disk, DiskError, OpenMode};

const FILE_NAME: &str = "folder-mark";

/// What the mark says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FolderMark {
    /// There is none: the folder is new, or comes from a version that made none.
    Missing,
    /// This is the folder that was marked, or the disk cannot tell files apart.
    Original,
    /// The folder was copied after it was marked.
    Copy,
}

impl FolderMark {
    /// Reads the mark of a folder.
    ///
    /// # Errors
    /// The disk refuses.
    pub fn read(disk: &dyn Disk, dir: &Path) -> Result<Self, DiskError> {
        let path = dir.join(FILE_NAME);
        let Some(content) = disk.read_file(&path)? else { return Ok(Self::Missing) };
        let Some(present) = disk.identity(&path)? else { return Ok(Self::Original) };
        let marked = std::str::from_utf8(&content).ok().and_then(|text| text.parse().ok());
        // One that cannot be read counts as that of a copy: that is the safe side.
        let is_same = marked.is_some_and(|marked| present.is_same(&marked));
        Ok(if is_same { Self::Original } else { Self::Copy })
    }

    /// Marks the folder as the one that is written to from now on.
    ///
    /// # Errors
    /// The disk refuses.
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
