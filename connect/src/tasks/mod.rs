//! The task runtime. Each task is a tokio task supervised by [`task::supervise_for`]. Independent
//! of the herder.
//!
//! * [`event`], [`reporting`], [`owner`]: communication with the worker.
//! * [`source_task`], `sent_run`, [`committer`], `acknowledgements`: poll → transform → convert →
//!   produce → commit.
//! * `exactly_once`, [`fencing`]: transactional sources. [`source_offsets`]: offset store
//!   selection.
//! * [`sink_task`]: consume → convert → transform → put → flush → commit. `subscription`: topic
//!   selection.
//! * [`conversion`]: between Kafka's bytes and Connect's values, record by record.
//! * `transform`: applies a connector's transformations to a record.
//! * `fetching`: conversions that need a schema first.
//! * [`tolerance`], [`dead_letters`], `dead_letter`, `source_dead_letter`, `rejected_record`: record
//!   error handling.
//! * `problem_writer`: saves reports of lost, skipped or altered records.
//! * `supervision`, [`progress`], `stall`, `record_counts`: lease checks and progress tracking.

mod acknowledgements;
pub mod client_settings;
pub mod committer;
pub mod conversion;
pub mod converters;
mod dead_letter;
pub mod dead_letters;
pub mod event;
pub(crate) mod exactly_once;
pub(crate) mod failure;
pub mod fencing;
mod fetching;
pub(crate) mod keys;
pub(crate) mod metrics;
pub mod overrides;
pub mod owner;
mod pending_offsets;
mod problem_writer;
pub mod progress;
mod record_counts;
mod rejected_record;
pub mod reporting;
mod sent_run;
pub(crate) mod shared;
pub(crate) mod sink_task;
mod source_dead_letter;
pub mod source_offsets;
pub(crate) mod source_task;
mod stall;
pub(crate) mod subscription;
mod supervision;
pub(crate) mod task;
pub mod tolerance;
pub mod topic_creation;
mod topic_history;
mod topic_writer;
mod transform;
