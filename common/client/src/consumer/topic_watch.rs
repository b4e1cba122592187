//! The group leader triggers a rebalance when topics are created, deleted or expanded.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use protocol::Str;

use super::{Shared, wire};
use crate::{ClientError, GroupDescription, TopicPartition};

/// Partitions of each subscribed topic; 0 for one that does not exist.
pub(super) type PartitionCounts = BTreeMap<Str, i32>;

/// Baseline for detecting topic changes.
#[derive(Debug, Clone, Default)]
pub(super) enum Watch {
    /// This member is not the leader.
    #[default]
    Inactive,
    /// The leader rejoined and knows the subscribed topics, but not the assigned partition counts.
    Rejoined(BTreeSet<Str>),
    /// Partition counts used for the assignment, and the time of the last check.
    Assigned { counts: PartitionCounts, checked_at: Instant },
}

impl Watch {
    pub(super) fn assigned(counts: PartitionCounts) -> Watch {
        Watch::Assigned { counts, checked_at: Instant::now() }
    }
}

impl Shared {
    /// Triggers a rebalance if this member leads and topics have changed since the assignment.
    pub(super) async fn watch_topics(&self) {
        let (watch, member) = {
            let state = self.state.lock();
            let Some(member) = state.member.clone() else { return };
            (state.watch.clone(), member)
        };
        let counts = match watch {
            Watch::Inactive => return,
            Watch::Rejoined(topics) => match self.assigned_counts(topics).await {
                Ok(Some(counts)) => counts,
                Ok(None) => return,
                Err(error) => {
                    tracing::debug!(%error, "the group's assignment cannot be looked up");
                    return;
                }
            },
            Watch::Assigned { counts, checked_at } => {
                let has_missing_topic = counts.values().any(|count| *count == 0);
                if !has_missing_topic
                    && checked_at.elapsed() < self.client.config().metadata_max_age()
                {
                    return;
                }
                counts
            }
        };
        match self.count_partitions(counts.keys().cloned().collect()).await {
            Ok(current) => {
                let has_changed = current != counts;
                {
                    let mut state = self.state.lock();
                    if matches!(state.watch, Watch::Inactive) {
                        return;
                    }
                    state.watch = Watch::assigned(current);
                }
                if has_changed {
                    tracing::info!("subscribed topics have changed: rebalancing");
                    member.rejoin();
                }
            }
            Err(error) => tracing::debug!(%error, "topics cannot be looked up"),
        }
    }

    /// Returns the assigned partition count per topic, or `None` during a rebalance.
    async fn assigned_counts(
        &self,
        topics: BTreeSet<Str>,
    ) -> Result<Option<PartitionCounts>, ClientError> {
        let Some(coordinator) = &self.coordinator else { return Ok(None) };
        let group = self.client.admin().describe_group(&coordinator.group).await?;
        Ok((group.state == "Stable").then(|| count_assigned(topics, &group)))
    }
}

fn count_assigned(topics: BTreeSet<Str>, group: &GroupDescription) -> PartitionCounts {
    let mut counts: PartitionCounts = topics.into_iter().map(|topic| (topic, 0)).collect();
    let assigned: BTreeSet<TopicPartition> = group
        .members
        .iter()
        .flat_map(|member| wire::partitions_of(&member.assignment).unwrap_or_default())
        .collect();
    for partition in assigned {
        *counts.entry(partition.topic).or_default() += 1;
    }
    counts
}
