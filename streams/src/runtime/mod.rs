//! The worker, which runs an application's tasks on a dedicated thread as a member of a classic or
//! streams group.
//!
//! * [`Worker`], [`WorkerHandle`]: start, status, stop.
//! * `thread`: sessions and their poll → process → commit loop; `error`: why a session ends.
//! * `polled`, `process`, `commit`: the steps of that loop; `batches`: those for batch processors.
//! * `rebalance`, `assignment`, `group_topology`: group membership, and opening and closing
//!   `tasks`.
//! * `context`: resources that tasks share, including schemas and queries; `globals`: global
//!   tables; `positions`: start positions and the group's offsets.
//! * `restoring`, `changelogs`, `background`: state restoration and standby tasks.
//! * `plan`: required topics; `internal_topics`: topic creation; `partitions`: partition counts;
//!   `partition_check`: their validation before startup.
//! * `edit`, `manifest_topic`: taking over the state of another version; `rebuild`, `retract`:
//!   completing a rebuild; `scan`: the reads that they need.
//! * `rerouting`, `key_sample`: repartitioning inputs whose keys are in unexpected partitions.
//! * `lookups`: fetches the responses of lookup steps ahead of processing.
//! * `purge`: deletes consumed records from repartition topics.
//! * `results`, `sender`, `non_transactional`, `transactions`, `deliveries`: sending task output.
//! * `rejections`, `dead_letters`, `dead_letter_record`, `limits`: rejected records and size limits.
//! * `guarantee`, `producer_init`: choosing producers and switching to transactions.
//! * `volume`: local storage; `simulation`: the entry point for `sim`.
//! * `new_topics`: input topics that were recreated; `added_partitions`: topics that have grown.
//! * `watermarks`: idle writers and the end of input; `retention`: results that expire on arrival.
//! * `status`, `shared_status`, `admin_http`: status reporting; `lag`: input lag.
//! * `problems`, `ledger`: data problems; `broker_check`: brokers that do not suit the app.
//! * `deleted_input`: records that were deleted before they were read.
//!
//! The loop has a dedicated thread because state stores may block, and runs async work on the
//! runtime that started it. Any failure ends the *session*: tasks are abandoned without a partial
//! commit, the status reports the error, and a new session starts after a backoff.

mod added_partitions;
pub(crate) mod admin_http;
mod assignment;
mod background;
mod batches;
mod broker_check;
mod cache_limit;
mod changelogs;
mod commit;
mod config;
mod context;
mod dead_letter_record;
mod dead_letters;
mod deleted_input;
mod deliveries;
mod edit;
mod error;
mod globals;
mod group_topology;
mod guarantee;
mod internal_topics;
mod key_sample;
mod lag;
mod ledger;
mod limits;
mod lookups;
mod manifest_topic;
mod metrics;
mod new_topics;
mod non_transactional;
mod partition_check;
mod partitions;
mod plan;
mod polled;
mod positions;
mod problems;
mod process;
mod producer_init;
mod purge;
mod rebalance;
mod rebuild;
mod rejections;
mod rerouting;
mod restoring;
mod results;
mod retention;
mod retract;
mod scan;
mod sender;
mod shared_status;
#[cfg(feature = "simulation")]
pub mod simulation;
mod status;
mod steps;
mod tasks;
mod thread;
mod transactions;
mod volume;
mod watermarks;
mod worker;

pub use config::{StartError, WorkerConfig};
pub use edit::EditPreview;
pub(crate) use edit::{UnreadableManifest, read_manifest, record_reset};
pub use partition_check::PartitionsError;
pub use status::{InputStatus, StandbyStatus, TaskStatus, WorkerState, WorkerStatus};
pub use worker::{Stopped, Worker, WorkerHandle};
