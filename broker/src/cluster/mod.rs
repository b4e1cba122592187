//! This broker as one of a cluster.
//!
//! | module | what |
//! |---|---|
//! | [`member`] | [`Cluster`]: this node's identity, metadata and links to the other nodes |
//! | [`controller`] | commands to this node's controller |
//! | [`quorum_thread`] | runs `quorum`'s node on a thread of its own; [`QuorumHandle`] is how others talk to it |
//! | [`messages`] | the quorum's messages to and from other nodes |
//! | [`metadata`] | brings each committed image to this broker's partitions, then to its handlers |
//! | [`to_controller`] | requests of this broker to the active controller, wherever that is |
//! | [`forward`] | clients' administrative requests, passed on to the active controller |
//! | [`features`] | raises the cluster's features after an upgrade |
//! | [`lifecycle`] | registers, sends heartbeats, gives leaderships away before a stop; a registered broker's wait for the metadata that says so |
//! | [`duties`] | what the active controller's node does by the clock |
//! | [`isr`] | leaders' proposals of in-sync replicas on their way to the controller |
//! | [`founding`] | whether a node without metadata begins a cluster or joins one |
//! | [`bootstrap`] | finds the controllers by some addresses |
//! | [`watchdog`] | notices dead brokers before their sessions end |

pub(crate) mod bootstrap;
mod controller;
pub(crate) mod duties;
pub(crate) mod envelope;
pub(crate) mod features;
pub(crate) mod forward;
pub(crate) mod founding;
pub(crate) mod isr;
pub(crate) mod lifecycle;
mod member;
pub(crate) mod messages;
pub(crate) mod metadata;
pub(crate) mod quorum_thread;
pub(crate) mod to_controller;
pub(crate) mod watchdog;

pub(crate) use controller::ControllerHandle;
pub(crate) use lifecycle::Lifecycle;
pub(crate) use member::{Cluster, Loopback};
pub(crate) use quorum_thread::{QuorumHandle, SubmitError};
