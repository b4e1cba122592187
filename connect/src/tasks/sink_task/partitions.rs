//! Partition assignment of a sink task.
//!
//! The assignment changes only in [`SinkLoop::rebalance`] and
//! [`SinkLoop::handle_recreated_topics`]. Records are flushed before revocation, and a new
//! partition delivers nothing until the task has chosen its start offset.
//!
//! A recreated topic is detected by its new topic ID.

use std::collections::BTreeSet;

use client::{CommitError, ConsumerRecord, RebalanceEvent, TopicPartition};

use super::SinkLoop;
use super::state::SinkState;
use crate::api::{ConnectError, OpenedPartition, SinkOffsets};
use crate::tasks::failure::{BACKOFF, wait};
use crate::tasks::stall::Step;

impl SinkLoop {
    /// Handles a rebalance. Returns the partitions that do not start at the committed offset.
    pub(super) async fn rebalance(
        &mut self,
        state: &mut SinkState,
        event: RebalanceEvent,
    ) -> Result<Vec<TopicPartition>, ConnectError> {
        match event {
            RebalanceEvent::Revoked(_) => {
                self.revoke_partitions(state, true).await?;
                Ok(Vec::new())
            }
            RebalanceEvent::Lost(_) => {
                self.revoke_partitions(state, false).await?;
                Ok(Vec::new())
            }
            RebalanceEvent::Assigned(partitions) => {
                self.revoke_partitions(state, false).await?;
                self.open(state, partitions).await
            }
        }
    }

    async fn open(
        &mut self,
        state: &mut SinkState,
        partitions: Vec<TopicPartition>,
    ) -> Result<Vec<TopicPartition>, ConnectError> {
        state.supervision.progress.begin(Step::Start);
        if partitions.is_empty() {
            return Ok(Vec::new());
        }
        let Some(mut committed) = self.read_committed(state, &partitions).await? else {
            return Ok(partitions);
        };
        loop {
            if !self.fetch_topic_ids(state, &partitions).await? {
                return Ok(partitions);
            }
            state.committed = committed;
            state.put.clear();
            state.open = partitions.clone();
            if state.is_paused {
                state.consumer.pause(&partitions);
            }
            // A task that times out here is restarted before it counts as stalled.
            self.reporter.note(Some("starting: opening partitions in the sink".to_owned())).await;
            let repositioned = self.begin(state, partitions.clone()).await?;
            self.reporter.note(None).await;
            // A task may compare offsets with its external system. If this process paused in
            // between, another task may have advanced, and the stale offsets would look like a
            // reset.
            let latest = self.read_committed(state, &partitions).await?;
            if latest.as_ref() == Some(&state.committed) {
                self.report_previous_destinations(state).await;
                Box::pin(self.mark_removed_topics(state)).await;
                return Ok(repositioned);
            }
            // Do this even when stopping, or the commit would include records that were never put.
            self.revoke_partitions(state, false).await?;
            let Some(latest) = latest else { return Ok(partitions) };
            committed = latest;
        }
    }

    /// `None` if the task is stopped meanwhile.
    async fn read_committed(
        &mut self,
        state: &mut SinkState,
        partitions: &[TopicPartition],
    ) -> Result<Option<SinkOffsets>, ConnectError> {
        loop {
            match state.consumer.committed_with_metadata(partitions).await {
                Ok(committed) => {
                    self.check_committed(state, &committed)?;
                    state.previous_destinations = self.previous_destinations(&committed);
                    return Ok(Some(
                        committed.into_iter().map(|(id, it)| (id, it.offset)).collect(),
                    ));
                }
                Err(CommitError::Client(error)) if error.is_retriable() => {
                    tracing::warn!(task = %self.errors.id, %error, "no committed offsets; trying again");
                    if !wait(&self.stop, BACKOFF).await {
                        return Ok(None);
                    }
                }
                Err(error) => {
                    let error = format!("cannot read the committed offsets: {error}");
                    return Err(ConnectError::Fatal(error));
                }
            }
        }
    }

    /// Opens partitions in the task. Returns those for which it overrides the committed offset.
    pub(super) async fn begin(
        &mut self,
        state: &mut SinkState,
        partitions: Vec<TopicPartition>,
    ) -> Result<Vec<TopicPartition>, ConnectError> {
        for partition in &partitions {
            if let Some(id) = state.consumer.topic_id(partition) {
                state.topic_ids.insert(partition.clone(), id);
            }
            if let Some(id) = state.topic_ids.get(partition) {
                // A recovered topic keeps its id, but has other records at some offsets.
                let id = match &state.recovery_id {
                    Some(recovery_id) => format!("{id}/{recovery_id}"),
                    None => id.to_string(),
                };
                self.task.set_topic_id(partition, &id);
            }
        }
        let opened = partitions.into_iter().map(|partition| OpenedPartition {
            committed: state.committed.get(&partition).copied(),
            partition,
        });
        let opened: Vec<OpenedPartition> = opened.collect();
        state.supervision.check_ownership().await;
        let mut start_offsets = self.task.open(&opened).await?;
        start_offsets.retain(|partition, _| !state.is_recreated(partition));
        for (partition, offset) in &start_offsets {
            state
                .consumer
                .seek(partition, *offset)
                .map_err(|e| ConnectError::fatal(format!("cannot seek to the offset: {e}")))?;
        }
        let repositioned = start_offsets.keys().cloned().collect();
        // A start ahead of the committed offset is already flushed and must be committed.
        state.put.extend(start_offsets);
        Ok(repositioned)
    }

    pub(super) async fn revoke_partitions(
        &mut self,
        state: &mut SinkState,
        commit: bool,
    ) -> Result<(), ConnectError> {
        if state.open.is_empty() {
            return Ok(());
        }
        state.retry_batch = None;
        if commit {
            self.commit(state).await?;
        }
        self.write_dead_letters().await?;
        let open = std::mem::take(&mut state.open);
        state.topic_ids.clear();
        state.put.clear();
        state.committed.clear();
        state.supervision.check_ownership().await;
        self.task.close(&open).await
    }

    /// Fetches topic IDs from the brokers. Returns `false` if the task is stopped first.
    ///
    /// The client may have cached the ID of a topic that was deleted while other tasks owned its
    /// partitions. With a stale ID, the task would reread the new topic or miss other tasks'
    /// output, so it restarts.
    pub(super) async fn fetch_topic_ids(
        &mut self,
        state: &mut SinkState,
        partitions: &[TopicPartition],
    ) -> Result<bool, ConnectError> {
        let names: BTreeSet<_> =
            partitions.iter().map(|partition| partition.topic.clone()).collect();
        let names = Vec::from_iter(names);
        let admin = self.client.admin();
        self.stop.run_until_cancelled(self.client.refresh_topics(&names)).await;
        let names: Vec<String> = names.iter().map(ToString::to_string).collect();
        let topics = loop {
            match self.stop.run_until_cancelled(admin.describe_topics(&names)).await {
                None => return Ok(false),
                Some(Err(error)) if error.is_retriable() => {
                    tracing::warn!(task = %self.errors.id, %error, "no ids of the topics; trying again");
                    wait(&self.stop, BACKOFF).await;
                }
                // The consumer surfaces any other error.
                Some(topics) => break topics.unwrap_or_default(),
            }
        };
        for topic in topics.iter().filter(|topic| !topic.topic_id.is_zero()) {
            let topic_partitions =
                partitions.iter().filter(|partition| *partition.topic == *topic.name);
            state
                .topic_ids
                .extend(topic_partitions.map(|partition| (partition.clone(), topic.topic_id)));
        }
        match partitions.iter().find(|partition| state.is_recreated(partition)) {
            Some(partition) => Err(ConnectError::Retriable(format!(
                "the topic {} was deleted and created again",
                partition.topic
            ))),
            None => Ok(true),
        }
    }

    /// Closes the old partitions of a recreated topic and opens the new ones, discarding old
    /// offsets. Runs before the first new records. Returns the partitions whose start offset the
    /// task overrides.
    pub(super) async fn handle_recreated_topics(
        &mut self,
        state: &mut SinkState,
        records: &[ConsumerRecord],
    ) -> Result<Vec<TopicPartition>, ConnectError> {
        let replaced = state.take_recreated(records);
        if replaced.is_empty() {
            return Ok(Vec::new());
        }
        tracing::warn!(task = %self.errors.id, ?replaced,
            "the topic was deleted and created again: it is read from its beginning");
        let mut flushed = self.flush(state).await?;
        flushed.retain(|partition, _| replaced.contains(partition));
        for partition in &replaced {
            let put = state.put.get(partition);
            let written = flushed.get(partition);
            let written = written.or_else(|| state.committed.get(partition));
            if put > written {
                tracing::warn!(task = %self.errors.id, ?partition, ?written, ?put,
                    "records of the deleted topic are lost: the task had not written them yet");
            }
        }
        // These offsets can no longer be committed, and the task must not treat them as pending.
        self.task.committed(&flushed);
        state.put.retain(|partition, _| !replaced.contains(partition));
        state.committed.retain(|partition, _| !replaced.contains(partition));
        self.task.close(&replaced).await?;
        self.begin(state, replaced).await
    }
}
