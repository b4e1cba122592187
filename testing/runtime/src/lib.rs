//! A deterministic runtime for code that mixes async tasks, blocking threads and locks.
//!
//! [`simulate`] runs a scenario on one OS thread. Every task and every thread is a coroutine with
//! its own stack, so it can block anywhere. A seeded generator chooses which one runs next, and time
//! jumps to the next timer when none can. Tasks and threads belong to a [`Process`], which has a
//! clock and an address, and can be frozen or killed.
//!
//! The crate has the same paths as the parts of `tokio`, `tokio_util` and `parking_lot` that it
//! replaces, and their documentation applies. A crate therefore switches to it without changing its
//! code, and fails to compile if it uses something that is not simulated:
//!
//! ```text
//! #[cfg(feature = "simulation")]
//! extern crate sim_runtime as tokio;
//! ```
//!
//! `std` cannot be replaced in this way, so [`thread`], [`mpsc`] and [`time::Instant`] are imported
//! through a crate's `platform` module.
//!
//! A real lock, such as a borrowed `watch` channel or a `OnceLock` that is being initialized, must
//! not be held while a simulated thread blocks: a second user would block the whole simulation.

#![doc(hidden)]

mod coroutine;
mod entropy;
mod locks;
pub mod mpsc;
pub mod net;
mod process;
mod scheduler;
pub mod task;
pub mod thread;
pub mod time;

pub use locks::{Condvar, Mutex, MutexGuard, RwLock, RwLockReadGuard, RwLockWriteGuard};
pub use process::Process;
pub use scheduler::{Panicked, simulate, trace};
pub use task::spawn;
/// The real `tokio`.
pub use tokio as os;
pub use tokio::join;

pub mod io {
    pub use tokio::io::*;
    pub use tokio_util::io::poll_read_buf;
}

pub mod runtime {
    pub use crate::task::Handle;
}

/// Channels and other primitives that only use wakers, and so need no replacement.
pub mod sync {
    pub use tokio::sync::*;
    pub use tokio_util::sync::CancellationToken;
}

/// `tokio::select!`, with the first branch chosen from the seed.
#[macro_export]
macro_rules! select {
    (biased; $($branches:tt)*) => { $crate::os::select! { biased; $($branches)* } };
    ($($branches:tt)*) => {
        $crate::os::select!(@{ start = $crate::task::first_branch(); () } $($branches)*)
    };
}

#[cfg(test)]
mod tests;
