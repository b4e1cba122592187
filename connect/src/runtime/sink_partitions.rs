//! Which partitions a sink task has, and how far they are committed.
//!
//! They change only inside [`SinkRun::rebalance`] and [`SinkRun::follow_topics`]: what was put is flushed before partitions
//! are given up, and nothing of a new partition is put before the task has said where to begin.

use client::{CommitError, ConsumerRecord, RebalanceEvent, TopicPartition};

use super::sink_task::{BACK_OFF, SinkRun, Standing};
use super::source_task::wait;
use crate::api::{ConnectError, OpenedPartition, SinkOffsets};

impl SinkRun {
    /// Follows a rebalance. Returns the partitions that begin elsewhere than at the committed offset.
    pub(super) async fn rebalance(
        &mut self,
        at: &mut Standing,
        event: RebalanceEvent,
    ) -> Result<Vec<TopicPartition>, ConnectError> {
        match event {
            RebalanceEvent::Revoked(_) => {
                self.give_up_partitions(at, true).await?;
                Ok(Vec::new())
            }
            RebalanceEvent::Lost(_) => {
                self.give_up_partitions(at, false).await?;
                Ok(Vec::new())
            }
            RebalanceEvent::Assigned(partitions) => {
                self.give_up_partitions(at, false).await?;
                self.open(at, partitions).await
            }
        }
    }

    async fn open(
        &mut self,
        at: &mut Standing,
        partitions: Vec<TopicPartition>,
    ) -> Result<Vec<TopicPartition>, ConnectError> {
        if partitions.is_empty() {
            return Ok(Vec::new());
        }
        let committed = loop {
            match at.consumer.committed(&partitions).await {
                Ok(committed) => break committed,
                Err(CommitError::Client(error)) if error.is_retriable() => {
                    tracing::warn!(task = %self.errors.id, %error, "no committed offsets; trying again");
                    if !wait(&self.stop, BACK_OFF).await {
                        return Ok(partitions);
                    }
                }
                Err(error) => {
                    let error = format!("cannot read the committed offsets: {error}");
                    return Err(ConnectError::Fatal(error));
                }
            }
        };
        at.committed = committed.into_iter().collect();
        at.put.clear();
        at.open = partitions.clone();
        if at.held {
            at.consumer.pause(&partitions);
        }
        self.begin(at, partitions).await
    }

    /// Gives the task partitions, which begin at their committed offsets unless it wants something else. Returns those
    /// that begin elsewhere.
    async fn begin(
        &mut self,
        at: &mut Standing,
        partitions: Vec<TopicPartition>,
    ) -> Result<Vec<TopicPartition>, ConnectError> {
        for partition in &partitions {
            if let Some(id) = at.consumer.topic_id(partition) {
                at.topic_ids.insert(partition.clone(), id);
            }
        }
        let opened = partitions.into_iter().map(|partition| OpenedPartition {
            committed: at.committed.get(&partition).copied(),
            partition,
        });
        let opened: Vec<OpenedPartition> = opened.collect();
        let starts = self.task.open(&opened).await?;
        for (partition, offset) in &starts {
            at.consumer
                .seek(partition, *offset)
                .map_err(|e| ConnectError::fatal(format!("cannot go to the offset: {e}")))?;
        }
        let moved = starts.keys().cloned().collect();
        // A start ahead of the committed offset is flushed already, and is to be committed.
        at.put.extend(starts);
        Ok(moved)
    }

    /// Before the first records of a topic that was deleted and created again under the same name: the task gives up the
    /// old topic's partitions, and opens those of the new one, where none of the old offsets count. Returns the partitions
    /// that the task wants to read from elsewhere.
    pub(super) async fn follow_topics(
        &mut self,
        at: &mut Standing,
        records: &[ConsumerRecord],
    ) -> Result<Vec<TopicPartition>, ConnectError> {
        let replaced = at.take_replaced(records);
        if replaced.is_empty() {
            return Ok(Vec::new());
        }
        tracing::warn!(task = %self.errors.id, ?replaced,
            "the topic was deleted and created again: it is read from its beginning");
        let mut ended = self.flush(at).await?;
        ended.retain(|partition, _| replaced.contains(partition));
        // There is nowhere to commit them any more. The task must not take them for a start that Kafka does not know yet.
        self.task.committed(&ended);
        at.put.retain(|partition, _| !replaced.contains(partition));
        at.committed.retain(|partition, _| !replaced.contains(partition));
        self.task.close(&replaced).await?;
        self.begin(at, replaced).await
    }

    pub(super) async fn give_up_partitions(
        &mut self,
        at: &mut Standing,
        commit: bool,
    ) -> Result<(), ConnectError> {
        if at.open.is_empty() {
            return Ok(());
        }
        at.again = None;
        if commit {
            self.commit(at).await?;
        }
        self.write_dead_letters().await?;
        let open = std::mem::take(&mut at.open);
        at.topic_ids.clear();
        at.put.clear();
        at.committed.clear();
        self.task.close(&open).await
    }

    /// Lets the task flush. Returns the offsets that may be committed.
    async fn flush(&mut self, at: &Standing) -> Result<SinkOffsets, ConnectError> {
        self.write_dead_letters().await?;
        let ready = self.task.pre_commit(&at.put).await?;
        // Of records that the task could not flush.
        self.write_dead_letters().await?;
        Ok(ready)
    }

    /// Waits until all dead letters are written. A task may itself remember the offsets that it is given, and begin behind them
    /// when it starts again: so this comes before it flushes and before it gives up partitions.
    async fn write_dead_letters(&mut self) -> Result<(), ConnectError> {
        match &self.errors.dead_letters {
            Some(letters) => letters.flush().await,
            None => Ok(()),
        }
    }

    /// Flushes, and commits what is new since the last commit.
    pub(super) async fn commit(&mut self, at: &mut Standing) -> Result<(), ConnectError> {
        if at.uncommitted(&at.put).is_empty() {
            return Ok(());
        }
        let ready = self.flush(at).await?;
        let offsets = at.uncommitted(&ready);
        match at.consumer.commit(&offsets).await {
            Ok(()) => {
                self.task.committed(&ready);
                at.committed.extend(ready);
            }
            // The next commit makes up for it; after a rebalance the new owner begins at the last one.
            Err(error) => {
                tracing::warn!(task = %self.errors.id, %error, "the offsets were not committed");
            }
        }
        Ok(())
    }
}

impl Standing {
    /// Nothing more has come. Behind the last record there may be what no reader is shown: the marker of a transaction, or records of one
    /// that was aborted. It is committed too, as others judge by that whether the connector has written everything.
    pub(super) fn pass_hidden(&mut self) {
        for partition in &self.open {
            let known = self.put.get(partition).or_else(|| self.committed.get(partition));
            let position = self.consumer.position(partition);
            if let Some(position) = position.filter(|position| position > known.unwrap_or(&0)) {
                self.put.insert(partition.clone(), position);
            }
        }
    }

    /// Those offsets that are not committed yet.
    fn uncommitted(&self, offsets: &SinkOffsets) -> Vec<(TopicPartition, i64)> {
        let new = |(partition, offset): &(&TopicPartition, &i64)| {
            self.committed.get(*partition) != Some(*offset)
        };
        let new = offsets.iter().filter(new);
        new.map(|(partition, offset)| (partition.clone(), *offset)).collect()
    }

    /// Partitions whose records are of another topic than those before, though its name is the same.
    fn take_replaced(&mut self, records: &[ConsumerRecord]) -> Vec<TopicPartition> {
        let same = |a: &ConsumerRecord, b: &ConsumerRecord| {
            (a.partition, &a.topic) == (b.partition, &b.topic)
        };
        let mut replaced = Vec::new();
        for record in records.chunk_by(same).filter_map(<[_]>::first) {
            let partition = record.topic_partition();
            let Some(id) = self.consumer.topic_id(&partition) else { continue };
            let before = self.topic_ids.insert(partition.clone(), id);
            if before.is_some_and(|before| before != id) {
                replaced.push(partition);
            }
        }
        replaced
    }
}
