//! Per-group state across rounds. No I/O.

use std::collections::BTreeMap;

use client::TopicPartition;
use connect_api::Gauge;

use super::round::Outcome;
use super::translation::GroupPosition;
use crate::formats::Checkpoint;

#[derive(Default)]
pub(super) struct Group {
    /// The last checkpointed position in each target partition.
    positions: BTreeMap<TopicPartition, GroupPosition>,
    max_rereads: i64,
    synced_at_ms: Option<i64>,
}

impl Group {
    /// Returns the new checkpoints.
    pub(super) fn update(&mut self, name: &str, outcome: Outcome) -> Vec<Checkpoint> {
        self.max_rereads = outcome.translation.untranslated_offsets;
        self.synced_at_ms = outcome.synced_at_ms.or(self.synced_at_ms);
        let mut checkpoints = Vec::new();
        for (partition, position) in outcome.translation.positions {
            let last = self.positions.get(&partition).filter(|last| !position.replaces(**last));
            // The run that translated this offset earlier may have been evicted, so an unchanged
            // offset keeps its earlier estimate.
            let unchanged = last.filter(|last| last.source_offset == position.source_offset);
            self.max_rereads =
                self.max_rereads.saturating_add(unchanged.unwrap_or(&position).max_rereads);
            if last.is_none() {
                self.positions.insert(partition.clone(), position);
                let GroupPosition { source_offset, target_offset, .. } = position;
                let group = name.to_owned();
                checkpoints.push(Checkpoint { group, partition, source_offset, target_offset });
            }
        }
        checkpoints
    }

    pub(super) fn gauges(&self, id: &str) -> impl Iterator<Item = Gauge> + use<> {
        let gauge =
            |name, help, value| Gauge { name, help, labels: vec![("group", id.to_owned())], value };
        let help = "Maximum number of records that a group would reread on the target";
        let max_rereads = gauge("mirror_group_repeated_offsets", help, self.max_rereads as f64);
        let help =
            "Time at which a group's current offsets on the target were read from the source";
        let as_of = self.synced_at_ms.map(|ms| ms as f64 / 1000.0);
        let synced =
            as_of.map(|seconds| gauge("mirror_group_synced_timestamp_seconds", help, seconds));
        [max_rereads].into_iter().chain(synced)
    }
}
