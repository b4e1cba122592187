//! What runs the tasks: one tokio task each, watched over by [`task::supervise`].
//!
//! * [`source_task`], [`committer`]: poll → transform → convert → produce → commit.
//! * [`sink_task`], `sink_partitions`: consume → convert → transform → put → flush → commit; `subscription`: of which topics.
//! * [`conversion`]: between Kafka's bytes and Connect's values, record by record.
//! * `fetching`: conversions that need a schema first.
//! * [`tolerance`], [`dead_letters`], `letter`: what becomes of records that cannot be handled.

pub mod committer;
pub mod conversion;
pub mod converters;
pub mod dead_letters;
mod fetching;
mod letter;
pub mod overrides;
pub mod progress;
pub mod reporter;
mod sink_partitions;
pub mod sink_task;
pub mod source_task;
pub(crate) mod subscription;
pub mod task;
pub mod tolerance;
pub mod topic_creation;
