//! Request handlers, one file per API, named after Kafka's messages.
//!
//! A handler turns a request into a response; it must not know sockets or files. Those of `produce`
//! and `fetch` are on the hot path: they return a [`crate::connection::Reply`] and allocate nothing
//! for a record. All others are `async fn handle(services.., ctx, request, version) -> Response`.

mod acls;
pub(crate) mod add_offsets_to_txn;
pub(crate) mod add_partitions_to_txn;
pub(crate) mod allocate_producer_ids;
pub(crate) mod alter_configs;
pub(crate) mod alter_partition;
pub(crate) mod alter_partition_reassignments;
pub(crate) mod alter_replica_log_dirs;
pub(crate) mod alter_share_group_offsets;
pub(crate) mod api_versions;
pub(crate) mod audit;
pub(crate) mod broker_heartbeat;
pub(crate) mod broker_registration;
pub(crate) mod client_quotas;
pub(crate) mod client_telemetry;
pub(crate) mod consumer_group_describe;
pub(crate) mod consumer_group_heartbeat;
pub(crate) mod coordinator_topic;
pub(crate) mod create_acls;
pub(crate) mod create_delegation_token;
pub(crate) mod create_partitions;
pub(crate) mod create_topics;
pub(crate) mod delegation_tokens;
pub(crate) mod delete_acls;
pub(crate) mod delete_groups;
pub(crate) mod delete_records;
pub(crate) mod delete_share_group_offsets;
pub(crate) mod delete_topics;
pub(crate) mod describe_acls;
pub(crate) mod describe_cluster;
pub(crate) mod describe_configs;
pub(crate) mod describe_delegation_token;
pub(crate) mod describe_groups;
pub(crate) mod describe_log_dirs;
pub(crate) mod describe_producers;
pub(crate) mod describe_quorum;
pub(crate) mod describe_share_group_offsets;
pub(crate) mod describe_topic_partitions;
pub(crate) mod describe_transactions;
pub(crate) mod elect_leaders;
pub(crate) mod end_txn;
pub(crate) mod fetch;
pub(crate) mod find_coordinator;
mod health_report;
pub(crate) mod heartbeat;
pub(crate) mod incremental_alter_configs;
pub(crate) mod init_producer_id;
pub(crate) mod join_group;
mod leader_hint;
pub(crate) mod leave_group;
pub(crate) mod list_config_resources;
pub(crate) mod list_groups;
pub(crate) mod list_offsets;
pub(crate) mod list_partition_reassignments;
pub(crate) mod list_transactions;
pub(crate) mod metadata;
pub(crate) mod mutations;
pub(crate) mod offset_commit;
pub(crate) mod offset_delete;
pub(crate) mod offset_fetch;
pub(crate) mod offset_for_leader_epoch;
pub(crate) mod partition_traffic;
pub(crate) mod produce;
pub(crate) mod quorum_message;
pub(crate) mod raft_voters;
mod reachable;
pub(crate) mod resource;
pub(crate) mod rules;
pub(crate) mod sasl;
pub(crate) mod share_acknowledge;
pub(crate) mod share_fetch;
pub(crate) mod share_group_describe;
pub(crate) mod share_group_heartbeat;
mod share_request;
pub(crate) mod share_state;
pub(crate) mod streams_group_describe;
pub(crate) mod streams_group_heartbeat;
pub(crate) mod streams_group_topology_description_update;
pub(crate) mod sync_group;
pub(crate) mod txn_offset_commit;
pub(crate) mod unregister_broker;
pub(crate) mod unregister_controller;
pub(crate) mod update_features;
pub(crate) mod user_scram_credentials;
pub(crate) mod write_txn_markers;

use protocol::{ErrorCode, Str};
use quorum::controller::check_topic_name;
use quorum::node::ProposeError;

use crate::cluster::SubmitError;

/// Returns the error for a topic that does not exist.
fn missing_topic(name: &str) -> ErrorCode {
    match check_topic_name(name) {
        Ok(()) => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        Err(_) => ErrorCode::INVALID_TOPIC_EXCEPTION,
    }
}

/// Maps PRODUCER_FENCED to INVALID_PRODUCER_EPOCH for old clients.
fn as_fenced(code: ErrorCode, supports_producer_fenced: bool) -> ErrorCode {
    if code == ErrorCode::PRODUCER_FENCED && !supports_producer_fenced {
        ErrorCode::INVALID_PRODUCER_EPOCH
    } else {
        code
    }
}

/// Maps a failed submission to an error that makes clients and brokers retry on another controller.
fn submit_error_response(error: &SubmitError) -> (i16, Option<Str>) {
    let code = match error {
        SubmitError::Quorum(ProposeError::NotLeader { .. } | ProposeError::Lost) => {
            tracing::debug!(%error, "a metadata change was not made here");
            ErrorCode::NOT_CONTROLLER
        }
        SubmitError::Quorum(ProposeError::Log(_)) => {
            tracing::error!(%error, "a metadata change failed");
            ErrorCode::KAFKA_STORAGE_ERROR
        }
        SubmitError::NotPrimary => ErrorCode::POLICY_VIOLATION,
        SubmitError::Stopping => ErrorCode::BROKER_NOT_AVAILABLE,
    };
    (code.into(), Some(Str::from(error.to_string())))
}
