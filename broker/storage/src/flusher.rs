//! Group commit: threads of one log directory that make logs durable.
//!
//! A partition with new records calls [`Flusher::request`] once. One `fdatasync` covers everything
//! appended until a thread picks it up, and the file system merges the syncs of several partitions.
//! A request during a flush starts immediately on another thread, so batches do not wait for two
//! syncs.

use std::collections::VecDeque;
use std::fmt;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
#[cfg(not(feature = "simulation"))]
use std::thread;

use parking_lot::{Condvar, Mutex};
#[cfg(feature = "simulation")]
use sim_runtime::thread;

use crate::DiskError;

/// Threads per log directory. Concurrent syncs can share a journal commit.
const THREADS: usize = 4;

/// A log that can be flushed.
pub trait FlushTarget: Send + Sync {
    /// Flushes all current data and notifies waiters. Called from a flusher thread.
    ///
    /// # Errors
    /// If the sync fails, which is fatal for the directory.
    fn flush(&self) -> Result<(), DiskError>;
}

/// Called once with the directory's fatal error.
pub type OnFailure = Box<dyn Fn(&DiskError) + Send + Sync>;

struct Shared {
    queue: Mutex<Queue>,
    wake: Condvar,
    failed: AtomicBool,
    on_failure: OnFailure,
}

#[derive(Default)]
struct Queue {
    // Bounded by the partition count, since each target is queued at most once.
    targets: VecDeque<Arc<dyn FlushTarget>>,
    closed: bool,
}

/// The flusher of one log directory. Dropping it ends its threads after the requests that are
/// queued.
pub struct Flusher {
    shared: Arc<Shared>,
    threads: Vec<thread::JoinHandle<()>>,
}

impl Flusher {
    /// Starts the threads.
    ///
    /// # Errors
    /// If a thread cannot be spawned.
    pub fn start(on_failure: OnFailure) -> io::Result<Self> {
        let shared = Arc::new(Shared {
            queue: Mutex::default(),
            wake: Condvar::new(),
            failed: AtomicBool::new(false),
            on_failure,
        });
        let mut flusher = Self { shared, threads: Vec::with_capacity(THREADS) };
        for i in 0..THREADS {
            let shared = flusher.shared.clone();
            let thread = thread::Builder::new().name(format!("flush-{i}"));
            flusher.threads.push(thread.spawn(move || run(&shared))?);
        }
        Ok(flusher)
    }

    /// Queues a flush. The target must not ask again before its [`FlushTarget::flush`] has begun.
    pub fn request(&self, target: Arc<dyn FlushTarget>) {
        self.shared.queue.lock().targets.push_back(target);
        self.shared.wake.notify_one();
    }

    /// Whether a sync has failed: no write may be acknowledged any more.
    pub fn is_failed(&self) -> bool {
        self.shared.failed.load(Ordering::Acquire)
    }
}

fn run(shared: &Shared) {
    loop {
        let target = {
            let mut queue = shared.queue.lock();
            loop {
                if let Some(target) = queue.targets.pop_front() {
                    break target;
                }
                if queue.closed {
                    return;
                }
                shared.wake.wait(&mut queue);
            }
        };
        if let Err(error) = flush(&*target)
            && !shared.failed.swap(true, Ordering::AcqRel)
        {
            (shared.on_failure)(&error);
        }
    }
}

/// Treats a panic as a failure, so that a log is never left unflushed silently.
fn flush(target: &dyn FlushTarget) -> Result<(), DiskError> {
    let flushed = catch_unwind(AssertUnwindSafe(|| target.flush()));
    flushed.unwrap_or_else(|_| {
        let source = io::Error::other("the flush has panicked");
        Err(DiskError::new("flush", Path::new("a partition"), source))
    })
}

impl Drop for Flusher {
    fn drop(&mut self) {
        self.shared.queue.lock().closed = true;
        self.shared.wake.notify_all();
        let me = thread::current().id();
        for thread in self.threads.drain(..) {
            // The last owner may be a flusher thread, which cannot join itself. Panics have already
            // been reported.
            if thread.thread().id() != me {
                let _ = thread.join();
            }
        }
    }
}

impl fmt::Debug for Flusher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Flusher").field("failed", &self.is_failed()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Broken;

    impl FlushTarget for Broken {
        fn flush(&self) -> Result<(), DiskError> {
            panic!("a bug");
        }
    }

    #[test]
    fn treats_flush_panic_as_failure() {
        let errors = Arc::new(Mutex::new(Vec::new()));
        let seen = Arc::clone(&errors);
        let on_failure = move |error: &DiskError| seen.lock().push(error.to_string());
        let flusher = Flusher::start(Box::new(on_failure)).unwrap();
        for _ in 0..2 * THREADS {
            flusher.request(Arc::new(Broken));
        }
        drop(flusher);
        assert_eq!(errors.lock().len(), 1, "all threads continue, and one reports the error");
    }
}
