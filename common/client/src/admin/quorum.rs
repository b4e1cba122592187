//! Administration of metadata quorum voters (KIP-853).

use protocol::messages::describe_quorum_request::{PartitionData, TopicData};
use protocol::messages::describe_quorum_response::{self, ReplicaState};
use protocol::messages::{
    AddRaftVoterRequest, DescribeQuorumRequest, RemoveRaftVoterRequest, add_raft_voter_request,
};
use protocol::{Str, Uuid};

use super::Admin;
use crate::{ApiError, ClientError};

/// Kafka's name of the metadata log as a topic; it has one partition.
const METADATA_TOPIC: &str = "__cluster_metadata";

const CHANGE_TIMEOUT_MS: i32 = 5_000;

/// A current or prospective voter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RaftVoter {
    /// Node id.
    pub id: i32,
    /// Data directory id. A node with a new disk is a different voter.
    pub directory_id: Uuid,
}

impl From<ReplicaState> for RaftVoter {
    fn from(state: ReplicaState) -> Self {
        Self { id: state.replica_id, directory_id: state.replica_directory_id }
    }
}

/// The metadata quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumDescription {
    /// The leader's node id; -1 when not known.
    pub leader_id: i32,
    /// Nodes that vote.
    pub voters: Vec<RaftVoter>,
    /// Nodes that only follow.
    pub observers: Vec<RaftVoter>,
}

/// Replication state of the metadata quorum.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct QuorumInfo {
    /// The leader, the high watermark and the progress of each replica.
    pub log: describe_quorum_response::PartitionData,
    /// Listeners of the nodes. Empty before Kafka 3.9.
    pub nodes: Vec<describe_quorum_response::Node>,
}

impl Admin {
    /// Like [`Admin::describe_metadata_quorum`], with each node's progress and listeners.
    pub async fn describe_quorum_replication(&self) -> Result<QuorumInfo, ClientError> {
        let partitions = vec![PartitionData { partition_index: 0 }];
        let topic = TopicData { topic_name: Str::from(METADATA_TOPIC), partitions };
        let response = self.call(&DescribeQuorumRequest { topics: vec![topic] }).await?;
        ApiError::check_with(response.error_code, response.error_message.as_ref())?;
        let log = response.topics.into_iter().flat_map(|topic| topic.partitions).next();
        let log = log.unwrap_or_default();
        ApiError::check_with(log.error_code, log.error_message.as_ref())?;
        Ok(QuorumInfo { log, nodes: response.nodes })
    }

    /// Returns the quorum's leader, voters and observers. Brokers before Kafka 3.9 report no
    /// directory ids.
    pub async fn describe_metadata_quorum(&self) -> Result<QuorumDescription, ClientError> {
        let log = self.describe_quorum_replication().await?.log;
        let replicas = |states: Vec<ReplicaState>| states.into_iter().map(RaftVoter::from);
        Ok(QuorumDescription {
            leader_id: log.leader_id,
            voters: replicas(log.current_voters).collect(),
            observers: replicas(log.observers).collect(),
        })
    }

    /// Promotes an observer, reachable at `host:port`, to a voter.
    pub async fn add_raft_voter(
        &self,
        voter: &RaftVoter,
        host: &str,
        port: u16,
    ) -> Result<(), ClientError> {
        let listener = add_raft_voter_request::Listener {
            name: Str::from("CONTROLLER"),
            host: Str::copy(host),
            port,
        };
        self.add_raft_voter_with_listeners(voter, vec![listener], CHANGE_TIMEOUT_MS).await
    }

    /// Like [`Admin::add_raft_voter`], with the voter's listeners and the time that the controller
    /// may take.
    pub async fn add_raft_voter_with_listeners(
        &self,
        voter: &RaftVoter,
        listeners: Vec<add_raft_voter_request::Listener>,
        timeout_ms: i32,
    ) -> Result<(), ClientError> {
        let request = AddRaftVoterRequest {
            // The client identifies the cluster by address only.
            cluster_id: None,
            timeout_ms,
            voter_id: voter.id,
            voter_directory_id: voter.directory_id,
            listeners,
            ..Default::default()
        };
        let response = self.call(&request).await?;
        Ok(ApiError::check_with(response.error_code, response.error_message.as_ref())?)
    }

    /// Makes a voter of the metadata quorum an observer.
    pub async fn remove_raft_voter(&self, voter: &RaftVoter) -> Result<(), ClientError> {
        let request = RemoveRaftVoterRequest {
            cluster_id: None,
            voter_id: voter.id,
            voter_directory_id: voter.directory_id,
        };
        let response = self.call(&request).await?;
        Ok(ApiError::check_with(response.error_code, response.error_message.as_ref())?)
    }
}
