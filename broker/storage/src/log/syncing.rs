//! Concurrent syncs of one file that never miss an error.
//!
//! Linux reports a writeback error once per open file, and not to files opened after it was seen.
//! Each concurrent sync therefore uses a separate handle. After opening one, it waits for the syncs
//! then running, which record any error before they finish.

use parking_lot::{Condvar, Mutex};

use super::segment::Segment;
use super::shared::LogShared;
use crate::{Disk, DiskError, DiskFailure, OpenMode};

/// The in-flight syncs of the active segment, at most one per flusher thread.
#[derive(Debug, Default)]
pub(super) struct Syncs {
    state: Mutex<State>,
    ended: Condvar,
}

#[derive(Debug, Default)]
struct State {
    next: u64,
    running: Vec<u64>,
    /// Whether a sync is using the segment's primary handle.
    own_in_use: bool,
}

/// A sync that is running, until it is dropped.
struct SyncGuard<'a> {
    syncs: &'a Syncs,
    number: u64,
    uses_own: bool,
    /// Those that were running when it began.
    before: Vec<u64>,
}

impl State {
    fn begin<'a>(&mut self, syncs: &'a Syncs, uses_own: bool) -> SyncGuard<'a> {
        let (number, before) = (self.next, self.running.clone());
        self.next += 1;
        self.running.push(number);
        self.own_in_use |= uses_own;
        SyncGuard { syncs, number, uses_own, before }
    }
}

impl Syncs {
    /// Claims the segment's primary handle if it is free.
    fn try_own(&self) -> Option<SyncGuard<'_>> {
        let state = &mut *self.state.lock();
        (!state.own_in_use).then(|| state.begin(self, true))
    }

    /// Waits for and claims the segment's primary handle.
    fn own(&self) -> SyncGuard<'_> {
        let mut state = self.state.lock();
        while state.own_in_use {
            self.ended.wait(&mut state);
        }
        state.begin(self, true)
    }

    fn other(&self) -> SyncGuard<'_> {
        self.state.lock().begin(self, false)
    }
}

impl SyncGuard<'_> {
    fn wait_for_earlier_syncs(&self) {
        let mut state = self.syncs.state.lock();
        while state.running.iter().any(|running| self.before.contains(running)) {
            self.syncs.ended.wait(&mut state);
        }
    }
}

impl Drop for SyncGuard<'_> {
    fn drop(&mut self) {
        let state = &mut *self.syncs.state.lock();
        state.running.retain(|running| *running != self.number);
        state.own_in_use &= !self.uses_own;
        self.syncs.ended.notify_all();
    }
}

impl LogShared {
    /// Syncs the active segment, while other threads may be doing the same. A failure is recorded.
    pub(super) fn sync_active(&self, disk: &dyn Disk, active: &Segment) -> Result<(), DiskError> {
        let syncs = self.syncs();
        if let Some(_guard) = syncs.try_own() {
            return self.recorded(active.sync());
        }
        let file = match disk.open(active.path(), OpenMode::Write) {
            Ok(file) => file,
            Err(error) if error.is_transient() => {
                let _guard = syncs.own();
                return self.recorded(active.sync());
            }
            // The segment was rolled and deleted by retention.
            Err(error) if error.failure == DiskFailure::NotFound && active.is_removed() => {
                return Ok(());
            }
            Err(error) => return self.recorded(Err(error)),
        };
        // Register after opening, so any sync that saw an earlier error has recorded it or is
        // waited for.
        let turn = syncs.other();
        self.recorded(active.file().sync_through(&*file))?;
        turn.wait_for_earlier_syncs();
        Ok(())
    }

    /// Records a failure before the turn ends, so that waiters see it.
    fn recorded(&self, result: Result<(), DiskError>) -> Result<(), DiskError> {
        if let Err(error) = &result
            && !error.is_transient()
        {
            self.failure().record(error);
        }
        result
    }
}
