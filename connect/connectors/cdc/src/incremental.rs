//! Incremental snapshots, which read tables in chunks while changes stream.
//!
//! 1. The reader opens a [`Window`], which records the keys of the table's changes.
//! 2. [`serve`] reads a range of keys in a transaction that sees all earlier changes, and then the
//!    end of the log, which is the chunk's [`Watermark`].
//! 3. When the stream reaches the watermark, the rows that did not change in the window are sent.
//!    The others already have a record that is at least as new. If that lacks an unchanged
//!    large value, the row is sent with the changes applied.
//!
//! The [`Progress`] is part of the offset, so a restart repeats only uncommitted chunks.

mod chunk;
mod keyset;
mod partial;
mod progress;
#[cfg(test)]
mod tests;
mod window;

pub(crate) use self::chunk::{Chunk, Job, Watermark, serve};
pub(crate) use self::keyset::{Dialect, Keyset, Operand};
pub(crate) use self::progress::{Condition, Progress, Request, TablePattern};
pub(crate) use self::window::Window;
