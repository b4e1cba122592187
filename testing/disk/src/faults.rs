//! How a disk is made to fail.

use std::path::PathBuf;

use super::SimDisk;
use super::state::{Meanwhile, Stop};

impl SimDisk {
    /// From now on writes fail with ENOSPC when all files together would be longer.
    pub fn set_capacity_bytes(&self, bytes: usize) {
        self.state.lock().capacity_bytes = bytes;
    }

    /// The next syncs fail with EIO.
    pub fn fail_syncs(&self, count: u32) {
        self.state.lock().failing_syncs = count;
    }

    /// After this many syncs of folders the next one finds no descriptor left (EMFILE).
    pub fn fail_dir_sync_after(&self, count: u32) {
        self.state.lock().dir_sync_fails_after = Some(count);
    }

    /// Takes back [`SimDisk::fail_dir_sync_after`]: folders can be synced again.
    pub fn cancel_dir_sync_failure(&self) {
        self.state.lock().dir_sync_fails_after = None;
    }

    /// From now on what is in this folder cannot be read (EIO), whatever process tries, or all can
    /// be again.
    pub fn fail_reads_in(&self, folder: Option<PathBuf>) {
        self.state.lock().unreadable = folder;
    }

    /// Whether there is a folder that cannot be read.
    pub fn rejects_reads(&self) -> bool {
        self.state.lock().unreadable.is_some()
    }

    /// From now on writes fail with EIO, or no longer do.
    pub fn fail_writes(&self, fail: bool) {
        self.state.lock().writes_fail = fail;
    }

    /// The machine stops in the middle of whatever it does: every call after this many fails.
    pub fn stop_after_calls(&self, calls: u64) {
        self.state.lock().stop = Some((calls, Stop::Machine));
    }

    /// The process is killed in the middle of whatever it does, and the machine goes on.
    pub fn kill_after_calls(&self, calls: u64) {
        self.state.lock().stop = Some((calls, Stop::Process));
    }

    /// Takes back [`SimDisk::stop_after_calls`] and [`SimDisk::kill_after_calls`]: calls work
    /// again.
    pub fn cancel_stop(&self) {
        self.state.lock().stop = None;
    }

    /// Whether the machine or the process stops after some call.
    pub fn stops(&self) -> bool {
        self.state.lock().stop.is_some()
    }

    /// Whether that moment has come: all calls fail.
    pub fn has_stopped(&self) -> bool {
        let state = self.state.lock();
        state.stop.is_some_and(|(calls, _)| state.calls > calls)
    }

    /// Whether it is the machine that stops.
    pub fn loses_power(&self) -> bool {
        self.state.lock().stop.is_some_and(|(_, stop)| stop == Stop::Machine)
    }

    /// Another thread does this between two calls of the one that works now: before it next gives a
    /// file another name.
    pub fn before_rename(&self, work: impl FnOnce() + Send + 'static) {
        self.state.lock().meanwhile = Some(Meanwhile(Box::new(work)));
    }

    /// Nothing is done meanwhile any more; whether there was something that had not been done.
    pub fn forget_meanwhile(&self) -> bool {
        self.state.lock().meanwhile.take().is_some()
    }

    /// Of 100 reads that must not wait for the disk, so many would have to.
    pub fn set_cold_percent(&self, percent: u8) {
        self.state.lock().cold_percent = percent;
    }

    /// Whether it is full soon, or refuses reads, syncs or writes, or has refused a read or a sync
    /// since the start or the last crash.
    pub fn is_faulty(&self) -> bool {
        let state = self.state.lock();
        state.has_failed
            || state.capacity_bytes != usize::MAX
            || state.failing_syncs > 0
            || state.dir_sync_fails_after.is_some()
            || state.unreadable.is_some()
            || state.writes_fail
    }

    /// A disk that lies: syncs answer without having done anything.
    pub fn break_sync(&self) {
        self.state.lock().sync_works = false;
    }

    /// Syncs do what they should again.
    pub fn repair_sync(&self) {
        self.state.lock().sync_works = true;
    }
}
