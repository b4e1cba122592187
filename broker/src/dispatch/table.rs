//! The table of APIs: what this node serves, to whom, and by which handler. Routing, forwarding and ApiVersions read it.

use protocol::messages::ApiVersionsRequest;
use protocol::{ApiKey, frame};

use super::call::Call;
use crate::api;
use crate::connection::{CloseReason, Reply};

/// Brokers offer it to clients.
const CLIENTS: u8 = 1;
/// A node that is a controller alone offers it to tools (KIP-919: `--bootstrap-controller`).
const TOOLS: u8 = 2;
/// Nodes ask each other, also while this one does not serve clients yet.
const NODES: u8 = 4;
/// Only the active controller can answer: other nodes pass it on.
const CONTROLLER: u8 = 8;

/// Brokers ask each other while they serve clients.
const BROKERS: u8 = 0;

/// One API that is served.
#[derive(Debug)]
pub(crate) struct Api {
    pub(crate) key: ApiKey,
    flags: u8,
    handler: fn(Call<'_>) -> Result<Reply, CloseReason>,
}

impl Api {
    /// The API of a request, if it is served at all.
    pub(super) fn of(key: ApiKey) -> Option<&'static Api> {
        TABLE.iter().find(|api| api.key == key)
    }

    /// What ApiVersions lists, on a broker or on a node that is a controller alone.
    pub(crate) fn offered(by_broker: bool) -> impl Iterator<Item = &'static Api> {
        TABLE.iter().filter(move |api| api.has(if by_broker { CLIENTS } else { TOOLS }))
    }

    /// Whether a node that is a controller alone answers it.
    pub(super) fn is_served_by_controllers(&self) -> bool {
        self.has(TOOLS | NODES)
    }

    pub(super) fn is_among_nodes(&self) -> bool {
        self.has(NODES)
    }

    pub(super) fn is_forwarded(&self) -> bool {
        self.has(CONTROLLER)
    }

    pub(super) fn handle(&self, call: Call<'_>) -> Result<Reply, CloseReason> {
        (self.handler)(call)
    }

    /// Whether one of these flags is set.
    fn has(&self, flags: u8) -> bool {
        self.flags & flags != 0
    }
}

/// Rows `API, flags, handler`. A handler is a function on the call itself, or, after `async`, one of [`api`] that may wait.
macro_rules! table {
    (@handler async $module:ident::$function:ident) => {
        |call| {
            call.run(|broker, ctx, request, version| async move {
                api::$module::$function(&broker, &ctx, request, version).await
            })
        }
    };
    (@handler $function:ident) => { $function };
    ($($key:ident, $flags:expr, ($($handler:tt)+);)*) => {
        &[$(Api { key: ApiKey::$key, flags: $flags, handler: table!(@handler $($handler)+) }),*]
    };
}

/// The most frequent ones come first.
#[rustfmt::skip]
const TABLE: &[Api] = table! {
    Produce, CLIENTS, (produce);
    Fetch, CLIENTS, (fetch);
    ListOffsets, CLIENTS, (async list_offsets::handle);
    Metadata, CLIENTS, (async metadata::handle);
    OffsetCommit, CLIENTS, (async offset_commit::handle);
    OffsetFetch, CLIENTS, (async offset_fetch::handle);
    FindCoordinator, CLIENTS, (async find_coordinator::handle);
    JoinGroup, CLIENTS, (async join_group::handle);
    Heartbeat, CLIENTS, (async heartbeat::handle);
    LeaveGroup, CLIENTS, (async leave_group::handle);
    SyncGroup, CLIENTS, (async sync_group::handle);
    ConsumerGroupHeartbeat, CLIENTS, (async consumer_group_heartbeat::handle);
    ConsumerGroupDescribe, CLIENTS, (async consumer_group_describe::handle);
    StreamsGroupHeartbeat, CLIENTS, (async streams_group_heartbeat::handle);
    StreamsGroupDescribe, CLIENTS, (async streams_group_describe::handle);
    DescribeGroups, CLIENTS, (async describe_groups::handle);
    ListGroups, CLIENTS, (async list_groups::handle);
    ApiVersions, CLIENTS | TOOLS | NODES, (api_versions);
    CreateTopics, CLIENTS | TOOLS | NODES | CONTROLLER, (async mutations::create_topics);
    DeleteTopics, CLIENTS | TOOLS | CONTROLLER, (async mutations::delete_topics);
    DeleteRecords, CLIENTS, (async delete_records::handle);
    InitProducerId, CLIENTS, (async init_producer_id::handle);
    AddPartitionsToTxn, CLIENTS, (async add_partitions_to_txn::handle);
    AddOffsetsToTxn, CLIENTS, (async add_offsets_to_txn::handle);
    EndTxn, CLIENTS, (async end_txn::handle);
    TxnOffsetCommit, CLIENTS, (async txn_offset_commit::handle);
    OffsetForLeaderEpoch, CLIENTS, (async offset_for_leader_epoch::handle);
    DescribeConfigs, CLIENTS | TOOLS, (async describe_configs::handle);
    AlterConfigs, CLIENTS | TOOLS | CONTROLLER, (async alter_configs::handle);
    CreatePartitions, CLIENTS | TOOLS | CONTROLLER, (async mutations::create_partitions);
    DeleteGroups, CLIENTS, (async delete_groups::handle);
    IncrementalAlterConfigs, CLIENTS | TOOLS | CONTROLLER, (async incremental_alter_configs::handle);
    OffsetDelete, CLIENTS, (async offset_delete::handle);
    DescribeClientQuotas, CLIENTS, (async client_quotas::describe);
    AlterClientQuotas, CLIENTS | TOOLS | CONTROLLER, (async client_quotas::alter);
    DescribeCluster, CLIENTS | TOOLS, (async describe_cluster::handle);
    ListConfigResources, CLIENTS, (async list_config_resources::handle);
    ElectLeaders, CLIENTS | TOOLS | CONTROLLER, (async elect_leaders::handle);
    AlterPartitionReassignments, CLIENTS | TOOLS | CONTROLLER, (async alter_partition_reassignments::handle);
    ListPartitionReassignments, CLIENTS | TOOLS, (async list_partition_reassignments::handle);
    UnregisterBroker, CLIENTS | TOOLS | CONTROLLER, (async unregister_broker::handle);
    UpdateFeatures, CLIENTS | TOOLS | CONTROLLER, (async update_features::handle);
    DescribeQuorum, CLIENTS | TOOLS | CONTROLLER, (async describe_quorum::handle);
    AddRaftVoter, CLIENTS | TOOLS | CONTROLLER, (async raft_voters::add);
    RemoveRaftVoter, CLIENTS | TOOLS | CONTROLLER, (async raft_voters::remove);
    DescribeTopicPartitions, CLIENTS, (async describe_topic_partitions::handle);
    AlterReplicaLogDirs, CLIENTS, (async alter_replica_log_dirs::handle);
    DescribeLogDirs, CLIENTS, (async describe_log_dirs::handle);
    DescribeProducers, CLIENTS, (async describe_producers::handle);
    WriteTxnMarkers, CLIENTS, (async write_txn_markers::handle);
    DescribeTransactions, CLIENTS, (async describe_transactions::handle);
    ListTransactions, CLIENTS, (async list_transactions::handle);
    PartitionTraffic, BROKERS, (async partition_traffic::handle);
    QuorumMessage, NODES, (async quorum_message::handle);
    BrokerRegistration, NODES, (async broker_registration::handle);
    BrokerHeartbeat, NODES, (async broker_heartbeat::handle);
    AlterPartition, NODES, (async alter_partition::handle);
    AllocateProducerIds, NODES, (async allocate_producer_ids::handle);
    Envelope, NODES, (async envelope::handle);
};

fn produce(mut call: Call<'_>) -> Result<Reply, CloseReason> {
    let request = call.decode()?;
    api::produce::handle(call.broker, call.context(), request)
}

fn fetch(mut call: Call<'_>) -> Result<Reply, CloseReason> {
    let request = call.decode()?;
    api::fetch::handle(call.broker, call.context(), request)
}

/// KIP-511: a version that we do not know is answered in version 0, with the versions that we do know.
fn api_versions(mut call: Call<'_>) -> Result<Reply, CloseReason> {
    let request = match call.decode::<ApiVersionsRequest>() {
        Ok(request) => Some(request),
        Err(CloseReason::NotServed { .. }) => None,
        Err(reason) => return Err(reason),
    };
    let (version, response) = api::api_versions::handle(call.broker, &call.context(), request);
    Ok(Reply::Now(frame::encode_response(
        call.key,
        version,
        call.header.correlation_id,
        &response,
    )?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_api_has_one_row() {
        for (at, api) in TABLE.iter().enumerate() {
            assert!(TABLE[..at].iter().all(|other| other.key != api.key), "{:?}", api.key);
        }
    }

    /// It answers for another node, which must have offered it.
    #[test]
    fn what_is_passed_on_is_offered_to_clients() {
        assert!(TABLE.iter().all(|api| !api.is_forwarded() || api.has(CLIENTS)));
    }
}
