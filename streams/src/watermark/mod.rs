//! Watermarks, which restore event-time order after a repartition topic. No I/O.
//!
//! Several tasks, the *writers*, append to each partition of a repartition topic at different
//! speeds. The reader separates their records and merges them by watermark, so a record is never
//! more out of order than it was in its writer's output.
//!
//! * `stamp`: the writer's side, and the record header.
//! * `lanes`: the reader's queue for each writer.
//! * `monitor`: detects idle writers and the end of input from the group's offsets.
//! * `idle_sources`: detects idle writers for batch processors, which have their own watermarks.
//! * `caught_up`: measures the time that counts towards the idle timeout.
//! * `stalls`: finds the partitions to report when a wait is long.
//!
//! `topology::ordering` selects the topics, and `task::event_time` applies watermarks to a task.

mod caught_up;
mod idle_sources;
mod lanes;
mod monitor;
mod stalls;
mod stamp;
#[cfg(test)]
mod tests;

pub(crate) use caught_up::CaughtUp;
pub(crate) use idle_sources::{IdleSource, IdleSources};
pub(crate) use lanes::Lanes;
pub(crate) use monitor::{IdleWriter, Monitor, Offsets};
pub(crate) use stalls::Stalls;
pub(crate) use stamp::{Stamp, Stamper, WATERMARK_HEADER};
