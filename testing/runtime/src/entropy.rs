//! Makes the iteration order of hash maps depend only on the seed.
//!
//! `std` draws each thread's hash keys from `getrandom`, and links that function weakly so that a
//! program can replace it.

use std::cell::Cell;
use std::ffi::{c_uint, c_void};

thread_local! {
    static IS_SEEDED: Cell<bool> = const { Cell::new(false) };
}

/// Seeds `fastrand` and the hash keys of a new thread.
pub(crate) fn seed_thread(seed: u64) {
    fastrand::seed(seed);
    IS_SEEDED.set(true);
    // Draws the keys now, so that other callers receive the system's entropy.
    std::hint::black_box(std::hash::RandomState::new());
    IS_SEEDED.set(false);
}

/// # Safety
/// `buffer` must be valid for writing `len` bytes.
#[allow(unsafe_code)]
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut c_void, len: usize, flags: c_uint) -> isize {
    if !IS_SEEDED.get() {
        // SAFETY: The system call has the same contract as this function.
        return unsafe { libc::syscall(libc::SYS_getrandom, buffer, len, flags) } as isize;
    }
    for index in 0..len {
        // SAFETY: The index is within the caller's buffer.
        unsafe { buffer.cast::<u8>().add(index).write(fastrand::u8(..)) };
    }
    len.cast_signed()
}
