//! Reports a sink whose config names another destination than the one that has its earlier records.
//!
//! A sink keeps its offsets after an edit, so the new destination lacks those records. The same holds
//! for the old one after the edit is undone. The metadata of the offsets therefore ends with the
//! task's [destination](crate::api::SinkTask::destination). Resetting or altering an offset clears it.

use client::{CommittedOffset, TopicPartition};

use super::SinkLoop;
use super::state::SinkState;
use crate::api::data_problem;
use crate::tasks::problem_writer;

const PREFIX: &str = " vltava.destination=";
/// Keeps the metadata within `offset.metadata.max.bytes`.
const MAX_BYTES: usize = 256;

/// Splits the metadata of an offset into its start and its destination.
pub(super) fn split(metadata: &str) -> (&str, Option<&str>) {
    match metadata.split_once(PREFIX) {
        Some((start, destination)) => (start, Some(destination)),
        None => (metadata, None),
    }
}

impl SinkLoop {
    fn destination(&self) -> Option<&str> {
        let destination = self.task.destination()?;
        Some(&destination[..destination.floor_char_boundary(MAX_BYTES)])
    }

    pub(super) fn append_destination(&self, metadata: &mut String) {
        if let Some(destination) = self.destination() {
            metadata.push_str(PREFIX);
            metadata.push_str(destination);
        }
    }

    /// Reports the offsets that were committed for another destination, and returns them.
    pub(super) fn check_destination(
        &self,
        committed: &[(TopicPartition, CommittedOffset)],
    ) -> Vec<(TopicPartition, i64)> {
        let Some(current) = self.destination() else { return Vec::new() };
        let mut changed = Vec::new();
        for (partition, CommittedOffset { offset, metadata, .. }) in committed {
            if let (_, Some(previous)) = split(metadata)
                && previous != current
            {
                let message = format!(
                    "an edit has changed the sink's destination, which lacks the records that were \
                     written to `{previous}`; to write all records again, stop the sink, empty its \
                     destination and reset its offsets"
                );
                data_problem::report("TargetChanged", &partition.topic, message);
                changed.push((partition.clone(), *offset));
            }
        }
        changed
    }

    /// Commits the reported offsets for the current destination, so that an idle partition does not
    /// report a dismissed problem again.
    pub(super) async fn record_destination(&mut self, state: &mut SinkState) {
        let changed = std::mem::take(&mut state.changed_destination);
        if changed.is_empty() {
            return;
        }
        Box::pin(problem_writer::save_before_commit()).await;
        let offsets = self.with_metadata(state, changed);
        if let Err(error) = state.consumer.commit_with_metadata(offsets).await {
            tracing::warn!(task = %self.errors.id, %error, "the offsets were not committed");
        }
    }
}
