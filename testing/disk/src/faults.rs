//! Fault injection.

use super::SimDisk;
use super::state::{Meanwhile, Stop};

impl SimDisk {
    /// Makes writes fail with ENOSPC if the total file size would exceed `bytes`.
    pub fn set_capacity_bytes(&self, bytes: usize) {
        self.state.lock().capacity_bytes = bytes;
    }

    /// The next syncs fail with EIO.
    pub fn fail_syncs(&self, count: u32) {
        self.state.lock().failing_syncs = count;
    }

    /// Fails a directory sync with EMFILE after `count` successful ones.
    pub fn fail_dir_sync_after(&self, count: u32) {
        self.state.lock().dir_sync_fails_after = Some(count);
    }

    /// Takes back [`SimDisk::fail_dir_sync_after`]: directories can be synced again.
    pub fn cancel_dir_sync_failure(&self) {
        self.state.lock().dir_sync_fails_after = None;
    }

    /// Sets whether writes fail with EIO.
    pub fn fail_writes(&self, fail: bool) {
        self.state.lock().writes_fail = fail;
    }

    /// Simulates a power failure: all calls after the next `calls` fail.
    pub fn stop_after_calls(&self, calls: u64) {
        self.state.lock().stop = Some((calls, Stop::Machine));
    }

    /// Simulates a power failure just before the next sync of a file, unless a stop is scheduled.
    pub fn stop_at_next_sync(&self) {
        self.state.lock().stops_at_sync = true;
    }

    /// Kills the process, but not the machine, after `calls` more calls.
    pub fn kill_after_calls(&self, calls: u64) {
        self.state.lock().stop = Some((calls, Stop::Process));
    }

    /// Cancels [`SimDisk::stop_after_calls`] and [`SimDisk::kill_after_calls`].
    pub fn cancel_stop(&self) {
        self.state.lock().stop = None;
    }

    /// Returns whether a stop or kill is scheduled.
    pub fn stops(&self) -> bool {
        self.state.lock().stop.is_some()
    }

    /// Returns whether the scheduled stop has occurred, so that all calls fail.
    pub fn has_stopped(&self) -> bool {
        let state = self.state.lock();
        state.stop.is_some_and(|(calls, _)| state.calls > calls)
    }

    /// Returns whether the scheduled stop is a power failure.
    pub fn loses_power(&self) -> bool {
        self.state.lock().stop.is_some_and(|(_, stop)| stop == Stop::Machine)
    }

    /// Runs `work` just before the next rename, simulating a concurrent thread.
    pub fn before_rename(&self, work: impl FnOnce() + Send + 'static) {
        self.state.lock().meanwhile = Some(Meanwhile(Box::new(work)));
    }

    /// Cancels the concurrent work and returns whether any was pending.
    pub fn forget_meanwhile(&self) -> bool {
        self.state.lock().meanwhile.take().is_some()
    }

    /// Sets the percentage of non-blocking reads that miss the cache.
    pub fn set_cold_percent(&self, percent: u8) {
        self.state.lock().cold_percent = percent;
    }

    /// Returns whether a capacity, sync or write fault is set, or a sync has failed since the last
    /// start or crash.
    pub fn is_faulty(&self) -> bool {
        let state = self.state.lock();
        state.has_failed
            || state.capacity_bytes != usize::MAX
            || state.failing_syncs > 0
            || state.dir_sync_fails_after.is_some()
            || state.writes_fail
    }

    /// Makes syncs succeed without persisting anything.
    pub fn break_sync(&self) {
        self.state.lock().sync_works = false;
    }
}
