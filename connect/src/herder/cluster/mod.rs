//! Coordination between workers. Only the leader writes the config topic, and the others forward
//! requests to it.
//!
//! * `role`: the current leader and this worker's lease.
//! * `forward`: requests to other workers.
//! * `session_key`: the key with which workers sign them.
//! * `writes`: reading the config topic to its end, and writing it.
//! * `producers`: producers that stop writing to the config and offset topics when the lease
//!   expires.
//! * `fencing`, `task_counts`: leader support for exactly-once sources.
//! * `owner`: the worker's interface for running tasks.

mod fencing;
mod forward;
mod owner;
mod producers;
mod role;
mod session_key;
mod task_counts;
mod writes;

pub(crate) use fencing::LeaderProducer;
pub(crate) use forward::{
    Forward, Peers, REBALANCE_WAIT, Request, connector_path, interrupted, peer_client, rebalancing,
};
pub(crate) use owner::Owner;
pub(crate) use producers::{config_producer, offset_producer};
pub(crate) use role::{Leader, Lease, Role};
pub(crate) use session_key::{SessionKeys, Signature};
pub(crate) use task_counts::TaskCounts;
