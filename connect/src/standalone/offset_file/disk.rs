//! Resolves, locks and replaces the offset file.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::{Path, PathBuf};

use rustix::fs::{Mode, OFlags};
use rustix::io::Errno;

use super::{OffsetFileError, io_error};

/// Linux's symlink limit.
const MAX_LINKS: usize = 40;

/// Follows symlinks to the final target, which need not exist.
pub(super) fn resolve(path: &Path) -> io::Result<PathBuf> {
    let mut path = std::path::absolute(path)?;
    for _ in 0..MAX_LINKS {
        let Ok(target) = fs::read_link(&path) else {
            return Ok(path.canonicalize().unwrap_or(path));
        };
        path.pop();
        path.push(target);
    }
    Err(Errno::LOOP.into())
}

pub(super) fn lock(path: &Path) -> Result<File, OffsetFileError> {
    let name = path.with_added_extension("lock");
    // Kafka's example uses /tmp, where any user could plant a symlink or pipe.
    let common_flags = OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let open = |flags| rustix::fs::open(&name, common_flags | flags, Mode::from_raw_mode(0o666));
    // NFS locks require write access. Elsewhere, another user's read-only file suffices.
    let opened = open(OFlags::CREATE | OFlags::RDWR)
        .or_else(|error| open(OFlags::RDONLY).map_err(|_| io::Error::from(error)));
    let file = File::from(opened.map_err(io_error("open", &name))?);
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(OffsetFileError::Locked(path.to_owned())),
        Err(TryLockError::Error(error)) => Err(io_error("lock", &name)(error)),
    }
}

pub(super) fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    let new = path.with_added_extension("new");
    // Remove a leftover file instead of opening it, since it could be a symlink.
    match fs::remove_file(&new) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut file = File::create_new(&new)?;
    if let Ok(old) = fs::metadata(path) {
        file.set_permissions(old.permissions())?;
        // Best effort: changing the owner requires root, and changing the group requires
        // membership.
        let _ = fchown(&file, Some(old.uid()), Some(old.gid()))
            .or_else(|_| fchown(&file, None, Some(old.gid())));
    }
    file.write_all(content)?;
    file.sync_all()?;
    fs::rename(&new, path)?;
    File::open(path.parent().unwrap_or(path))?.sync_all()
}
