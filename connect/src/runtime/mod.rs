//! What runs the tasks: one tokio task each, watched over by [`task::supervise_for`]. It knows nothing of the herder.
//!
//! * [`event`], [`reporting`], [`owner`]: what a task reports, and what it asks its worker.
//! * [`source_task`], `sent_run`, [`committer`], `acknowledgements`: poll → transform → convert → produce → commit.
//! * `exactly_once`, [`fencing`]: the same in transactions. [`source_offsets`]: where a source's offsets are.
//! * [`sink_task`]: consume → convert → transform → put → flush → commit; `subscription`: of which topics.
//! * [`conversion`]: between Kafka's bytes and Connect's values, record by record.
//! * `fetching`: conversions that need a schema first.
//! * [`tolerance`], [`dead_letters`], `letter`, `source_letter`: what becomes of records that cannot be handled.
//! * `supervision`, [`progress`], `stall`, `budget`: whether a task may run, whether it gets on, and its memory.

mod acknowledgements;
mod budget;
pub mod committer;
pub mod conversion;
pub mod converters;
pub mod dead_letters;
pub mod event;
pub(crate) mod exactly_once;
pub(crate) mod failure;
pub mod fencing;
mod fetching;
pub(crate) mod keys;
mod letter;
pub(crate) mod metrics;
pub mod overrides;
pub mod owner;
mod pending_offsets;
pub mod progress;
pub mod reporting;
mod sent_run;
pub(crate) mod settings;
pub(crate) mod shared;
pub mod sink_task;
mod source_letter;
pub mod source_offsets;
pub mod source_task;
mod stall;
pub(crate) mod subscription;
mod supervision;
pub mod task;
pub mod tolerance;
pub mod topic_creation;

#[allow(deprecated)]
pub use crate::compat::reporter;
