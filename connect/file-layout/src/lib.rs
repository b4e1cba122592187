//! Partitioning, rotation and naming of files, shared by the object store and HDFS sinks.
//!
//! * [`Layout`]: the settings. Assigns each record a [`Place`] and names files. [`Places`] caches
//!   the last place.
//! * [`Rotation`]: decides when to close a Kafka partition's open files, which rotate together.
//! * [`Compatibility`]: whether a value fits into a file of another schema, by
//!   `schema.compatibility`.
//!
//! A sink does this for each record:
//!
//! ```text
//! place = layout.place(record, now)?
//! fit   = layout.compatibility().fit(schema of the open file in place.folder, value)
//! if fit is NewFile or rotation.ends_before(&place, now) { close all files of the partition; rotation.reset() }
//! write the value, or what it was projected to
//! rotation.add(&place, bytes written, now)
//! if rotation.is_full() { close all files of the partition; rotation.reset() }
//! ```
//!
//! Without records it closes the files at [`Rotation::due_ms`].
//!
//! This crate must not depend on any store or the worker.
//!
//! # Invariants
//! * Nothing here does I/O or looks at the clock.
//! * No path segment is empty, `.` or `..`, regardless of record content.
//! * Errors never contain record values.

mod compatibility;
mod field;
mod keys;
mod layout;
mod names;
mod partitioner;
mod path_format;
mod places;
mod projection;
mod rotation;
#[cfg(test)]
mod tests;
mod time;
mod timestamp;

pub use self::compatibility::{Compatibility, Fit};
pub use self::layout::{Layout, Place};
pub use self::names::{FileName, escape, unescape};
pub use self::places::Places;
pub use self::rotation::Rotation;
