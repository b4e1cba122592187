//! AddRaftVoter and RemoveRaftVoter (KIP-853).

use protocol::messages::{
    AddRaftVoterRequest, AddRaftVoterResponse, RemoveRaftVoterRequest, RemoveRaftVoterResponse,
};
use protocol::{ErrorCode, Str};
use quorum::node::{ChangeVotersError, VoterChange};
use quorum::raft::Voter;

use crate::cluster::{Cluster, QuorumHandle};
use crate::session::RequestContext;

pub(crate) async fn add(
    cluster: &Cluster,
    _ctx: &RequestContext,
    request: AddRaftVoterRequest,
    _version: i16,
) -> AddRaftVoterResponse {
    let voter = Voter { id: request.voter_id, directory_id: request.voter_directory_id };
    let cluster_id = request.cluster_id.as_deref();
    let (error_code, error_message) = change(cluster, cluster_id, VoterChange::Add(voter)).await;
    AddRaftVoterResponse { error_code, error_message, ..Default::default() }
}

pub(crate) async fn remove(
    cluster: &Cluster,
    _ctx: &RequestContext,
    request: RemoveRaftVoterRequest,
    _version: i16,
) -> RemoveRaftVoterResponse {
    let voter = Voter { id: request.voter_id, directory_id: request.voter_directory_id };
    let cluster_id = request.cluster_id.as_deref();
    let (error_code, error_message) = change(cluster, cluster_id, VoterChange::Remove(voter)).await;
    RemoveRaftVoterResponse { error_code, error_message, ..Default::default() }
}

async fn change(
    cluster: &Cluster,
    cluster_id: Option<&str>,
    change: VoterChange,
) -> (i16, Option<Str>) {
    if cluster_id.is_some_and(|id| *id != *cluster.id) {
        return (ErrorCode::INCONSISTENT_CLUSTER_ID.0, None);
    }
    if lacks_directory(&cluster.quorum, change).await {
        let message =
            Str::from("the voter's directory id is needed (directory.id in its meta.properties)");
        return (ErrorCode::INVALID_REQUEST.0, Some(message));
    }
    match cluster.quorum.change_voters(change).await {
        Ok(()) => (0, None),
        Err(error) => {
            let (code, message) = error_code_and_message(error);
            (code.0, Some(Str::from(message)))
        }
    }
}

/// Returns whether a required directory id is missing. A voter that never started can be removed
/// without one.
async fn lacks_directory(quorum: &QuorumHandle, change: VoterChange) -> bool {
    match change {
        VoterChange::Add(voter) => voter.directory_id.is_zero(),
        VoterChange::Remove(voter) if voter.directory_id.is_zero() => {
            let status = quorum.status().await.unwrap_or_default();
            !status
                .voters
                .iter()
                .any(|member| member.id == voter.id && member.directory_id.is_zero())
        }
        VoterChange::Remove(_) => false,
    }
}

fn error_code_and_message(error: Option<ChangeVotersError>) -> (ErrorCode, String) {
    let Some(error) = error else {
        let stopping = ErrorCode::BROKER_NOT_AVAILABLE;
        return (stopping, stopping.message().to_owned());
    };
    let code = match &error {
        ChangeVotersError::NotLeader { .. } => ErrorCode::NOT_CONTROLLER,
        ChangeVotersError::Duplicate(_) => ErrorCode::DUPLICATE_VOTER,
        ChangeVotersError::Unknown(_) => ErrorCode::VOTER_NOT_FOUND,
        ChangeVotersError::Size
        | ChangeVotersError::UnknownDirectory(_)
        | ChangeVotersError::NeverVotes(_) => ErrorCode::INVALID_REQUEST,
        ChangeVotersError::Busy
        | ChangeVotersError::NotCaughtUp(_)
        | ChangeVotersError::NoMajority { .. }
        | ChangeVotersError::Lost => ErrorCode::REQUEST_TIMED_OUT,
    };
    (code, error.to_string())
}
