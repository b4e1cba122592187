//! Cluster membership and communication with the controller.
//!
//! | module | purpose |
//! |---|---|
//! | [`member`] | [`Cluster`]: this node's identity, metadata and links to the other nodes |
//! | [`controller`] | commands to this node's controller |
//! | [`quorum_thread`] | runs the quorum node on a dedicated thread, behind a [`QuorumHandle`] |
//! | [`messages`] | the quorum's messages to and from other nodes |
//! | [`metadata`] | applies committed images to partitions, then to handlers |
//! | [`to_controller`] | this broker's requests to the active controller |
//! | [`forward`] | forwards admin requests to the active controller |
//! | [`features`] | raises the cluster's features after an upgrade |
//! | [`lifecycle`] | registration, heartbeats and controlled shutdown |
//! | [`periodic`] | the active controller's periodic tasks |
//! | [`isr`] | sends ISR proposals to the controller |
//! | [`startup_mode`] | whether to bootstrap or join a cluster |
//! | [`bootstrap`] | controller discovery |
//! | [`to_broker`] | requests to leaders and coordinators |
//! | [`watchdog`] | notices dead brokers before their sessions end |

pub(crate) mod bootstrap;
mod controller;
pub(crate) mod envelope;
pub(crate) mod features;
pub(crate) mod forward;
pub(crate) mod isr;
pub(crate) mod lifecycle;
mod member;
pub(crate) mod messages;
pub(crate) mod metadata;
pub(crate) mod periodic;
pub(crate) mod quorum_thread;
pub(crate) mod startup_mode;
mod to_broker;
pub(crate) mod to_controller;
pub(crate) mod watchdog;

pub(crate) use controller::ControllerHandle;
pub(crate) use lifecycle::Lifecycle;
pub(crate) use member::{Cluster, Loopback};
pub(crate) use quorum_thread::{QuorumHandle, SubmitError};
pub(crate) use to_broker::call_node;
