//! Writeback errors with Linux `errseq_t` semantics. Each open file sees an error once, at its next
//! sync. A newly opened file sees it only if it is still unreported.

use std::fs::File;
use std::io::{self, IoSlice};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use storage::testing::is_log;
use storage::{Disk, DiskError, DiskFile, LogConfig, LogDir, OpenMode, OsDisk};

use crate::support::fill;

/// Error state shared by all segments. These tests use only one.
#[derive(Debug, Default)]
struct LateErrors {
    count: u64,
    reported: bool,
}

#[derive(Debug, Clone, Default)]
struct LinuxDisk(Arc<Mutex<LateErrors>>);

#[derive(Debug)]
struct LinuxFile {
    file: Arc<dyn DiskFile>,
    disk: LinuxDisk,
    is_log: bool,
    /// Number of errors reported to this handle.
    reported_errors: Mutex<u64>,
}

impl LinuxDisk {
    /// Drops the latest writes and treats their pages as clean.
    fn lose(&self) {
        let errors = &mut *self.0.lock().unwrap();
        errors.count += 1;
        errors.reported = false;
    }
}

impl Disk for LinuxDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> Result<Arc<dyn DiskFile>, DiskError> {
        let file = OsDisk.open(path, mode)?;
        let errors = self.0.lock().unwrap();
        let reported_errors = Mutex::new(if errors.reported { errors.count } else { 0 });
        drop(errors);
        Ok(Arc::new(LinuxFile { file, disk: self.clone(), is_log: is_log(path), reported_errors }))
    }
    fn remove(&self, path: &Path) -> Result<(), DiskError> {
        OsDisk.remove(path)
    }
    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        OsDisk.rename(from, to)
    }
    fn list(&self, dir: &Path) -> Result<Vec<String>, DiskError> {
        OsDisk.list(dir)
    }
    fn exists(&self, path: &Path) -> Result<bool, DiskError> {
        OsDisk.exists(path)
    }
    fn create_dir(&self, dir: &Path) -> Result<(), DiskError> {
        OsDisk.create_dir(dir)
    }
    fn remove_dir(&self, dir: &Path) -> Result<(), DiskError> {
        OsDisk.remove_dir(dir)
    }
    fn sync_dir(&self, _dir: &Path) -> Result<(), DiskError> {
        Ok(())
    }
}

impl DiskFile for LinuxFile {
    fn read_at(&self, buf: &mut [u8], offset: u64) -> Result<usize, DiskError> {
        self.file.read_at(buf, offset)
    }
    fn write_at(&self, bufs: &mut [IoSlice<'_>], offset: u64) -> Result<(), DiskError> {
        self.file.write_at(bufs, offset)
    }
    fn sync(&self) -> Result<(), DiskError> {
        if !self.is_log {
            return Ok(());
        }
        // All syncs wait for the same writeback, then check for errors.
        std::thread::yield_now();
        let fails = {
            let errors = &mut *self.disk.0.lock().unwrap();
            let reported_errors =
                std::mem::replace(&mut *self.reported_errors.lock().unwrap(), errors.count);
            errors.reported |= reported_errors < errors.count;
            reported_errors < errors.count
        };
        // The thread that sees the error may be slow to report it.
        std::thread::yield_now();
        let error = || DiskError::new("sync", Path::new("log"), io::Error::from_raw_os_error(5));
        if fails { Err(error()) } else { Ok(()) }
    }
    fn truncate(&self, len: u64) -> Result<(), DiskError> {
        self.file.truncate(len)
    }
    fn len(&self) -> Result<u64, DiskError> {
        self.file.len()
    }
    fn raw(&self) -> Option<Arc<File>> {
        self.file.raw()
    }
}

#[test]
fn writeback_error_fails_all_later_flushes() {
    const THREADS: usize = 4;
    const ROUNDS: usize = 150;
    const FLUSHES: usize = 6;
    let mut flushed = 0;
    for round in 0..ROUNDS {
        let dir = tempfile::tempdir().unwrap();
        let disk = LinuxDisk::default();
        let logs = LogDir::open(Arc::new(disk.clone()), dir.path()).unwrap();
        let (mut log, _) = logs.open_log("t", 0, "id", LogConfig::default(), 0).unwrap();
        // Sync the directory entries first, so that all flushes have the same work.
        fill(&mut log, 0, 1);
        log.flush().unwrap();
        fill(&mut log, 1, 2);
        let plans: Vec<_> = (0..THREADS).map(|_| log.plan_flush()).collect();
        let lost = AtomicBool::new(false);
        let done: usize = std::thread::scope(|scope| {
            let flush = |plan: &storage::log::FlushPlan| {
                let mut succeeded = 0;
                for _ in 0..FLUSHES {
                    let is_lost = lost.load(Ordering::SeqCst);
                    let ok = plan.run().is_ok();
                    assert!(
                        !(is_lost && ok),
                        "round {round}: lost records are reported as durable"
                    );
                    succeeded += usize::from(ok);
                }
                succeeded
            };
            let threads: Vec<_> =
                plans.iter().map(|plan| scope.spawn(move || flush(plan))).collect();
            (0..round % FLUSHES).for_each(|_| std::thread::yield_now());
            disk.lose();
            lost.store(true, Ordering::SeqCst);
            threads.into_iter().map(|thread| thread.join().unwrap()).sum()
        });
        flushed += done;
        assert!(plans[0].run().is_err() && logs.failure().has_failed());
    }
    assert!(flushed > 0, "some came before it");
}
