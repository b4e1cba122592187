//! Share groups (KIP-932): members send heartbeats, and several of them can read one partition.
//!
//! ```text
//!  subscription ──▶ state task ──▶ initialized partitions ──▶ target assignment ──▶ member
//! ```
//!
//! Partition leaders lock individual records, so a member adopts its target without a revocation. The
//! group has no committed offsets. The share coordinator stores its delivery state, and the group
//! records which partitions have such state.
//!
//! | module | purpose |
//! |---|---|
//! | `group` | persisted state, changed only by applying records |
//! | `edit` | an update and its records |
//! | `heartbeat` | the steps of a heartbeat |
//! | `state` | the creation and deletion of delivery state |
//! | `record` | Kafka's formats |
//!
//! # Invariants
//! - A partition is assigned only after its state is initialized. Only an offset reset initializes it
//!   again.
//! - The log names every partition that may have state, so deleting the group leaves none behind.
//! - A share group never expires, and never takes over a group of another protocol.
//!
//! Source: Kafka's `GroupMetadataManager` and `GroupCoordinatorService`.

mod edit;
mod group;
mod heartbeat;
pub(crate) mod record;
mod settings;
mod state;

pub use group::ShareGroup;
pub use heartbeat::ShareHeartbeat;
pub use settings::{ShareConfigs, ShareSettings};
pub use state::{StateRequest, StateResults, StateTask};

pub(crate) use edit::{Edit, TransientState};
pub(crate) use group::Change;

use protocol::ErrorCode;

/// A failed request to a share group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
#[non_exhaustive]
pub struct ShareError {
    pub code: ErrorCode,
    pub message: &'static str,
}

impl ShareError {
    /// Creates an error with a more specific message than the code's.
    pub const fn new(code: ErrorCode, message: &'static str) -> Self {
        Self { code, message }
    }
}

impl From<ErrorCode> for ShareError {
    fn from(code: ErrorCode) -> Self {
        Self::new(code, code.message())
    }
}

#[derive(Debug, Default)]
pub(crate) struct Share {
    /// The state at the log end, on which updates are based.
    pub(crate) latest: Option<ShareGroup>,
    /// The committed state, which survives failover and is visible to clients.
    pub(crate) committed: Option<ShareGroup>,
    pub(crate) transient: TransientState,
}

impl Share {
    pub(crate) fn is_absent(&self) -> bool {
        self.latest.is_none() && self.committed.is_none()
    }

    /// Returns whether the member's latest state is committed.
    pub(crate) fn is_committed(&self, member_id: &str) -> bool {
        let [latest, committed] = [&self.latest, &self.committed].map(|group| {
            let group = group.as_ref()?;
            group.members.get(member_id).zip(group.progress.get(member_id))
        });
        latest == committed
    }
}

#[cfg(test)]
mod tests;
