//! The windows of one key go to one partition of an output topic, as with Kafka's `WindowedStreamPartitioner`.

use super::error::SessionError;
use super::results::Results;
use super::thread::StreamThread;
use client::{ProduceError, partition_for_key};

impl StreamThread {
    pub(super) fn partition_windowed_keys(
        &self,
        results: &mut Results,
    ) -> Result<(), SessionError> {
        for (topic, window_bytes) in self.workshop.topology.windowed_outputs() {
            let outputs = results.records.iter_mut();
            let mut outputs = outputs
                .filter(|output| output.topic == *topic && output.partition.is_none())
                .peekable();
            if outputs.peek().is_none() {
                continue;
            }
            let metadata = self.workshop.wait(self.workshop.client.topic(topic))?;
            let partitions = metadata.map_err(ProduceError::Metadata)?.partitions.len();
            let partitions = i32::try_from(partitions).unwrap_or(i32::MAX);
            for output in outputs {
                let key = output
                    .key
                    .as_ref()
                    .and_then(|key| key.get(..key.len().checked_sub(window_bytes)?));
                output.partition = key.map(|key| partition_for_key(key, partitions));
            }
        }
        Ok(())
    }
}
