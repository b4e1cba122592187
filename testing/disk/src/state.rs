//! [`State`]: a disk's contents and pending faults.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::path::Path;

use parking_lot::{Mutex, MutexGuard};
use storage::DiskError;

use super::content::Content;
use super::names::Names;

/// Bytes by inode.
pub(super) type Inodes = BTreeMap<u64, Content>;

/// Work of a simulated concurrent thread.
pub(super) struct Meanwhile(pub(super) Box<dyn FnOnce() + Send>);

impl fmt::Debug for Meanwhile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Meanwhile")
    }
}

/// The kind of a scheduled stop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stop {
    Machine,
    Process,
}

#[derive(Debug)]
pub(super) struct State {
    /// Distinguishes this disk's files from those of its copies.
    pub(super) volume: u64,
    pub(super) names: Names,
    pub(super) inodes: Inodes,
    pub(super) next_inode: u64,
    /// Incremented by a crash to invalidate open handles.
    pub(super) boot: u64,
    pub(super) random: fastrand::Rng,
    pub(super) capacity_bytes: usize,
    pub(super) sync_works: bool,
    pub(super) failing_syncs: u32,
    /// Directory syncs that succeed before one fails.
    pub(super) dir_sync_fails_after: Option<u32>,
    pub(super) has_failed: bool,
    pub(super) writes_fail: bool,
    pub(super) calls: u64,
    pub(super) stop: Option<(u64, Stop)>,
    pub(super) stops_at_sync: bool,
    pub(super) meanwhile: Option<Meanwhile>,
    pub(super) cold_percent: u8,
}

impl State {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            volume: seed,
            names: Names::default(),
            inodes: Inodes::new(),
            next_inode: 1,
            boot: 0,
            random: fastrand::Rng::with_seed(seed),
            capacity_bytes: usize::MAX,
            sync_works: true,
            failing_syncs: 0,
            dir_sync_fails_after: None,
            has_failed: false,
            writes_fail: false,
            calls: 0,
            stop: None,
            stops_at_sync: false,
            meanwhile: None,
            cold_percent: 0,
        }
    }

    /// Resets open files and faults, except for no-op syncs.
    pub(super) fn start_over(&mut self) {
        self.boot += 1;
        self.failing_syncs = 0;
        self.dir_sync_fails_after = None;
        self.has_failed = false;
        self.writes_fail = false;
        self.calls = 0;
        self.stop = None;
        self.stops_at_sync = false;
        self.meanwhile = None;
        self.cold_percent = 0;
    }

    pub(super) fn fails_dir_sync(&mut self) -> bool {
        let left = self.dir_sync_fails_after.take();
        self.dir_sync_fails_after = left.and_then(|left| left.checked_sub(1));
        let fails = left == Some(0);
        self.has_failed |= fails;
        fails
    }

    pub(super) fn used_bytes(&self) -> usize {
        self.inodes.values().map(Content::used_bytes).sum()
    }

    pub(super) fn free_bytes(&self) -> usize {
        match self.capacity_bytes {
            usize::MAX => usize::MAX,
            capacity => capacity.saturating_sub(self.used_bytes()),
        }
    }
}

/// Counts a call and fails it if the machine or process has stopped. Concurrent work may run first.
pub(super) fn call<'a>(
    state: &'a Mutex<State>,
    op: &'static str,
    path: &Path,
) -> Result<MutexGuard<'a, State>, DiskError> {
    let mut locked = state.lock();
    if let Some(Meanwhile(work)) = locked.meanwhile.take_if(|_| op == "rename") {
        drop(locked);
        work();
        locked = state.lock();
    }
    if locked.stops_at_sync && op == "sync" {
        let stop = (locked.calls, Stop::Machine);
        locked.stop.get_or_insert(stop);
    }
    locked.calls += 1;
    if locked.stop.is_some_and(|(calls, _)| locked.calls > calls) {
        return Err(DiskError::new(op, path, io::Error::other("the machine has stopped")));
    }
    Ok(locked)
}
