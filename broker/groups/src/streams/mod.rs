//! Streams groups (KIP-1071): members bring the topology of their application, and the coordinator decides who runs which task.
//!
//! ```text
//!  topology + topics ──▶ layout (tasks, internal topics) ──▶ target assignment ──▶ each member goes there by its own heartbeats
//! ```
//!
//! | module | what |
//! |---|---|
//! | `group`, `member`, `task` | a group as its records say: they are the only way to change it |
//! | `topology`, `layout` | what an application reads and writes; how many tasks and partitions follow from that |
//! | `assignor` | which member shall run which task |
//! | `edit` | a decision, with the records that say it |
//! | `heartbeat` | the steps of a heartbeat |
//! | `record`, `record_values` | Kafka's formats |
//!
//! # Invariants
//! - A task is active at one member: nobody gets it before that member has said that it gave it back, or is out of the group.
//! - A process has one copy of a task, active or standby: its threads share the task's folder.
//! - The epoch and the tasks that a member is told are committed.
//! - A request that is refused has changed nothing.
//!
//! Source: Kafka's `GroupMetadataManager` and its package `streams`; KIP-1071.

mod assignor;
mod describe;
mod edit;
mod group;
mod heartbeat;
mod layout;
mod member;
mod memory;
pub(crate) mod record;
mod record_values;
mod settings;
mod task;
mod topology;

pub use group::{StreamsGroup, StreamsState};
pub use heartbeat::{Status, StreamsAnswer, StreamsHeartbeat};
pub use layout::InternalTopic;
pub use settings::{StreamsConfigs, StreamsSettings};

pub(crate) use describe::no_group;
pub(crate) use edit::{Edit, World};
pub(crate) use group::Change;
pub(crate) use heartbeat::check;

/// A group as its coordinator holds it.
#[derive(Debug, Default)]
pub(crate) struct Streams {
    /// As the log says: decisions are made with it.
    pub(crate) latest: Option<StreamsGroup>,
    /// As far as that is committed: the next coordinator will know it too, so it may be shown.
    pub(crate) committed: Option<StreamsGroup>,
    pub(crate) memory: memory::Memory,
}

impl Streams {
    /// Whether nothing is left of it.
    pub(crate) fn is_gone(&self) -> bool {
        self.latest.is_none() && self.committed.is_none()
    }

    /// Whether what a member knows of itself is committed.
    pub(crate) fn is_committed(&self, member_id: &str) -> bool {
        let [latest, committed] = [&self.latest, &self.committed]
            .map(|group| Some(&group.as_ref()?.members.get(member_id)?.progress));
        latest == committed
    }
}

#[cfg(test)]
mod tests;
