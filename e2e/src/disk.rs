//! A small file system for a server's data, which a test can fill. Mounting it needs root.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use tempfile::TempDir;

use crate::process;

const BALLAST: &str = "ballast";

/// An in-memory file system, unmounted on drop. Stop the server first.
#[derive(Debug)]
pub struct Disk(TempDir);

impl Disk {
    pub fn of_megabytes(size: u32) -> Result<Self> {
        let dir = TempDir::new()?;
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", &format!("size={size}m,mode=777"), "tmpfs"]);
        process::run(mount.arg(dir.path()), "").context("a disk that can be filled needs root")?;
        Ok(Self(dir))
    }

    pub fn path(&self) -> &Path {
        self.0.path()
    }

    /// Fills all free space.
    pub fn fill(&self) -> Result<()> {
        let mut ballast =
            File::options().create(true).append(true).open(self.path().join(BALLAST))?;
        match io::copy(&mut io::repeat(0), &mut ballast) {
            Err(error) if error.kind() != ErrorKind::StorageFull => Err(error.into()),
            _ => Ok(()),
        }
    }

    /// Undoes [`Disk::fill`].
    pub fn free_space(&self) -> Result<()> {
        Ok(fs::remove_file(self.path().join(BALLAST))?)
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        // Unmount lazily, since a server's child may still have a file open.
        process::run(Command::new("umount").arg("--lazy").arg(self.path()), "").ok();
    }
}
