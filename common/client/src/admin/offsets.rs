//! Offsets of partitions, and of groups.

use std::collections::{BTreeMap, HashMap};

use protocol::messages::DeleteRecordsRequest;
use protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use protocol::{Str, Uuid};

use super::{Admin, share_offsets};
use crate::cluster::{self, Lane};
use crate::group::commit::{Position, commit};
use crate::group::coordinator::Coordinator;
use crate::group::{MemberGeneration, offsets};
use crate::types::by_topic;
use crate::{ApiError, ClientError, CommittedOffset, Isolation, TopicPartition};

/// The offset to look up in a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OffsetSpec {
    /// The log start offset.
    Earliest,
    /// The end: the offset of the next record.
    Latest,
    /// The offset of the record with the largest timestamp.
    MaxTimestamp,
    /// The first offset with at least this timestamp (milliseconds since the Unix epoch), or -1.
    Timestamp(i64),
}

impl OffsetSpec {
    fn code(self) -> i64 {
        match self {
            Self::Latest => -1,
            Self::Earliest => -2,
            Self::MaxTimestamp => -3,
            Self::Timestamp(ms) => ms,
        }
    }
}

/// Result of an offset lookup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListedOffset {
    /// The offset; -1 when there is none.
    pub offset: i64,
    /// Record timestamp in milliseconds since the Unix epoch. -1 unless looked up by time.
    pub timestamp_ms: i64,
}

/// Result of an offset lookup, with the leader epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct OffsetWithEpoch {
    /// The offset; -1 when there is none.
    pub offset: i64,
    /// Record timestamp in milliseconds since the Unix epoch. -1 unless looked up by time.
    pub timestamp_ms: i64,
    /// Leader epoch of the record at or after the offset, or -1 if not reported.
    pub leader_epoch: i32,
}

impl Admin {
    /// Looks up partition offsets. Results are in request order.
    pub async fn list_offsets(
        &self,
        partitions: &[(TopicPartition, OffsetSpec)],
    ) -> Vec<(TopicPartition, Result<ListedOffset, ClientError>)> {
        let without_epoch = |listed_offset: OffsetWithEpoch| ListedOffset {
            offset: listed_offset.offset,
            timestamp_ms: listed_offset.timestamp_ms,
        };
        let listed = self.list_offsets_with_epochs(partitions).await;
        listed
            .into_iter()
            .map(|(partition, listed_offset)| (partition, listed_offset.map(without_epoch)))
            .collect()
    }

    /// As [`Admin::list_offsets`], with the leader epoch of each offset.
    pub async fn list_offsets_with_epochs(
        &self,
        partitions: &[(TopicPartition, OffsetSpec)],
    ) -> Vec<(TopicPartition, Result<OffsetWithEpoch, ClientError>)> {
        let partitions: Vec<_> =
            partitions.iter().map(|(p, spec)| (p.clone(), spec.code())).collect();
        self.client.offsets_at(&partitions, 0).await
    }

    /// Looks up offsets with one request to `leader`. Unlike [`Admin::list_offsets`], it does not
    /// wait for an unavailable partition.
    pub async fn list_offsets_at(
        &self,
        leader: i32,
        specs: &[(TopicPartition, OffsetSpec)],
        isolation: Isolation,
    ) -> Result<Vec<(TopicPartition, Result<ListedOffset, ApiError>)>, ClientError> {
        let timestamps: Vec<_> = specs.iter().map(|(p, spec)| (p.clone(), spec.code())).collect();
        let timeout_ms = self.client.config().request_timeout_ms;
        let request = cluster::offsets::request(&timestamps, |_| -1, isolation.code(), timeout_ms);
        let mut results = Vec::new();
        for topic in self.request(Some(leader), &request).await?.topics {
            let name = Str::copy(&topic.name);
            results.extend(topic.partitions.iter().map(|p| {
                let offset = ListedOffset { offset: p.offset, timestamp_ms: p.timestamp };
                let result = ApiError::check_topic(p.error_code, &name).map(|()| offset);
                (TopicPartition::new(name.clone(), p.partition_index), result)
            }));
        }
        Ok(results)
    }

    /// Returns the last stable offset of each partition: the first offset of its oldest open
    /// transaction, or its end. Results are in request order.
    pub async fn last_stable_offsets(
        &self,
        partitions: &[TopicPartition],
    ) -> Vec<(TopicPartition, Result<i64, ClientError>)> {
        let latest = OffsetSpec::Latest.code();
        let specs: Vec<_> = partitions.iter().map(|p| (p.clone(), latest)).collect();
        let listed = self.client.offsets_at(&specs, Isolation::ReadCommitted.code()).await;
        listed
            .into_iter()
            .map(|(partition, listed_offset)| (partition, listed_offset.map(|f| f.offset)))
            .collect()
    }

    /// Returns the end offset of `leader_epoch`, or of the latest earlier epoch, or -1 if the log
    /// has not reached it. Records read in that epoch beyond this offset have been lost.
    pub async fn end_of_epoch(
        &self,
        partition: &TopicPartition,
        leader_epoch: i32,
    ) -> Result<i64, ClientError> {
        self.client.end_of_epoch_with_retries(partition, leader_epoch).await
    }

    /// Returns all committed offsets of a group, or the start offsets of a share group.
    pub async fn committed_offsets(
        &self,
        group: &str,
    ) -> Result<BTreeMap<TopicPartition, i64>, ClientError> {
        let committed = self.committed_offsets_with_metadata(group, false).await?;
        Ok(committed.into_iter().map(|(partition, entry)| (partition, entry.offset)).collect())
    }

    /// Like [`Admin::committed_offsets`], with each offset's leader epoch and metadata. With
    /// `require_stable`, waits for pending transactional commits.
    pub async fn committed_offsets_with_metadata(
        &self,
        group: &str,
        require_stable: bool,
    ) -> Result<BTreeMap<TopicPartition, CommittedOffset>, ClientError> {
        let coordinator = Coordinator::new(&self.client, group);
        let committed = offsets::fetch(&coordinator, None, require_stable).await?;
        if committed.is_empty() {
            return Box::pin(share_offsets::as_committed(&coordinator)).await;
        }
        Ok(committed.into_iter().collect())
    }

    /// Commits offsets for a group that has no members. A share group needs
    /// [`Admin::alter_share_group_offsets`].
    pub async fn alter_offsets(
        &self,
        group: &str,
        offsets: &[(TopicPartition, i64)],
    ) -> Result<(), ClientError> {
        let offsets = offsets.iter().map(|(p, offset)| (p.clone(), *offset, Str::EMPTY));
        self.alter_offsets_with_metadata(group, offsets.collect()).await
    }

    /// Like [`Admin::alter_offsets`], with a text to store next to each offset.
    pub async fn alter_offsets_with_metadata(
        &self,
        group: &str,
        offsets: Vec<(TopicPartition, i64, Str)>,
    ) -> Result<(), ClientError> {
        let coordinator = Coordinator::new(&self.client, group);
        let position = |(partition, offset, metadata)| Position {
            partition,
            topic_id: Uuid::ZERO,
            offset,
            leader_epoch: -1,
            metadata,
        };
        let positions = offsets.into_iter().map(position).collect();
        commit(&coordinator, &MemberGeneration::NON_MEMBER, None, positions).await
    }

    /// Deletes the records before each offset (-1 for all). Returns the new log start offsets.
    pub async fn delete_records(
        &self,
        before: &[(TopicPartition, i64)],
    ) -> Result<Vec<(TopicPartition, Result<i64, ApiError>)>, ClientError> {
        let mut by_leader: HashMap<i32, Vec<&(TopicPartition, i64)>> = HashMap::new();
        for entry in before {
            let leader = self.client.leader(&entry.0).await?;
            by_leader.entry(leader).or_default().push(entry);
        }
        // The leader waits for its followers, which must not block other requests.
        let lane = self.client.new_lane();
        let deleted = self.delete_at_leaders(lane, by_leader).await;
        self.client.close_lane(lane);
        deleted
    }

    async fn delete_at_leaders(
        &self,
        lane: Lane,
        by_leader: HashMap<i32, Vec<&(TopicPartition, i64)>>,
    ) -> Result<Vec<(TopicPartition, Result<i64, ApiError>)>, ClientError> {
        let mut results = Vec::new();
        for (leader, specs) in by_leader {
            let entries = specs.into_iter().map(|(p, offset)| {
                let part = DeleteRecordsPartition { partition_index: p.partition, offset: *offset };
                (p.topic.clone(), part)
            });
            let request = DeleteRecordsRequest {
                topics: by_topic(entries)
                    .into_iter()
                    .map(|(name, partitions)| DeleteRecordsTopic { name, partitions })
                    .collect(),
                timeout_ms: self.timeout_ms(),
            };
            let response = self.client.call_node(leader, lane, &request, i16::MAX).await?;
            for topic in response.topics {
                let name = Str::copy(&topic.name);
                results.extend(topic.partitions.iter().map(|p| {
                    let result = ApiError::check(p.error_code).map(|()| p.low_watermark);
                    (TopicPartition::new(name.clone(), p.partition_index), result)
                }));
            }
        }
        Ok(results)
    }
}
