//! The parts of a Cluster's state and spec that other controllers and the clients also need. No
//! I/O.

pub(crate) mod bandwidth;
pub(crate) mod defaults;
pub(crate) mod identity;
pub(crate) mod members;
pub(crate) mod ports;
pub(crate) mod recovery;
pub(crate) mod security_stage;
pub(crate) mod standby;
pub(crate) mod token_listener;
