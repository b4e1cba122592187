//! The resources that the buffered files of one log directory share.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use crate::log::HotBudget;

/// A file is preallocated in steps that double up to this many chunks.
pub(crate) const MAX_PREALLOCATED_CHUNKS: u64 = 16;

#[derive(Debug)]
pub(crate) struct Buffering {
    /// The size and alignment of a write. A power of two.
    pub(super) chunk_bytes: u64,
    pub(super) memory: HotBudget,
    free_permits: AtomicUsize,
    is_released: AtomicBool,
}

/// Allows one file to have preallocated space.
#[derive(Debug)]
pub(super) struct Permit(Arc<Buffering>);

impl Buffering {
    pub(crate) fn new(chunk_bytes: u64, memory_bytes: usize, max_files: usize) -> Arc<Self> {
        Arc::new(Self {
            chunk_bytes,
            memory: HotBudget::new(memory_bytes),
            free_permits: AtomicUsize::new(max_files),
            is_released: AtomicBool::new(false),
        })
    }

    /// Returns whether no file has buffered bytes.
    pub(crate) fn is_idle(&self) -> bool {
        self.memory.used() == 0
    }

    /// Makes all writes of buffers fail, because another broker may take over the directory.
    pub(crate) fn release(&self) {
        self.is_released.store(true, Ordering::Release);
    }

    pub(super) fn is_released(&self) -> bool {
        self.is_released.load(Ordering::Acquire)
    }

    pub(super) fn try_acquire(self: &Arc<Self>) -> Option<Permit> {
        let take = |free: usize| free.checked_sub(1);
        self.free_permits.try_update(Ordering::Relaxed, Ordering::Relaxed, take).ok()?;
        Some(Permit(Arc::clone(self)))
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.0.free_permits.fetch_add(1, Ordering::Relaxed);
    }
}
