//! Merges small appends to a segment into large, aligned writes.
//!
//! The page cache handles those several times faster, when they are made and when they are written
//! back. The journal makes a buffered append durable, so buffering delays no acknowledgement.
//!
//! # Invariants
//! - Only an append whose acknowledgement waits for a flush is buffered. Any other must survive a
//!   crash of the process, so it is written immediately, after the buffer.
//! - The buffer continues the file, and reads see both. A sync writes the buffer first.
//! - Buffered bytes have preallocated space and an open file, because they may be acknowledged
//!   before they are written. A failure to write them is therefore a device failure.

mod buffer;
mod limits;
#[cfg(test)]
mod tests;

use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use planted_bugs::planted;

use crate::{DiskError, DiskFailure, DiskFile};
use buffer::Buffer;
use limits::Permit;

pub(crate) use limits::{Buffering, MAX_PREALLOCATED_CHUNKS};

/// A file below this fraction of a chunk is not worth a chunk of disk space.
const SMALL_FILE_DIVISOR: u64 = 4;
/// How long a read that must not block waits for a write to the same file.
const CACHED_READ_TIMEOUT: Duration = Duration::from_millis(5);

/// The bytes of an appended batch.
pub(crate) enum BatchBytes<'a> {
    /// The header and the records. Keeping them would keep their whole request in memory.
    Borrowed([&'a [u8]; 2]),
    Owned(Bytes),
}

impl BatchBytes<'_> {
    fn parts(&self) -> [&[u8]; 2] {
        match self {
            Self::Borrowed(parts) => *parts,
            Self::Owned(bytes) => [bytes, &[]],
        }
    }
}

/// A file whose last bytes may still be in memory.
#[derive(Debug)]
pub(crate) struct BufferedFile {
    file: Arc<dyn DiskFile>,
    /// The position of the buffer, or `u64::MAX` without one. Reads before it need no lock.
    buffer_start: AtomicU64,
    /// Locked during each write.
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    buffer: Option<Buffer>,
    preallocation: Preallocation,
}

/// The latest attempt to preallocate space. A failed one is not repeated before its end either.
#[derive(Debug, Default)]
struct Preallocation {
    end: u64,
    /// Present if the attempt has succeeded.
    permit: Option<Permit>,
}

impl BufferedFile {
    pub(crate) fn new(file: Arc<dyn DiskFile>) -> Self {
        Self { file, buffer_start: AtomicU64::new(u64::MAX), state: Mutex::default() }
    }

    /// Returns the underlying file, which lacks the bytes from [`BufferedFile::buffer_start`].
    pub(crate) fn inner(&self) -> &dyn DiskFile {
        &*self.file
    }

    pub(crate) fn buffer_start(&self) -> u64 {
        self.buffer_start.load(Ordering::Acquire)
    }

    /// Appends a batch at `position`, the current end. With `buffering`, an owned batch may stay in
    /// memory, preferably until `durable_len` has passed it, so that the journal finds it there.
    pub(crate) fn append(
        &self,
        batch: &BatchBytes<'_>,
        position: u64,
        durable_len: u64,
        buffering: Option<&Arc<Buffering>>,
    ) -> Result<(), DiskError> {
        let state = &mut *self.state.lock();
        let parts = batch.parts();
        let end = position + parts.iter().map(|part| part.len() as u64).sum::<u64>();
        // Large batches gain from preallocation too, because their syncs then allocate no blocks.
        if let Some(buffering) = buffering
            && self.preallocate(&mut state.preallocation, position..end, buffering)
            && let BatchBytes::Owned(bytes) = batch
        {
            let has_memory = || buffering.memory.has_capacity(bytes.len());
            let is_full = !has_memory() || state.buffer.as_ref().is_some_and(Buffer::is_full);
            let durable_chunks_end = durable_len - durable_len % buffering.chunk_bytes;
            self.write_before(state, if is_full { position } else { durable_chunks_end })?;
            if has_memory() {
                if state.buffer.is_none() {
                    self.file.pin()?;
                    self.buffer_start.store(position, Ordering::Release);
                }
                let new = || Buffer::new(position, Arc::clone(buffering));
                state.buffer.get_or_insert_with(new).push(bytes.clone());
                return Ok(());
            }
        }
        self.write_before(state, position)?;
        self.file.write_at(&mut parts.map(IoSlice::new), position)
    }

    /// Returns whether a write to `range` cannot run out of space.
    fn preallocate(
        &self,
        latest: &mut Preallocation,
        range: Range<u64>,
        buffering: &Arc<Buffering>,
    ) -> bool {
        planted!(BufferedWithoutSpace, return true);
        let chunk_bytes = buffering.chunk_bytes;
        if range.end > latest.end && range.start >= chunk_bytes / SMALL_FILE_DIVISOR {
            let max_step = MAX_PREALLOCATED_CHUNKS * chunk_bytes;
            let step = range.end.next_power_of_two().clamp(chunk_bytes, max_step);
            latest.end = range.end.next_multiple_of(step);
            let permit = latest.permit.take().or_else(|| buffering.try_acquire());
            latest.permit = permit.filter(|_| self.file.preallocate(range.start..latest.end));
        }
        latest.permit.is_some()
    }

    /// Writes the buffer and frees the preallocated space, including that of an earlier process.
    pub(crate) fn seal(&self) -> Result<(), DiskError> {
        let state = &mut *self.state.lock();
        self.write_before(state, u64::MAX)?;
        state.preallocation = Preallocation::default();
        self.file.free_preallocated();
        Ok(())
    }

    /// Frees the preallocated space of an idle file.
    pub(crate) fn cool(&self) {
        let state = &mut *self.state.lock();
        if state.buffer.is_none() && std::mem::take(&mut state.preallocation).end > 0 {
            self.file.free_preallocated();
        }
    }

    /// Writes all buffered bytes to the page cache.
    ///
    /// # Errors
    /// If the write fails, which is never transient.
    pub(crate) fn write_buffer(&self) -> Result<(), DiskError> {
        self.write_before(&mut self.state.lock(), u64::MAX)
    }

    fn write_before(&self, state: &mut State, end: u64) -> Result<(), DiskError> {
        let Some(buffer) = state.buffer.as_mut().filter(|buffer| buffer.start() < end) else {
            return Ok(());
        };
        if buffer.buffering.is_released() {
            let source = io::Error::other("the log directory has been released");
            return Err(DiskError::new("write", Path::new("a segment"), source));
        }
        let written = self.file.write_at(&mut buffer.slices_before(end), buffer.start());
        written.map_err(|error| DiskError { failure: DiskFailure::Failed, ..error })?;
        buffer.remove_before(end);
        if state.buffer.take_if(|buffer| buffer.is_empty()).is_some() {
            self.file.unpin();
        }
        let start = state.buffer.as_ref().map_or(u64::MAX, Buffer::start);
        self.buffer_start.store(start, Ordering::Release);
        Ok(())
    }

    /// See [`DiskFile::write_at`].
    pub(crate) fn write_at(&self, bufs: &mut [IoSlice<'_>], offset: u64) -> Result<(), DiskError> {
        let state = &mut *self.state.lock();
        self.write_before(state, u64::MAX)?;
        self.file.write_at(bufs, offset)
    }

    /// See [`DiskFile::truncate`], which also frees the preallocated space.
    pub(crate) fn truncate(&self, len: u64) -> Result<(), DiskError> {
        let state = &mut *self.state.lock();
        self.write_before(state, u64::MAX)?;
        state.preallocation = Preallocation::default();
        self.file.truncate(len)
    }

    /// See [`DiskFile::sync`].
    pub(crate) fn sync(&self) -> Result<(), DiskError> {
        planted!(SyncSkipsBuffer, return self.file.sync());
        self.write_buffer()?;
        self.file.sync()
    }

    /// See [`DiskFile::fill_at`].
    pub(crate) fn fill_at(&self, buf: &mut [u8], offset: u64) -> Result<usize, DiskError> {
        if offset + buf.len() as u64 <= self.buffer_start() {
            return self.file.fill_at(buf, offset);
        }
        let copied = self.state.lock().copy_to(buf, offset);
        let read = self.file.fill_at(&mut buf[..copied.start], offset)?;
        Ok(if read == copied.start { copied.end } else { read })
    }

    /// See [`DiskFile::read_cached_at`].
    pub(crate) fn read_cached_at(
        &self,
        buf: &mut [u8],
        offset: u64,
    ) -> Result<Option<usize>, DiskError> {
        if offset + buf.len() as u64 <= self.buffer_start() {
            return self.file.read_cached_at(buf, offset);
        }
        let state = self.state.try_lock_for(CACHED_READ_TIMEOUT);
        let Some(copied) = state.map(|state| state.copy_to(buf, offset)) else { return Ok(None) };
        if copied.start == 0 {
            return Ok(Some(copied.end));
        }
        let read = self.file.read_cached_at(&mut buf[..copied.start], offset)?;
        Ok(read.map(|read| if read == copied.start { copied.end } else { read }))
    }
}

impl State {
    /// Copies the buffered part of a read, and returns its range in `buf`. The file has the bytes
    /// before that range.
    fn copy_to(&self, buf: &mut [u8], offset: u64) -> Range<usize> {
        match &self.buffer {
            Some(buffer) => buffer.copy_to(buf, offset),
            None => buf.len()..buf.len(),
        }
    }
}
