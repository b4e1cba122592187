//! The worker: tasks of one application, driven by a thread of their own, as a member of a classic or a streams group.
//!
//! * [`Worker`], [`WorkerHandle`]: start, status, stop.
//! * `thread`: sessions and their poll → process → commit loop; `error`: why a session ends.
//! * `polled`, `process`, `commit`: the steps of that loop.
//! * `rebalance`, `assignment`, `group_topology`: group membership, and opening and closing `tasks`.
//! * `workshop`: resources that tasks share, including global tables, schemas and queries.
//! * `restoring`, `changelogs`, `background`: state restoration and standby tasks.
//! * `plan`: topics that must be there; `internal_topics`: those that are made; `partitions`: with how many partitions;
//!   `partition_check`: whether the numbers fit, before a worker starts.
//! * `purge`: deletes consumed records from repartition topics.
//! * `results`, `sender`, `plain`, `transactions`, `deliveries`: sending task output.
//! * `refusals`, `dead_letters`, `letter`, `limits`: rejected records and size limits.
//! * `guarantee`, `attempt`: choosing producers and switching to transactions.
//! * `new_topics`: input topics that were recreated.
//! * `status`, `board`, `admin_http`: what the worker shows of itself; `lag`: how far behind it is.
//!
//! The loop runs on a thread of its own, since state stores may block; what is asynchronous it waits for on the
//! runtime that started it. Whatever fails there ends the *session* (tasks are abandoned, never half committed), is
//! shown in the status, and is tried anew after a pause.

mod admin_http;
mod assignment;
mod attempt;
mod background;
mod board;
mod cache_limit;
mod changelogs;
mod commit;
mod config;
mod dead_letters;
mod deliveries;
mod error;
mod group_topology;
mod guarantee;
mod internal_topics;
mod lag;
mod letter;
mod limits;
mod metrics;
mod new_topics;
mod partition_check;
mod partitions;
mod plain;
mod plan;
mod polled;
mod process;
mod purge;
mod rebalance;
mod refusals;
mod restoring;
mod results;
mod sender;
mod status;
mod tasks;
mod thread;
mod transactions;
mod worker;
mod workshop;

pub use config::{StartError, WorkerConfig};
pub use partition_check::PartitionsError;
pub use status::{InputStatus, StandbyStatus, TaskStatus, WorkerState, WorkerStatus};
pub use worker::{Stopped, Worker, WorkerHandle};
