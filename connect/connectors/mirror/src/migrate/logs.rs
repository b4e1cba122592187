//! The offsets of each partition on both clusters.

use std::collections::BTreeMap;
use std::ops::Range;

use client::{Admin, ClientError, TopicPartition};

use super::topics::Topic;
use super::{MigrateError, Migration};
use crate::error::{ClusterError, ErrorContext};
use crate::source::connection::bounds;

/// One partition on both clusters.
#[derive(Clone, Debug)]
pub(super) struct Log {
    pub(super) source: Range<i64>,
    /// The source's last stable offset.
    pub(super) last_stable_offset: i64,
    pub(super) target: Range<i64>,
    pub(super) is_importing: bool,
    pub(super) is_compacted: bool,
}

pub(super) type Logs = BTreeMap<TopicPartition, Log>;

impl Log {
    /// Returns the offsets that can be read on both clusters.
    pub(super) fn overlap(&self) -> Range<i64> {
        self.source.start.max(self.target.start)..self.last_stable_offset.min(self.target.end)
    }

    pub(super) fn is_behind(&self) -> bool {
        self.target.end < self.source.end
    }

    pub(super) fn total_offsets(&self) -> u64 {
        u64::try_from(self.source.end - self.source.start).unwrap_or(0)
    }

    pub(super) fn remaining_offsets(&self) -> u64 {
        u64::try_from(self.source.end - self.source.start.max(self.target.end)).unwrap_or(0)
    }
}

impl Migration {
    pub(super) async fn logs(&self, topics: &[Topic]) -> Result<Logs, MigrateError> {
        let all = topics
            .iter()
            .flat_map(|topic| topic.partitions().map(move |partition| (partition, topic)));
        self.partition_logs(all.collect()).await
    }

    /// Reads the offsets in an order in which none can legitimately exceed the next: the target's
    /// end, the source's last stable offset, and the source's end.
    pub(super) async fn partition_logs(
        &self,
        partitions: Vec<(TopicPartition, &Topic)>,
    ) -> Result<Logs, MigrateError> {
        let ids: Vec<TopicPartition> =
            partitions.iter().map(|(partition, _)| partition.clone()).collect();
        let mut targets = offset_bounds(&self.target.admin(), &ids, "target").await?;
        let stable_offsets = self.source.admin().last_stable_offsets(&ids).await;
        let mut sources = offset_bounds(&self.source.admin(), &ids, "source").await?;
        let mut logs = Logs::new();
        for ((partition, topic), (_, last_stable_offset)) in
            partitions.into_iter().zip(stable_offsets)
        {
            let action = format!("list the offsets of {partition}");
            let bounds = sources.remove(&partition).zip(targets.remove(&partition));
            let (source, target) =
                bounds.ok_or(ClientError::Incomplete("the partition")).context(&action)?;
            let (is_importing, is_compacted) = (topic.is_importing(), topic.is_compacted());
            if is_importing && target.end > source.end {
                let (copied, offset) = (target.end, source.end);
                return Err(MigrateError::Truncated { partition, copied, offset });
            }
            let last_stable_offset = last_stable_offset.context(&action)?;
            logs.insert(
                partition,
                Log { source, last_stable_offset, target, is_importing, is_compacted },
            );
        }
        Ok(logs)
    }

    /// Deletes the records from the target that the source has deleted. This replaces retention,
    /// which is suspended during an import.
    pub(super) async fn trim(&self, topics: &[Topic], logs: &Logs) -> Result<(), ClusterError> {
        // Brokers reject DeleteRecords under any other policy.
        let has_delete_policy = |topic: &&Topic| {
            topic.target.as_ref().is_some_and(|target| target.has_policy("delete"))
        };
        let new_start = |partition: TopicPartition| {
            let log = logs.get(&partition).filter(|log| log.is_importing)?;
            let start = log.source.start.min(log.target.end);
            (start > log.target.start).then_some((partition, start))
        };
        let partitions = topics.iter().filter(has_delete_policy).flat_map(Topic::partitions);
        let desired: Vec<_> = partitions.filter_map(new_start).collect();
        let results = self.target.admin().delete_records(&desired).await;
        for (partition, result) in results.context("advance log start offsets on the target")? {
            let action = format!("advance the log start offset of {partition} on the target");
            result.map_err(ClientError::from).context(action)?;
        }
        Ok(())
    }
}

/// Returns the offsets from the log start to the high watermark.
pub(super) async fn offset_bounds(
    admin: &Admin,
    partitions: &[TopicPartition],
    side: &str,
) -> Result<BTreeMap<TopicPartition, Range<i64>>, ClusterError> {
    let range = |(partition, found): (TopicPartition, Result<(i64, i64), ClientError>)| {
        let action = format!("list the offsets of {partition} on the {side}");
        found.context(action).map(|(start, end)| (partition, start..end))
    };
    bounds(admin, &Vec::from_iter(partitions)).await.into_iter().map(range).collect()
}
