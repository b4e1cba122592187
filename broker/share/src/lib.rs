//! Record delivery for share groups (KIP-932), as state machines without I/O.
//!
//! A share partition is one group's view of one topic partition. The partition's leader keeps its
//! [`Window`], and the share coordinator stores the durable part in [`STATE_TOPIC`].
//!
//! | module | purpose |
//! |---|---|
//! | [`window`] | the leader's state: acquisitions, acknowledgements and timeouts |
//! | [`sessions`] | the partitions that each member fetches from a broker |
//! | [`shard`] | the coordinator's state for one partition of the state topic, and its records |
//! | `state` | the durable state that leaders and coordinators exchange |
//! | `ranges` | a map from offset ranges to values, so that no cost is per record |
//!
//! Membership and assignment are in the crate `groups`.

#![doc(hidden)]

mod key;
mod ranges;
pub mod sessions;
pub mod shard;
mod state;
pub mod window;

pub use key::ShareKey;
pub use state::{
    DeliveryState, StateBatch, StateSummary, StateUpdate, StoredState, UNKNOWN_OFFSET,
};
pub use window::Window;

/// Kafka's internal topic that holds the delivery state.
pub const STATE_TOPIC: &str = "__share_group_state";
