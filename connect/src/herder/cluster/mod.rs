//! What the herder does because there are other workers: only the leader writes the config topic, and the others ask it to.
//!
//! * `role`: who leads, and until when this worker may run anything.
//! * `forward`: requests to other workers.
//! * `session_key`: the key with which workers sign them.
//! * `writes`: reading the config topic to its end, and writing it.
//! * `producers`: nothing is sent to the config and offset topics after the lease.
//! * `fencing`, `task_counts`: what exactly-once sources need of the leader.
//! * `owner`: what a running task asks its worker.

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
pub(crate) use producers::{leaders_producer, owners_producer};
pub(crate) use role::{Leader, Lease, Role};
pub(crate) use session_key::{SessionKeys, Signature};
pub(crate) use task_counts::TaskCounts;
