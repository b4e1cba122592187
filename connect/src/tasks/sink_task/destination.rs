//! Reports a sink whose config names another destination than the one that has its earlier records.
//!
//! A sink keeps its offsets after an edit, so the new destination lacks those records. The same holds
//! for the old one after the edit is undone. The metadata of the offsets therefore ends with the
//! task's [destination](crate::api::SinkTask::destination). Resetting or altering an offset clears it.
//!
//! If all topics share the destination, an edit of the topics has a similar effect: a sink that
//! returns to a topic resumes in a destination that other topics have changed. The offsets of a
//! removed topic are therefore marked.

use client::{CommittedOffset, TopicPartition};
use protocol::{Str, Uuid};

use super::SinkLoop;
use super::state::SinkState;
use crate::api::data_problem;
use crate::tasks::problem_writer;

const PREFIX: &str = " vltava.destination=";
/// Follows the destination in the offsets of a topic that the sink has stopped reading.
const REMOVED: &str = " vltava.removed";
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

    /// Returns the partitions whose offsets were committed for another destination, each with it.
    pub(super) fn previous_destinations(
        &self,
        committed: &[(TopicPartition, CommittedOffset)],
    ) -> Vec<(TopicPartition, String)> {
        let Some(current) = self.destination() else { return Vec::new() };
        let previous = |(partition, committed): &(TopicPartition, CommittedOffset)| {
            let previous = split(&committed.metadata).1?;
            (previous != current).then(|| (partition.clone(), previous.to_owned()))
        };
        committed.iter().filter_map(previous).collect()
    }

    /// Reports the previous destinations. It then commits their offsets for the current one, so that
    /// an idle partition does not report a dismissed problem again.
    pub(super) async fn report_previous_destinations(&mut self, state: &mut SinkState) {
        let mut offsets = Vec::new();
        for (partition, previous) in std::mem::take(&mut state.previous_destinations) {
            let message = describe_change(&previous, self.destination().unwrap_or_default());
            data_problem::report("TargetChanged", &partition.topic, message);
            offsets.extend(state.committed.get(&partition).map(|offset| (partition, *offset)));
        }
        if offsets.is_empty() {
            return;
        }
        Box::pin(problem_writer::save_before_commit()).await;
        let mut offsets = self.with_metadata(state, offsets);
        // The consumer has not polled yet, so it may not know the ids.
        for (partition, topic_id, ..) in &mut offsets {
            *topic_id = state.topic_ids.get(partition).copied().unwrap_or(*topic_id);
        }
        self.commit_metadata(state, offsets).await;
    }

    /// Marks the offsets of the topics that were written to the shared destination, and that the sink
    /// no longer reads.
    pub(super) async fn mark_removed_topics(&mut self, state: &mut SinkState) {
        if !self.task.shares_destination() {
            return;
        }
        let admin = self.client.admin();
        let group = self.consumer.group_id.clone().unwrap_or_default();
        let read = admin.committed_offsets_with_metadata(&group, false);
        let committed = match self.stop.run_until_cancelled(read).await {
            Some(Ok(committed)) => committed,
            Some(Err(error)) => {
                tracing::warn!(task = %self.errors.id, %error, "cannot check for removed topics");
                return;
            }
            None => return,
        };
        let mut marked = Vec::new();
        for (partition, CommittedOffset { offset, metadata, .. }) in committed {
            let is_read = self.topics.iter().any(|topic| *topic == *partition.topic);
            if !is_read && split(&metadata).1 == self.destination() {
                marked.push((partition, Uuid::ZERO, offset, format!("{metadata}{REMOVED}").into()));
            }
        }
        if !marked.is_empty() {
            self.commit_metadata(state, marked).await;
        }
    }

    /// Commits offsets again with other metadata. After a failure, the next assignment repeats this.
    async fn commit_metadata(
        &mut self,
        state: &mut SinkState,
        offsets: Vec<(TopicPartition, Uuid, i64, Str)>,
    ) {
        if let Err(error) = state.consumer.commit_with_metadata(offsets).await {
            tracing::warn!(task = %self.errors.id, %error, "the offsets were not committed");
        }
    }
}

fn describe_change(previous: &str, current: &str) -> String {
    let previous = previous.strip_suffix(REMOVED).unwrap_or(previous);
    let change = if previous == current {
        format!(
            "the sink has returned to this topic, and other topics may have changed `{current}`"
        )
    } else {
        format!(
            "the sink's destination has changed from `{previous}` to `{current}`, which may lack records"
        )
    };
    format!(
        "{change}. If the destination is correct, dismiss this problem. Otherwise, if the topic still \
         has all records, stop the sink, empty its destination and reset its offsets"
    )
}
