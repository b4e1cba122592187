//! Topics, configs, offsets and groups, as an administrator sees and changes them.
//!
//! Requests that the caller builds, for what the other methods do not offer.
//!
//! Whether a cluster serves transactions.

mod access;
pub(crate) mod configs;
mod consumer_group;
mod groups;
mod offsets;
mod quorum;
mod streams_group;
mod topics;

use protocol::{ErrorCode, Request};

use crate::cluster::{Coordinated, Lane, Retry};
use crate::consumer::decode_assignment;
use crate::{ApiError, Client, ClientError, Node, TopicPartition};

pub use configs::{ConfigEntry, ConfigOp, TopicConfigs};
pub use groups::{GroupDescription, GroupListing, GroupMemberDescription};
pub use offsets::{ListedOffset, OffsetSpec, OffsetWithEpoch};
pub use quorum::{QuorumDescription, RaftVoter};
pub use topics::{NewTopic, PartitionInfo, TopicDescription, TopicListing};

/// Administration of a cluster. Clones share the client's connections.
#[derive(Debug, Clone)]
pub struct Admin {
    client: Client,
}

/// The cluster as a whole.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterDescription {
    /// Its id.
    pub cluster_id: Option<String>,
    /// The broker that takes administrative requests; -1 when not known.
    pub controller_id: i32,
    /// Its brokers, by id.
    pub brokers: Vec<Node>,
}

impl GroupMemberDescription {
    /// The partitions of a consumer; none if its assignment has another form.
    pub fn assigned_partitions(&self) -> Vec<TopicPartition> {
        decode_assignment(&self.assignment).unwrap_or_default()
    }
}

impl Admin {
    pub(crate) fn new(client: Client) -> Self {
        Self { client }
    }

    /// A request to whichever broker answers, tried again while that may help.
    async fn call<R: Request>(&self, request: &R) -> Result<R::Response, ClientError> {
        let mut retry = Retry::new(&self.client);
        loop {
            match self.client.call_any(request).await {
                Ok(response) => return Ok(response),
                Err(e) => retry.again(e).await?,
            }
        }
    }

    /// The cluster's id and brokers.
    pub async fn describe_cluster(&self) -> Result<ClusterDescription, ClientError> {
        let request = protocol::messages::MetadataRequest {
            topics: Some(Vec::new()),
            allow_auto_topic_creation: false,
            ..Default::default()
        };
        let response = self.call(&request).await?;
        let mut brokers: Vec<Node> = response
            .brokers
            .iter()
            .map(|b| Node {
                id: b.node_id,
                host: b.host.to_string(),
                port: b.port,
                rack: b.rack.as_ref().map(ToString::to_string),
            })
            .collect();
        brokers.sort_by_key(|b| b.id);
        Ok(ClusterDescription {
            cluster_id: response.cluster_id.map(|id| id.to_string()),
            controller_id: response.controller_id,
            brokers,
        })
    }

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

    /// Why the brokers serve no transactions with this id, if they say so: they have none, their feature `transaction.version` was never
    /// raised, or the id is not allowed. A coordinator that is only away is waited for.
    pub async fn refusal_of_transactions(
        &self,
        transactional_id: &str,
    ) -> Result<Option<ApiError>, ClientError> {
        let mut retry = Retry::new(&self.client);
        loop {
            match self.client.find_coordinator(Coordinated::Transactions, transactional_id).await {
                Ok(_) => return Ok(None),
                Err(ClientError::Api(error)) if is_refusal(&error) => return Ok(Some(error)),
                Err(error) => retry.again(error).await?,
            }
        }
    }
}

fn is_refusal(error: &ApiError) -> bool {
    match error.code {
        // Release 0.1 answers with the first.
        ErrorCode::INVALID_REQUEST | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED => true,
        ErrorCode::COORDINATOR_NOT_AVAILABLE => {
            error.message.as_ref().is_some_and(|text| text.contains("transaction.version"))
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_coordinator_that_is_away_is_no_refusal() {
        assert!(!is_refusal(&ApiError::new(ErrorCode::COORDINATOR_NOT_AVAILABLE)));
        assert!(is_refusal(&ApiError::new(ErrorCode::INVALID_REQUEST)));
    }
}
