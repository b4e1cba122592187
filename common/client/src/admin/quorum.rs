//! Voters of the metadata quorum, as an administrator sees, adds and removes them (KIP-853).

use protocol::messages::describe_quorum_request::{PartitionData, TopicData};
use protocol::messages::describe_quorum_response::ReplicaState;
use protocol::messages::{
    AddRaftVoterRequest, DescribeQuorumRequest, RemoveRaftVoterRequest, add_raft_voter_request,
};
use protocol::{Str, Uuid};

use super::Admin;
use crate::{ApiError, ClientError};

/// Kafka's name of the metadata log as a topic; it has one partition.
const METADATA_TOPIC: &str = "__cluster_metadata";

/// Longest time that the controller may take for a change of the voters, in milliseconds.
const CHANGE_TIMEOUT_MS: i32 = 5_000;

/// A node that votes or should vote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RaftVoter {
    /// Node id.
    pub id: i32,
    /// Id of its data folder: a node with an empty disk is another voter.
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

impl Admin {
    /// Who leads the metadata quorum, who votes, who follows. Brokers before Kafka 3.9 do not say which data folders they have.
    pub async fn describe_metadata_quorum(&self) -> Result<QuorumDescription, ClientError> {
        let partitions = vec![PartitionData { partition_index: 0 }];
        let topic = TopicData { topic_name: Str::from(METADATA_TOPIC), partitions };
        let response = self.call(&DescribeQuorumRequest { topics: vec![topic] }).await?;
        ApiError::check_with(response.error_code, response.error_message.as_ref())?;
        let partition = response.topics.into_iter().flat_map(|topic| topic.partitions).next();
        let partition = partition.unwrap_or_default();
        ApiError::check_with(partition.error_code, partition.error_message.as_ref())?;
        let replicas = |states: Vec<ReplicaState>| states.into_iter().map(RaftVoter::from);
        Ok(QuorumDescription {
            leader_id: partition.leader_id,
            voters: replicas(partition.current_voters).collect(),
            observers: replicas(partition.observers).collect(),
        })
    }

    /// Makes an observer of the metadata quorum a voter, which others reach at `host:port`.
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
        let request = AddRaftVoterRequest {
            // Whichever cluster answers: the client knows it by its address.
            cluster_id: None,
            timeout_ms: CHANGE_TIMEOUT_MS,
            voter_id: voter.id,
            voter_directory_id: voter.directory_id,
            listeners: vec![listener],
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
