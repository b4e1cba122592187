//! Per-group state across rounds. No I/O.

use std::collections::BTreeMap;

use client::TopicPartition;
use connect_api::Gauge;

use super::round::Outcome;
use super::translation::GroupPosition;
use crate::formats::Checkpoint;

#[derive(Default)]
pub(super) struct Group {
    /// The last checkpoints.
    positions: BTreeMap<TopicPartition, GroupPosition>,
    repeated: i64,
    committed_as_of: Option<i64>,
}

impl Group {
    /// Returns the new checkpoints.
    pub(super) fn update(&mut self, name: &str, outcome: Outcome) -> Vec<Checkpoint> {
        self.repeated = outcome.translation.untranslated;
        self.committed_as_of = outcome.committed_as_of.or(self.committed_as_of);
        let mut checkpoints = Vec::new();
        for (partition, position) in outcome.translation.positions {
            let last = self.positions.get(&partition).filter(|last| !position.replaces(**last));
            // The syncs may have forgotten the run by which the same offset was translated before.
            let unchanged = last.filter(|last| last.source_offset == position.source_offset);
            self.repeated = self.repeated.saturating_add(unchanged.unwrap_or(&position).repeated);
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
        let repeated = gauge("mirror_group_repeated_offsets", help, self.repeated as f64);
        let help =
            "Time at which a group's current offsets on the target were read from the source";
        let as_of = self.committed_as_of.map(|ms| ms as f64 / 1000.0);
        let synced =
            as_of.map(|seconds| gauge("mirror_group_synced_timestamp_seconds", help, seconds));
        [repeated].into_iter().chain(synced)
    }
}
