//! [`SimDisk`]: an in-memory disk with fault injection.
//!
//! Writes are pending until the file is synced: a crash may keep, drop or tear each one. Directory
//! changes are pending until the directory is synced: a crash keeps a prefix of them, like a
//! journal. Syncing one directory guarantees nothing about entries created in another.

mod content;
mod faults;
mod file;
mod names;
mod state;
#[cfg(test)]
mod tests;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use storage::disk::OpenMode;
use storage::{Disk, DiskError, DiskFile, FileIdentity};

use content::Content;
use file::SimFile;
use state::{State, call};

/// A seeded, simulated disk. Clones share state.
#[derive(Debug, Clone)]
pub struct SimDisk {
    state: Arc<Mutex<State>>,
}

impl SimDisk {
    /// An empty disk without faults.
    pub fn new(seed: u64) -> Self {
        Self { state: Arc::new(Mutex::new(State::new(seed))) }
    }

    /// Durably creates a directory, as the broker does for its data (`Identity::establish`).
    ///
    /// # Errors
    /// If a disk operation fails.
    pub fn make_durable(&self, dir: &Path) -> Result<(), DiskError> {
        self.create_dir(dir)?;
        dir.ancestors().try_for_each(|ancestor| self.sync_dir(ancestor))
    }

    /// Bytes of all files.
    pub fn used_bytes(&self) -> usize {
        self.state.lock().used_bytes()
    }

    /// Calls since the start or the last crash.
    pub fn calls(&self) -> u64 {
        self.state.lock().calls
    }

    /// Runs `at` to inspect the disk without side effects, even after the machine has stopped.
    pub fn look<T>(&self, at: impl FnOnce() -> T) -> T {
        let before = {
            let state = &mut *self.state.lock();
            (state.stop.take(), state.calls)
        };
        let seen = at();
        let state = &mut *self.state.lock();
        (state.stop, state.calls) = before;
        seen
    }

    /// Returns an independent disk with the contents that would survive a power failure. Its files
    /// have a different [`Disk::identity`].
    pub fn copy(&self, seed: u64) -> SimDisk {
        let state = self.state.lock();
        let copy = SimDisk::new(seed);
        {
            let to = &mut *copy.state.lock();
            to.names = state.names.clone();
            to.names.crash(&mut to.random);
            for inode in to.names.inodes() {
                let mut content = state.inodes.get(&inode).cloned().unwrap_or_default();
                content.crash(&mut to.random);
                to.inodes.insert(inode, content);
            }
            to.next_inode = state.next_inode;
        }
        copy
    }

    /// Makes this copy report the file identities of `original`.
    pub fn pass_for(&self, original: &SimDisk) {
        let volume = original.state.lock().volume;
        self.state.lock().volume = volume;
    }

    /// Simulates a power cycle. Open files become invalid and unsynced data may be lost.
    pub fn crash(&self) {
        let state = &mut *self.state.lock();
        state.start_over();
        state.names.crash(&mut state.random);
        for content in state.inodes.values_mut() {
            content.crash(&mut state.random);
        }
        let named = state.names.inodes();
        state.inodes.retain(|inode, _| named.contains(inode));
    }

    /// Simulates a process kill. Open files become invalid and written data is kept.
    pub fn kill(&self) {
        let state = &mut *self.state.lock();
        state.start_over();
        state.inodes.values_mut().for_each(Content::kill);
    }
}

fn not_found(op: &'static str, path: &Path) -> DiskError {
    DiskError::new(op, path, io::ErrorKind::NotFound.into())
}

impl Disk for SimDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> Result<Arc<dyn DiskFile>, DiskError> {
        let mut state = call(&self.state, "open", path)?;
        let state = &mut *state;
        let inode = match state.names.inode(path) {
            Some(inode) => inode,
            None if mode == OpenMode::Create && state.names.has_parent(path) => {
                let inode = state.next_inode;
                state.next_inode += 1;
                state.inodes.insert(inode, Content::default());
                state.names.add(path, inode);
                inode
            }
            None => return Err(not_found("open", path)),
        };
        let handle = SimFile {
            state: Arc::clone(&self.state),
            inode,
            boot: state.boot,
            path: path.to_owned(),
            writable: mode != OpenMode::Read,
        };
        Ok(Arc::new(handle))
    }

    fn remove(&self, path: &Path) -> Result<(), DiskError> {
        call(&self.state, "remove", path)?.names.remove(path);
        Ok(())
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        if call(&self.state, "rename", from)?.names.rename(from, to) {
            Ok(())
        } else {
            Err(not_found("rename", from))
        }
    }

    fn list(&self, dir: &Path) -> Result<Vec<String>, DiskError> {
        call(&self.state, "list", dir)?.names.list(dir).ok_or_else(|| not_found("list", dir))
    }

    fn exists(&self, path: &Path) -> Result<bool, DiskError> {
        Ok(call(&self.state, "look up", path)?.names.exists(path))
    }

    fn create_dir(&self, dir: &Path) -> Result<(), DiskError> {
        call(&self.state, "create directory", dir)?.names.create_dir(dir);
        Ok(())
    }

    fn remove_dir(&self, dir: &Path) -> Result<(), DiskError> {
        call(&self.state, "remove directory", dir)?.names.remove_dir(dir);
        Ok(())
    }

    fn sync_dir(&self, dir: &Path) -> Result<(), DiskError> {
        let mut state = call(&self.state, "sync directory", dir)?;
        if state.fails_dir_sync() {
            // Syncing a directory requires opening it.
            return Err(DiskError::new("open", dir, io::Error::from_raw_os_error(24)));
        }
        if state.sync_works {
            state.names.sync(dir);
        }
        Ok(())
    }

    fn identity(&self, path: &Path) -> Result<Option<FileIdentity>, DiskError> {
        let state = call(&self.state, "look up", path)?;
        let inode = state.names.inode(path).ok_or_else(|| not_found("look up", path))?;
        let born_ns = (i128::from(state.volume) << 32) + i128::from(inode);
        Ok(Some(FileIdentity { inode, born_ns: Some(born_ns) }))
    }
}

/// Returns the directory in which scenarios keep their data.
pub fn data_dir() -> PathBuf {
    PathBuf::from("/data")
}
