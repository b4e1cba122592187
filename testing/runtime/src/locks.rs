//! Locks that block only the simulated thread. Acquiring one is also where threads are preempted.

use std::marker::PhantomData;
use std::sync::atomic::Ordering::{AcqRel, Acquire, Release};
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::time::Duration;

use parking_lot::lock_api;

use crate::coroutine;
use crate::scheduler::{self, ThreadId, try_world, world};
use crate::time::Instant;

/// One in this many acquisitions lets other threads run first.
const PREEMPTION_ODDS: u32 = 24;
/// One in this many preemptions lasts long enough for messages to arrive and syncs to end.
const STALL_ODDS: u32 = 40;
const MAX_STALL_US: u64 = 8_000;
const POLL_INTERVAL: Duration = Duration::from_micros(500);
const EXCLUSIVE: usize = usize::MAX;

pub type Mutex<T> = lock_api::Mutex<RawLock, T>;
pub type MutexGuard<'a, T> = lock_api::MutexGuard<'a, RawLock, T>;
pub type RwLock<T> = lock_api::RwLock<RawLock, T>;
pub type RwLockReadGuard<'a, T> = lock_api::RwLockReadGuard<'a, RawLock, T>;
pub type RwLockWriteGuard<'a, T> = lock_api::RwLockWriteGuard<'a, RawLock, T>;

#[derive(Debug, Default)]
struct WaitQueue {
    threads: parking_lot::Mutex<Vec<ThreadId>>,
    /// Lets an uncontended release skip the lock of `threads`.
    has_threads: AtomicBool,
}

impl WaitQueue {
    const fn new() -> Self {
        Self { threads: parking_lot::Mutex::new(Vec::new()), has_threads: AtomicBool::new(false) }
    }

    fn join(&self) -> ThreadId {
        let thread = world(|world| world.running);
        self.threads.lock().push(thread);
        self.has_threads.store(true, Release);
        thread
    }

    /// Wakes the `count` threads that joined last.
    fn wake(&self, count: usize) {
        if !self.has_threads.load(Acquire) {
            return;
        }
        let mut threads = self.threads.lock();
        let kept = threads.len().saturating_sub(count);
        self.has_threads.store(kept > 0, Release);
        for thread in threads.drain(kept..) {
            try_world(|world| world.wake(thread));
        }
    }
}

/// Occasionally lets other threads run first.
fn preempt() {
    if fastrand::u32(..PREEMPTION_ODDS) == 0 {
        match fastrand::u32(..STALL_ODDS) {
            0 => crate::thread::sleep(Duration::from_micros(fastrand::u64(..MAX_STALL_US))),
            _ => scheduler::yield_now(),
        }
    }
}

#[derive(Debug)]
pub struct RawLock {
    /// The number of readers, or [`EXCLUSIVE`].
    holders: AtomicUsize,
    waiters: WaitQueue,
}

impl RawLock {
    const fn new() -> Self {
        Self { holders: AtomicUsize::new(0), waiters: WaitQueue::new() }
    }

    fn acquire(&self, try_acquire: impl Fn(&Self) -> bool) {
        if !coroutine::is_running() {
            while !try_acquire(self) {
                std::thread::yield_now();
            }
            return;
        }
        preempt();
        while !try_acquire(self) {
            self.waiters.join();
            scheduler::park();
        }
    }

    fn try_exclusive(&self) -> bool {
        self.holders.compare_exchange(0, EXCLUSIVE, AcqRel, Acquire).is_ok()
    }

    fn try_shared(&self) -> bool {
        self.holders.try_update(AcqRel, Acquire, |readers| readers.checked_add(1)).is_ok()
    }

    fn release_exclusive(&self) {
        self.holders.store(0, Release);
        self.waiters.wake(usize::MAX);
    }
}

/// An acquisition of a lock. As with `parking_lot`, it cannot be sent to another thread.
#[derive(Debug, Default)]
pub struct Held(PhantomData<std::sync::MutexGuard<'static, ()>>);

// SAFETY: `holders` admits one exclusive holder, with acquire and release ordering.
#[allow(unsafe_code)]
unsafe impl lock_api::RawMutex for RawLock {
    const INIT: Self = Self::new();
    type Guard = Held;

    fn lock(&self) -> Held {
        self.acquire(Self::try_exclusive);
        Held::default()
    }

    fn try_lock(&self) -> Option<Held> {
        self.try_exclusive().then(Held::default)
    }

    unsafe fn unlock(&self, _: Held) {
        self.release_exclusive();
    }

    fn is_locked(&self) -> bool {
        self.holders.load(Acquire) != 0
    }
}

// SAFETY: as for `RawMutex`.
#[allow(unsafe_code)]
unsafe impl lock_api::RawMutexTimed for RawLock {
    type Duration = Duration;
    type Instant = Instant;

    fn try_lock_for(&self, timeout: Duration) -> Option<Held> {
        if !coroutine::is_running() {
            return self.try_exclusive().then(Held::default);
        }
        self.try_lock_until(Instant::now() + timeout)
    }

    fn try_lock_until(&self, deadline: Instant) -> Option<Held> {
        preempt();
        while !self.try_exclusive() {
            if Instant::now() >= deadline {
                return None;
            }
            crate::thread::sleep(POLL_INTERVAL);
        }
        Some(Held::default())
    }
}

// SAFETY: `holders` admits either readers or one writer, with acquire and release ordering.
#[allow(unsafe_code)]
unsafe impl lock_api::RawRwLock for RawLock {
    const INIT: Self = Self::new();
    type SharedGuard = Held;
    type ExclusiveGuard = Held;

    fn lock_shared(&self) -> Held {
        self.acquire(Self::try_shared);
        Held::default()
    }

    fn try_lock_shared(&self) -> Option<Held> {
        self.try_shared().then(Held::default)
    }

    unsafe fn unlock_shared(&self, _: Held) {
        self.holders.fetch_sub(1, Release);
        self.waiters.wake(usize::MAX);
    }

    fn lock_exclusive(&self) -> Held {
        self.acquire(Self::try_exclusive);
        Held::default()
    }

    fn try_lock_exclusive(&self) -> Option<Held> {
        self.try_exclusive().then(Held::default)
    }

    unsafe fn unlock_exclusive(&self, _: Held) {
        self.release_exclusive();
    }

    fn is_locked(&self) -> bool {
        self.holders.load(Acquire) != 0
    }

    fn is_locked_exclusive(&self) -> bool {
        self.holders.load(Acquire) == EXCLUSIVE
    }
}

#[derive(Debug, Default)]
pub struct Condvar(WaitQueue);

impl Condvar {
    pub fn new() -> Self {
        Self::default()
    }

    pub fn wait<T>(&self, guard: &mut MutexGuard<'_, T>) {
        let thread = self.0.join();
        // The guard must hold the lock again before the thread unwinds, so a kill is deferred.
        scheduler::defer_kill(|| {
            MutexGuard::unlocked(guard, || {
                while self.0.threads.lock().contains(&thread)
                    && !crate::Process::current().is_killed()
                {
                    scheduler::park();
                }
            });
        });
    }

    pub fn notify_one(&self) {
        self.0.wake(1);
    }

    pub fn notify_all(&self) {
        self.0.wake(usize::MAX);
    }
}
