//! A second copy of a directory's identity, from which `vltava repair` restores the first.
//!
//! No other file has the cluster id, so a single node would otherwise lose all its topics with
//! `meta.properties`. A start never restores it: a missing identity can also mean a wrong mount.

use std::path::Path;

use storage::disk::{Disk, DiskError};
use storage::journal::VERSION_PREFIX;

use super::{FILE_NAME, Identity, IdentityError, parse, version};

/// Releases accept this prefix in a directory that they consider empty.
const COPY_NAME: &str = "meta.properties.copy";
/// Marks an identity file whose copy has been written. Earlier releases ignore the copy, so it is
/// outdated if they have given the directory a new id. Their new file lacks this line.
const COPIED_MARK: &str = "# meta.properties.copy has these ids too.\n";

impl Identity {
    /// Writes the copy, unless it is current.
    ///
    /// # Errors
    /// If it cannot be written.
    #[doc(hidden)]
    pub fn keep_copy(&self, disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
        if read_copy(disk, dir).as_ref() != Some(self) {
            disk.write_file_atomically(&dir.join(COPY_NAME), self.to_copy().as_bytes())?;
        }
        let mark = |text: &str| {
            (!text.contains(COPIED_MARK)).then(|| format!("{}\n{COPIED_MARK}", text.trim_end()))
        };
        disk.update_file(&dir.join(FILE_NAME), &mark)
    }

    /// Returns the identity in the copy, if the directory's own is missing or damaged.
    ///
    /// # Errors
    /// If a disk operation fails for another reason than a bad sector.
    #[doc(hidden)]
    pub fn find_lost(disk: &dyn Disk, dir: &Path) -> Result<Option<Identity>, DiskError> {
        match disk.read_file(&dir.join(FILE_NAME)) {
            Ok(Some(bytes)) => Ok(read_copy(disk, dir).filter(|copy| is_damaged(&bytes, copy))),
            Ok(None) => Ok(read_copy(disk, dir)),
            Err(error) if error.is_unreadable() => Ok(read_copy(disk, dir)),
            Err(error) => Err(error),
        }
    }

    /// Writes this identity in place of a lost one. Its version makes the next start replay the
    /// journal, which may have entries.
    ///
    /// # Errors
    /// If it cannot be written.
    #[doc(hidden)]
    pub fn restore(&self, disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
        let text = [VERSION_PREFIX, &self.to_text()].concat();
        disk.write_file_atomically(&dir.join(FILE_NAME), text.as_bytes())
    }

    /// Returns the content of the copy. Its checksum shows which of two different files is damaged.
    fn to_copy(&self) -> String {
        let text = self.to_text();
        let crc = crc_fast::checksum(crc_fast::CrcAlgorithm::Crc32Iscsi, text.as_bytes());
        format!("{text}crc={crc}\n")
    }
}

/// Reads the directory's identity file, if it has one, and compares it with the copy.
pub(super) fn read_verified(
    disk: &dyn Disk,
    dir: &Path,
) -> Result<Option<Identity>, IdentityError> {
    let path = dir.join(FILE_NAME);
    let Some(bytes) = disk.read_file(&path)? else { return Ok(None) };
    if let Some(copy) = read_copy(disk, dir)
        && is_damaged(&bytes, &copy)
    {
        return Err(needs_repair(dir, "differs from its copy", &copy));
    }
    parse(&path, &String::from_utf8_lossy(&bytes)).map(Some)
}

/// Fails if only the copy remains.
pub(super) fn check_not_lost(disk: &dyn Disk, dir: &Path) -> Result<(), IdentityError> {
    read_copy(disk, dir).map_or(Ok(()), |copy| Err(needs_repair(dir, "is missing", &copy)))
}

fn needs_repair(dir: &Path, problem: &str, copy: &Identity) -> IdentityError {
    let Identity { cluster_id, node_id, directory_id } = copy;
    let why = format!(
        "the file {problem}; to restore it with cluster.id={cluster_id}, node.id={node_id} and \
         directory.id={directory_id}, run `vltava repair` with all of the node's log directories. \
         If the directory should have another identity, delete {COPY_NAME}"
    );
    IdentityError::Malformed { path: dir.join(FILE_NAME), why }
}

/// Removes the copy. This must precede a new identity, which would otherwise count as damage.
pub(super) fn remove(disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
    let path = dir.join(COPY_NAME);
    if disk.exists(&path)? {
        disk.remove(&path)?;
        disk.sync_dir(dir)?;
    }
    Ok(())
}

fn read_copy(disk: &dyn Disk, dir: &Path) -> Option<Identity> {
    let path = dir.join(COPY_NAME);
    let bytes = disk.read_file(&path).ok()??;
    let identity = parse(&path, &String::from_utf8_lossy(&bytes)).ok()?;
    (identity.to_copy().as_bytes() == bytes).then_some(identity)
}

fn is_damaged(bytes: &[u8], copy: &Identity) -> bool {
    let text = String::from_utf8_lossy(bytes);
    match parse(Path::new(FILE_NAME), &text) {
        Ok(found) if text.contains(COPIED_MARK) => found != *copy,
        Ok(found) => found.cluster_id != copy.cluster_id || found.node_id != copy.node_id,
        Err(_) => !is_from_newer_release(&text),
    }
}

fn is_from_newer_release(text: &str) -> bool {
    let mut versions = text.lines().filter_map(|line| line.strip_prefix("version=")?.parse().ok());
    versions.any(|found: u32| found > version::WITH_STANDBY.into())
}
