//! Requests that the caller builds, for what the other methods do not offer.

use protocol::Request;

use super::{Admin, GroupMemberDescription};
use crate::cluster::{Coordinated, Lane, Retry};
use crate::consumer::decode_assignment;
use crate::{ClientError, TopicPartition};

impl Admin {
    /// The broker that coordinates a group.
    pub async fn coordinator_of(&self, group: &str) -> Result<i32, ClientError> {
        self.client.coordinator(Coordinated::Group, group).await
    }

    /// Sends a request to this broker, or to whichever answers. It is sent again after a failed connection; the error codes in the
    /// response are not looked at.
    pub async fn request<R: Request>(
        &self,
        broker: Option<i32>,
        request: &R,
    ) -> Result<R::Response, ClientError> {
        let Some(broker) = broker else { return self.call(request).await };
        let mut retry = Retry::new(&self.client);
        loop {
            let once = async {
                self.client.fetch_metadata(Some(&[]), false).await?;
                self.client.call_node(broker, Lane::SHARED, request, i16::MAX).await
            };
            match once.await {
                Ok(response) => return Ok(response),
                Err(error) => retry.again(error).await?,
            }
        }
    }
}

impl GroupMemberDescription {
    /// The partitions of a consumer; none if its assignment has another form.
    pub fn assigned_partitions(&self) -> Vec<TopicPartition> {
        decode_assignment(&self.assignment).unwrap_or_default()
    }
}
