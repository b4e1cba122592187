//! Opens partitions and completes the work of earlier tasks.

use connect_api::{ConnectError, OpenedPartition, SinkOffsets};

use super::partition::Partition;
use super::writing::Writing;

impl Writing {
    /// Returns where to begin, also where that is the committed offset: the consumer may have asked
    /// for its position earlier than the worker for these offsets.
    pub(super) async fn open(
        &mut self,
        partitions: &[OpenedPartition],
    ) -> Result<SinkOffsets, ConnectError> {
        for opened in partitions {
            let topic_id = self.topic_ids.remove(&opened.partition);
            let partition = Partition::new(&self.bucket, opened, topic_id);
            self.partitions.insert(opened.partition.clone(), partition);
        }
        self.recover().await?;
        let mut starts = SinkOffsets::new();
        for OpenedPartition { partition, committed } in partitions {
            let Some(Partition { protocol, .. }) = self.partitions.get(partition) else { continue };
            if protocol.starts_before_ledger() {
                tracing::warn!(%partition, ?committed,
                    "rewriting offsets that were already written to the store: the offsets were \
                     reset, the topic was recreated, or uncommitted files were removed");
            }
            starts.extend(protocol.start().map(|start| (partition.clone(), start)));
        }
        Ok(starts)
    }

    /// Retries while attempts make progress, because a restarted task would repeat everything.
    async fn recover(&mut self) -> Result<(), ConnectError> {
        loop {
            let before = self.progress();
            match self.work().await {
                Err(error) if error.is_retriable() && self.progress() > before => {}
                result => return result,
            }
        }
    }

    /// The partitions that are done, and the files that the others have published.
    fn progress(&self) -> (usize, usize) {
        let partitions = || self.partitions.values();
        let done = partitions().filter(|partition| !partition.has_work()).count();
        (done, partitions().map(Partition::published_files).sum())
    }
}
