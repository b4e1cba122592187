//! Administration of metadata quorum voters (KIP-853).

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

impl Admin {
    /// Returns the quorum's leader, voters and observers. Brokers before Kafka 3.9 report no
    /// directory ids.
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
        let request = AddRaftVoterRequest {
            // The client identifies the cluster by address only.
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
