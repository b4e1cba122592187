//! Streams groups (KIP-1071): members send their topology and the coordinator assigns tasks.
//!
//! ```text
//!  topology + topics ──▶ layout (tasks, internal topics) ──▶ target assignment ──▶ reconciliation
//! ```
//!
//! | module | purpose |
//! |---|---|
//! | `group`, `member`, `task` | persisted state, changed only by applying records |
//! | `topology`, `layout` | an application's topics, tasks and partition counts |
//! | `assignor` | task assignment |
//! | `edit` | an update and its records |
//! | `heartbeat` | the steps of a heartbeat |
//! | `record`, `record_values` | Kafka's formats |
//!
//! # Invariants
//! - An active task is reassigned only after its owner acknowledges the revocation or leaves the
//!   group.
//! - A process has at most one replica of a task, because its threads share the task directory.
//! - Responses contain only committed epochs and tasks.
//! - A rejected request has no effect.
//!
//! Source: Kafka's `GroupMetadataManager` and its package `streams`; KIP-1071.

mod assignor;
mod describe;
mod edit;
mod group;
mod heartbeat;
mod layout;
mod member;
pub(crate) mod record;
mod record_values;
mod settings;
mod task;
mod topology;
mod transient;

pub use group::{StreamsGroup, StreamsState};
pub use heartbeat::{Status, StreamsAnswer, StreamsHeartbeat};
pub use layout::InternalTopic;
pub use settings::{StreamsConfigs, StreamsSettings};

pub(crate) use describe::group_not_found;
pub(crate) use edit::{Context, Edit};
pub(crate) use group::Change;
pub(crate) use heartbeat::check;

#[derive(Debug, Default)]
pub(crate) struct Streams {
    /// The state at the log end, on which updates are based.
    pub(crate) latest: Option<StreamsGroup>,
    /// The committed state, which survives failover and is visible to clients.
    pub(crate) committed: Option<StreamsGroup>,
    pub(crate) transient: transient::TransientState,
}

impl Streams {
    pub(crate) fn is_absent(&self) -> bool {
        self.latest.is_none() && self.committed.is_none()
    }

    /// Returns whether the member's latest state is committed.
    pub(crate) fn is_committed(&self, member_id: &str) -> bool {
        let [latest, committed] = [&self.latest, &self.committed]
            .map(|group| Some(&group.as_ref()?.members.get(member_id)?.progress));
        latest == committed
    }
}

#[cfg(test)]
mod tests;
