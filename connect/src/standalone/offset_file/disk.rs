//! Finds, locks and replaces the file of offsets.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::{Path, PathBuf};

use rustix::fs::{Mode, OFlags};
use rustix::io::Errno;

use super::{OffsetFileError, failed};

/// As many as Linux follows.
const MAX_LINKS: usize = 40;

/// The file at the end of all links, which need not exist.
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
    // Kafka's example puts the file in /tmp, where anybody can make a link or a pipe of this name.
    let always = OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let open = |flags| rustix::fs::open(&name, always | flags, Mode::from_raw_mode(0o666));
    // NFS locks only what is open for writing. Elsewhere another user's file will do.
    let opened = open(OFlags::CREATE | OFlags::RDWR)
        .or_else(|error| open(OFlags::RDONLY).map_err(|_| io::Error::from(error)));
    let file = File::from(opened.map_err(failed("open", &name))?);
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(OffsetFileError::Locked(path.to_owned())),
        Err(TryLockError::Error(error)) => Err(failed("lock", &name)(error)),
    }
}

pub(super) fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    let new = path.with_added_extension("new");
    // What a crash has left is removed and not opened: it could be a link, too.
    match fs::remove_file(&new) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut file = File::create_new(&new)?;
    if let Ok(old) = fs::metadata(path) {
        file.set_permissions(old.permissions())?;
        // Only root may give a file away, and only a member may give it to a group. For others the offsets count more.
        let _ = fchown(&file, Some(old.uid()), Some(old.gid()))
            .or_else(|_| fchown(&file, None, Some(old.gid())));
    }
    file.write_all(content)?;
    file.sync_all()?;
    fs::rename(&new, path)?;
    File::open(path.parent().unwrap_or(path))?.sync_all()
}
