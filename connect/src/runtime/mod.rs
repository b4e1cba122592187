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
pub mod event;
pub(crate) mod failure;
mod fetching;
pub(crate) mod keys;
mod letter;
pub mod overrides;
pub mod owner;
pub mod progress;
pub mod reporter;
pub(crate) mod shared;
mod sink_partitions;
pub mod sink_task;
pub mod source_task;
pub(crate) mod subscription;
pub mod task;
pub mod tolerance;
pub mod topic_creation;
