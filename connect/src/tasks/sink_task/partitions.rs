//! Partition assignment of a sink task.
//!
//! The assignment changes only in [`SinkLoop::rebalance`] and
//! [`SinkLoop::handle_recreated_topics`]. Records are flushed before revocation, and a new
//! partition delivers nothing until the task has chosen its start offset.
//!
//! Tracks topic IDs to detect recreated topics.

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
        at: &mut SinkState,
        event: RebalanceEvent,
    ) -> Result<Vec<TopicPartition>, ConnectError> {
        match event {
            RebalanceEvent::Revoked(_) => {
                self.revoke_partitions(at, true).await?;
                Ok(Vec::new())
            }
            RebalanceEvent::Lost(_) => {
                self.revoke_partitions(at, false).await?;
                Ok(Vec::new())
            }
            RebalanceEvent::Assigned(partitions) => {
                self.revoke_partitions(at, false).await?;
                self.open(at, partitions).await
            }
        }
    }

    async fn open(
        &mut self,
        at: &mut SinkState,
        partitions: Vec<TopicPartition>,
    ) -> Result<Vec<TopicPartition>, ConnectError> {
        at.supervision.progress.begin(Step::Start);
        if partitions.is_empty() {
            return Ok(Vec::new());
        }
        let Some(mut committed) = self.read_committed(at, &partitions).await? else {
            return Ok(partitions);
        };
        loop {
            if !self.fetch_topic_ids(at, &partitions).await? {
                return Ok(partitions);
            }
            at.committed = committed;
            at.put.clear();
            at.open = partitions.clone();
            if at.held {
                at.consumer.pause(&partitions);
            }
            // A task that times out here is restarted before it counts as stalled.
            self.reporter.note(Some("starting: opening partitions in the sink".to_owned())).await;
            let moved = self.begin(at, partitions.clone()).await?;
            self.reporter.note(None).await;
            // A task may compare offsets with its external system. If this process paused in
            // between, another task may have advanced, and the stale offsets would look like a
            // reset.
            let now = self.read_committed(at, &partitions).await?;
            if now.as_ref() == Some(&at.committed) {
                return Ok(moved);
            }
            // Do this even when stopping, or the commit would include records that were never put.
            self.revoke_partitions(at, false).await?;
            let Some(now) = now else { return Ok(partitions) };
            committed = now;
        }
    }

    /// `None` if the task is stopped meanwhile.
    async fn read_committed(
        &mut self,
        at: &mut SinkState,
        partitions: &[TopicPartition],
    ) -> Result<Option<SinkOffsets>, ConnectError> {
        loop {
            match at.consumer.committed(partitions).await {
                Ok(committed) => return Ok(Some(committed.into_iter().collect())),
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
        at: &mut SinkState,
        partitions: Vec<TopicPartition>,
    ) -> Result<Vec<TopicPartition>, ConnectError> {
        for partition in &partitions {
            if let Some(id) = at.consumer.topic_id(partition) {
                at.topic_ids.insert(partition.clone(), id);
            }
            if let Some(id) = at.topic_ids.get(partition) {
                self.task.set_topic_id(partition, &id.to_string());
            }
        }
        let opened = partitions.into_iter().map(|partition| OpenedPartition {
            committed: at.committed.get(&partition).copied(),
            partition,
        });
        let opened: Vec<OpenedPartition> = opened.collect();
        at.supervision.check_ownership().await;
        let mut starts = self.task.open(&opened).await?;
        starts.retain(|partition, _| !at.is_recreated(partition));
        for (partition, offset) in &starts {
            at.consumer
                .seek(partition, *offset)
                .map_err(|e| ConnectError::fatal(format!("cannot seek to the offset: {e}")))?;
        }
        let moved = starts.keys().cloned().collect();
        // A start ahead of the committed offset is already flushed and must be committed.
        at.put.extend(starts);
        Ok(moved)
    }

    pub(super) async fn revoke_partitions(
        &mut self,
        at: &mut SinkState,
        commit: bool,
    ) -> Result<(), ConnectError> {
        if at.open.is_empty() {
            return Ok(());
        }
        at.retry_batch = None;
        if commit {
            self.commit(at).await?;
        }
        self.write_dead_letters().await?;
        let open = std::mem::take(&mut at.open);
        at.topic_ids.clear();
        at.put.clear();
        at.committed.clear();
        at.supervision.check_ownership().await;
        self.task.close(&open).await
    }

    /// Fetches topic IDs from the brokers. Returns `false` if the task is stopped first.
    ///
    /// The client may have cached the ID of a topic that was deleted while other tasks owned its
    /// partitions. With a stale ID, the task would reread the new topic or miss other tasks'
    /// output, so it restarts.
    pub(super) async fn fetch_topic_ids(
        &mut self,
        at: &mut SinkState,
        partitions: &[TopicPartition],
    ) -> Result<bool, ConnectError> {
        let names: BTreeSet<_> = partitions.iter().map(|one| one.topic.clone()).collect();
        let (names, admin) = (Vec::from_iter(names), self.client.admin());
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
            let topic_partitions = partitions.iter().filter(|one| *one.topic == *topic.name);
            at.topic_ids.extend(topic_partitions.map(|one| (one.clone(), topic.topic_id)));
        }
        match partitions.iter().find(|one| at.is_recreated(one)) {
            Some(one) => Err(ConnectError::Retriable(format!(
                "the topic {} was deleted and created again",
                one.topic
            ))),
            None => Ok(true),
        }
    }

    /// Closes the old partitions of a recreated topic and opens the new ones, discarding old
    /// offsets. Runs before the first new records. Returns the partitions whose start offset the
    /// task overrides.
    pub(super) async fn handle_recreated_topics(
        &mut self,
        at: &mut SinkState,
        records: &[ConsumerRecord],
    ) -> Result<Vec<TopicPartition>, ConnectError> {
        let replaced = at.take_recreated(records);
        if replaced.is_empty() {
            return Ok(Vec::new());
        }
        tracing::warn!(task = %self.errors.id, ?replaced,
            "the topic was deleted and created again: it is read from its beginning");
        let mut ended = self.flush(at).await?;
        ended.retain(|partition, _| replaced.contains(partition));
        for partition in &replaced {
            let (put, written) = (at.put.get(partition), ended.get(partition));
            let written = written.or_else(|| at.committed.get(partition));
            if put > written {
                tracing::warn!(task = %self.errors.id, ?partition, ?written, ?put,
                    "records of the deleted topic are lost: the task had not written them yet");
            }
        }
        // These offsets can no longer be committed, and the task must not treat them as pending.
        self.task.committed(&ended);
        at.put.retain(|partition, _| !replaced.contains(partition));
        at.committed.retain(|partition, _| !replaced.contains(partition));
        self.task.close(&replaced).await?;
        self.begin(at, replaced).await
    }
}
