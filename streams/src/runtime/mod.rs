//! The worker: tasks of one application, driven by a thread of their own, as a member of a classic or a streams group.
//!
//! * [`Worker`], [`WorkerHandle`]: start, status, stop.
//! * `thread`: one session after another; `session`: the loop of poll → process → commit; `error`: what ends it.
//! * `read`, `process`, `commit`: the three parts of that loop; `polled`: a poll by partitions;
//!   `offsets`: where inputs begin, and what the group is told of them.
//! * `membership`: how the worker joins; `group_topology`: what it sends to a streams group.
//! * `rebalance`: tasks come and go; `assignment`: which ones;
//!   `lost`: what becomes of results when the group has given the partitions to others.
//! * `workshop`: what tasks are made with; `tasks`: which there are; `opening`, `restoring`, `repair`: bring their states up to date;
//!   `standby`: copies of other workers' states; `background`, `feed`: the threads and consumers of both; `changelogs`: what brokers say about those.
//! * `plan`: topics that must be there; `internal_topics`: those that are made; `partitions`: with how many partitions;
//!   `partition_check`: whether the numbers fit, before a worker starts.
//! * `globals`: reads the topics of global tables; `queries`: opens stores to interactive queries.
//! * `purge`: deletes what was read of repartition topics.
//! * `results`: what tasks make; `sender`: sends it, by `plain` or `transactions` (`producers` chooses); `deliveries`: whether it arrived; `refusals`: what a transaction must
//!   leave out; `dead_letters`, `letter`: what cannot be processed; `limits`: how large records may be.
//! * `guarantee`: when the worker changes to transactions; `attempt`: whether the brokers give it any; `first_release`: workers of 0.1 in its group.
//! * `topic_ids`, `new_topics`: topics that were deleted and made anew.
//! * `schemas`: waits for a schema registry.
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
mod feed;
mod first_release;
mod globals;
mod group_topology;
mod guarantee;
mod internal_topics;
mod lag;
mod letter;
mod limits;
mod lost;
mod membership;
mod metrics;
mod new_topics;
mod offsets;
mod opening;
mod outdated;
mod partition_check;
mod partitions;
mod plain;
mod plan;
mod polled;
mod process;
mod producers;
mod purge;
mod queries;
mod read;
mod rebalance;
mod refusals;
mod repair;
mod restoring;
mod results;
mod schemas;
mod sender;
mod session;
mod standby;
mod status;
mod tasks;
mod thread;
mod topic_ids;
mod transactions;
mod windowed_keys;
mod worker;
mod workshop;

pub use config::{StartError, WorkerConfig};
pub use partition_check::PartitionsError;
pub use status::{InputStatus, StandbyStatus, TaskStatus, WorkerState, WorkerStatus};
pub use worker::{Stopped, Worker, WorkerHandle};
