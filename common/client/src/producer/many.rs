//! Bulk sends, which amortize locking, metadata and queue lookups over a run of records.

use std::sync::Arc;

use super::accumulator::Accumulator;
use super::{Deliveries, Delivery, ProduceError, Producer, ProducerRecord, Shared};
use crate::{TopicMetadata, TopicPartition};

/// Maximum records appended per lock acquisition, to avoid stalling the sender task.
const MAX_RUN: usize = 512;

/// A topic that a run writes to.
struct Target {
    topic: Arc<TopicMetadata>,
    /// The queues of the partitions that the run has written to.
    queues: Vec<Option<usize>>,
}

impl Producer {
    /// Enqueues records in order, more cheaply than calling [`Producer::send`] for each. Adds
    /// accepted records to `deliveries`, which must be used only with this producer.
    ///
    /// # Errors
    /// Returns the error of the first record not accepted. Later records are not enqueued.
    pub async fn send_all(
        &self,
        mut records: &[ProducerRecord],
        deliveries: &mut Deliveries,
    ) -> Result<(), ProduceError> {
        while let Some(first) = records.first() {
            let before = deliveries.len();
            self.shared.take_run(records, deliveries)?;
            if deliveries.len() == before {
                let Delivery { done, place } = self.send_one(first).await?;
                deliveries.push(place, || Ok(done))?;
            }
            records = records.get(deliveries.len() - before..).unwrap_or_default();
        }
        Ok(())
    }
}

impl Shared {
    /// Enqueues records until one would block on buffer space, metadata or the coordinator.
    fn take_run(
        &self,
        records: &[ProducerRecord],
        deliveries: &mut Deliveries,
    ) -> Result<(), ProduceError> {
        let mut partitioner = self.partitioner.lock();
        let mut accumulator = self.accumulator.lock();
        if self.closed.is_cancelled() {
            return Err(ProduceError::Closed);
        }
        let mut targets = Vec::new();
        for record in records.iter().take(MAX_RUN) {
            let size = self.size_of(record)?;
            let permits = u32::try_from(size).unwrap_or(u32::MAX);
            let Ok(room) = self.room.try_acquire_many(permits) else { break };
            let Some(target) = self.target_of(record, &mut targets) else { break };
            let partition = partitioner.partition(record, size, &target.topic, &self.config);
            let Ok(partition) = partition else { break };
            let Some(queue) = target.queue(partition, &mut accumulator) else { break };
            let appended = accumulator.append(queue, target.topic.id, record, size)?;
            // The batch holds the buffer space until it completes.
            room.forget();
            if appended.wake {
                self.wake.notify_one();
            }
            deliveries.push(appended.place, || accumulator.done(appended.place.batch))?;
        }
        Ok(())
    }

    /// Returns `None` while the record's topic is unknown.
    fn target_of<'t>(
        &self,
        record: &ProducerRecord,
        targets: &'t mut Vec<Target>,
    ) -> Option<&'t mut Target> {
        if let Some(known) = targets.iter().position(|target| target.topic.name == record.topic) {
            return targets.get_mut(known);
        }
        let topic = self.client.known_topic(&record.topic)?;
        targets.push(Target { queues: vec![None; topic.partitions.len()], topic });
        targets.last_mut()
    }
}

impl Target {
    /// Returns `None` if the partition must first be added to the transaction.
    fn queue(&mut self, partition: i32, accumulator: &mut Accumulator) -> Option<usize> {
        let queue = self.queues.get_mut(usize::try_from(partition).ok()?)?;
        if queue.is_none() {
            let id = TopicPartition { topic: self.topic.name.clone(), partition };
            if accumulator.transaction.as_ref().is_some_and(|open| open.must_add(&id)) {
                return None;
            }
            *queue = Some(accumulator.queue_of(id));
        }
        *queue
    }
}
