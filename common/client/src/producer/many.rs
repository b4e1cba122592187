//! Takes many records at a time: the locks, a topic's metadata and a partition's queue are looked up once for a run of them.

use std::sync::Arc;

use super::accumulator::Accumulator;
use super::{Deliveries, Delivery, ProduceError, Producer, ProducerRecord, Shared};
use crate::{TopicMetadata, TopicPartition};

/// Records that are taken under one lock, for which the task that sends batches may be waiting.
const MAX_RUN: usize = 512;

/// A topic that a run writes to.
struct Target {
    topic: Arc<TopicMetadata>,
    /// The queues of the partitions that the run has written to.
    queues: Vec<Option<usize>>,
}

impl Producer {
    /// Takes records in order, as [`Producer::send`] for each would, at a fraction of its cost. It adds each one that it has taken to
    /// `deliveries`, which must be used with this producer alone.
    ///
    /// # Errors
    /// That of the first record that is not taken; nor are those behind it.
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
    /// Takes the first records, up to one that would have to wait: for room, for metadata or for the transaction's coordinator.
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
            // The batch owns the room until it is done.
            room.forget();
            if appended.wake {
                self.wake.notify_one();
            }
            deliveries.push(appended.place, || accumulator.done(appended.place.batch))?;
        }
        Ok(())
    }

    /// `None` while the record's topic is not known.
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
    /// `None` for a partition that has to be added to the transaction first.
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
