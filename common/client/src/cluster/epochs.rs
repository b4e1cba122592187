//! Log truncation detection with OffsetForLeaderEpoch (KIP-320).

use protocol::messages::OffsetForLeaderEpochRequest;
use protocol::messages::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};

use super::{Client, Lane, Retry};
use crate::{ApiError, ClientError, TopicPartition};

impl Client {
    /// Like [`Client::end_of_epoch`], but finds the current leader and retries.
    pub(crate) async fn end_of_epoch_now(
        &self,
        partition: &TopicPartition,
        epoch: i32,
    ) -> Result<i64, ClientError> {
        let mut retry = Retry::new(self);
        loop {
            let end = match self.leader(partition).await {
                Ok(leader) => {
                    let leader = (leader, self.snapshot().leader_epoch(partition));
                    self.end_of_epoch(partition, leader, epoch).await
                }
                Err(error) => Err(error),
            };
            match end {
                Ok(end) => return Ok(end),
                Err(error) => retry.again(error).await?,
            }
            self.refresh_topics(std::slice::from_ref(&partition.topic)).await;
        }
    }

    /// Asks the leader at `leader_epoch` for the end offset of `epoch` or the latest earlier epoch.
    /// Returns -1 if there is none. Does not retry.
    pub(crate) async fn end_of_epoch(
        &self,
        partition: &TopicPartition,
        (leader, leader_epoch): (i32, i32),
        epoch: i32,
    ) -> Result<i64, ClientError> {
        let asked = OffsetForLeaderPartition {
            partition: partition.partition,
            current_leader_epoch: leader_epoch,
            leader_epoch: epoch,
        };
        let request = OffsetForLeaderEpochRequest {
            replica_id: -1,
            topics: vec![OffsetForLeaderTopic {
                topic: partition.topic.clone(),
                partitions: vec![asked],
            }],
        };
        let response = self.call_node(leader, Lane::SHARED, &request, i16::MAX).await?;
        let mut found = response.topics.into_iter().flat_map(|topic| topic.partitions);
        let found = found.next().ok_or(ClientError::Incomplete("the partition"))?;
        ApiError::check(found.error_code)?;
        Ok(found.end_offset)
    }
}
