//! Sample requests for every API. Topic, group and transactional id share one name.

use protocol::latest::messages::*;
use protocol::{Str, Uuid};

use super::every_api::ApiChecker;
use crate::wire::{batch, fetch_request, produce_request};

/// Builds a message with these fields and defaults for the rest. Module paths use a slash.
macro_rules! with {
    ($($path:ident)/+ $(, $field:ident: $value:expr)*) => {{
        let mut message = <$($path)::+>::default();
        $(message.$field = $value;)*
        message
    }};
}

/// Returns a list with one default item, such as partition 0.
fn one<T: Default>() -> Vec<T> {
    vec![T::default()]
}

#[rustfmt::skip]
pub(super) async fn check_resource_apis(checker: &mut ApiChecker, name: &'static str, id: Uuid) {
    let n = || Str::from(name);
    let when = |condition: bool| if condition { n() } else { Str::EMPTY };
    let list = |condition: bool| if condition { vec![n()] } else { Vec::new() };
    checker.check(|_| { let mut it = produce_request(name, 1, batch(&["a"])); it.topic_data[0].topic_id = id; it }).await;
    checker.check(|_| { let mut it = fetch_request(name, 0, 0); it.topics[0].topic_id = id; it }).await;
    checker.check(|_| with!(ListOffsetsRequest, topics: vec![with!(list_offsets_request/ListOffsetsTopic, name: n(), partitions: one())])).await;
    checker.check(|_| with!(MetadataRequest, topics: Some(vec![with!(metadata_request/MetadataRequestTopic, name: Some(n()))]))).await;
    checker.check(|_| with!(DescribeTopicPartitionsRequest, topics: vec![describe_topic_partitions_request::TopicRequest { name: n() }])).await;
    checker.check(|v| with!(FindCoordinatorRequest, key: when(v < 4), coordinator_keys: list(v >= 4))).await;
    checker.check(|_| with!(OffsetCommitRequest, group_id: n(), topics: vec![offset_commit_request::OffsetCommitRequestTopic { name: n(), topic_id: id, partitions: one() }])).await;
    checker.check(|v| match v {
        ..8 => with!(OffsetFetchRequest, group_id: n(), topics: Some(vec![offset_fetch_request::OffsetFetchRequestTopic { name: n(), partition_indexes: one() }])),
        _ => with!(OffsetFetchRequest, groups: vec![with!(offset_fetch_request/OffsetFetchRequestGroup, group_id: n())]),
    }).await;
    checker.check(|_| with!(JoinGroupRequest, group_id: n())).await;
    checker.check(|_| with!(SyncGroupRequest, group_id: n(), protocol_type: Some(n()), protocol_name: Some(n()))).await;
    checker.check(|_| with!(HeartbeatRequest, group_id: n())).await;
    checker.check(|_| with!(LeaveGroupRequest, group_id: n())).await;
    checker.check(|_| with!(ConsumerGroupHeartbeatRequest, group_id: n())).await;
    checker.check(|_| with!(StreamsGroupHeartbeatRequest, group_id: n())).await;
    checker.check(|v| with!(DescribeGroupsRequest, groups: vec![n()], include_authorized_operations: v >= 3)).await;
    checker.check(|_| with!(ConsumerGroupDescribeRequest, group_ids: vec![n()])).await;
    checker.check(|_| with!(StreamsGroupDescribeRequest, group_ids: vec![n()])).await;
    checker.check(|_| with!(StreamsGroupTopologyDescriptionUpdateRequest, group_id: n())).await;
    checker.check(|_| with!(ShareGroupHeartbeatRequest, group_id: n())).await;
    checker.check(|_| with!(ShareGroupDescribeRequest, group_ids: vec![n()])).await;
    checker.check(|_| with!(DescribeShareGroupOffsetsRequest, groups: vec![with!(describe_share_group_offsets_request/DescribeShareGroupOffsetsRequestGroup, group_id: n())])).await;
    checker.check(|_| with!(AlterShareGroupOffsetsRequest, group_id: n())).await;
    checker.check(|_| with!(DeleteShareGroupOffsetsRequest, group_id: n())).await;
    checker.check(|_| with!(OffsetDeleteRequest, group_id: n())).await;
    checker.check(|_| DeleteGroupsRequest { groups_names: vec![n()] }).await;
    checker.check(|_| with!(ShareFetchRequest, group_id: Some(n()))).await;
    checker.check(|_| with!(ShareAcknowledgeRequest, group_id: Some(n()))).await;
    checker.check(|_| with!(InitProducerIdRequest, transactional_id: Some(n()))).await;
    checker.check(|_| with!(AddOffsetsToTxnRequest, transactional_id: n(), group_id: n())).await;
    checker.check(|_| with!(EndTxnRequest, transactional_id: n())).await;
    checker.check(|_| with!(TxnOffsetCommitRequest, transactional_id: n(), group_id: n(), topics: vec![txn_offset_commit_request::TxnOffsetCommitRequestTopic { name: n(), topic_id: id, partitions: one() }])).await;
    checker.check(|_| DescribeTransactionsRequest { transactional_ids: vec![n()] }).await;
    checker.check_version(0..=3, |_| with!(AddPartitionsToTxnRequest, v3_and_below_transactional_id: n(), v3_and_below_topics: vec![add_partitions_to_txn_request::AddPartitionsToTxnTopic { name: n(), partitions: one() }])).await;
    checker.check(|_| DescribeProducersRequest { topics: vec![describe_producers_request::TopicRequest { name: n(), partition_indexes: one() }] }).await;
    checker.check(|_| with!(OffsetForLeaderEpochRequest, topics: vec![offset_for_leader_epoch_request::OffsetForLeaderTopic { topic: n(), partitions: one() }])).await;
    checker.check(|_| with!(DeleteRecordsRequest, topics: vec![delete_records_request::DeleteRecordsTopic { name: n(), partitions: one() }])).await;
    for kind in [2, 32] {
        checker.check(|_| with!(DescribeConfigsRequest, resources: vec![with!(describe_configs_request/DescribeConfigsResource, resource_type: kind, resource_name: n())])).await;
        checker.check(|_| with!(AlterConfigsRequest, resources: vec![with!(alter_configs_request/AlterConfigsResource, resource_type: kind, resource_name: n())])).await;
        checker.check(|_| with!(IncrementalAlterConfigsRequest, resources: vec![with!(incremental_alter_configs_request/AlterConfigsResource, resource_type: kind, resource_name: n())])).await;
    }
    checker.check(|_| with!(CreatePartitionsRequest, topics: vec![with!(create_partitions_request/CreatePartitionsTopic, name: n())])).await;
    checker.check(|v| match v {
        ..6 => with!(DeleteTopicsRequest, topic_names: vec![n()]),
        _ => with!(DeleteTopicsRequest, topics: vec![delete_topics_request::DeleteTopicState { name: None, topic_id: id }]),
    }).await;
    checker.check(|_| with!(CreateTopicsRequest, topics: vec![with!(create_topics_request/CreatableTopic, name: n(), num_partitions: 1, replication_factor: 1)])).await;
}

#[rustfmt::skip]
pub(super) async fn check_cluster_apis(checker: &mut ApiChecker) {
    checker.check(|v| with!(FetchRequest, replica_id: if v < 15 { 7 } else { -1 }, topics: fetch_request("mine", 0, 0).topics,
        replica_state: with!(fetch_request/ReplicaState, replica_id: if v < 15 { -1 } else { 7 }))).await;
    checker.check(|_| with!(InitProducerIdRequest, transactional_id: None)).await;
    checker.check_version(4..=5, |_| AddPartitionsToTxnRequest::default()).await;
    checker.check(|_| WriteTxnMarkersRequest { markers: vec![with!(write_txn_markers_request/WritableTxnMarker, topics: vec![with!(write_txn_markers_request/WritableTxnMarkerTopic, partition_indexes: one())])] }).await;
    checker.check(|_| with!(DescribeConfigsRequest, resources: vec![with!(describe_configs_request/DescribeConfigsResource, resource_type: 4)])).await;
    checker.check(|_| with!(IncrementalAlterConfigsRequest, resources: vec![with!(incremental_alter_configs_request/AlterConfigsResource, resource_type: 4)])).await;
    checker.check(|_| with!(ElectLeadersRequest, topic_partitions: Some(vec![with!(elect_leaders_request/TopicPartitions, partitions: one())]))).await;
    checker.check(|_| AlterReplicaLogDirsRequest { dirs: vec![with!(alter_replica_log_dirs_request/AlterReplicaLogDir, topics: vec![with!(alter_replica_log_dirs_request/AlterReplicaLogDirTopic, partitions: one())])] }).await;
    // Earlier versions have no error code and return an empty response when denied.
    checker.check_version(3..=*<DescribeLogDirsRequest as protocol::Message>::VERSIONS.end(), |_| DescribeLogDirsRequest::default()).await;
    checker.check(|_| with!(UnregisterBrokerRequest, broker_id: 99)).await;
    checker.check(|_| with!(UnregisterControllerRequest, controller_id: 99)).await;
    checker.check(|_| CreateAclsRequest { creations: one() }).await;
    checker.check(|_| DeleteAclsRequest { filters: one() }).await;
    checker.check(|_| with!(AlterClientQuotasRequest, entries: one())).await;
    checker.check(|_| with!(AlterUserScramCredentialsRequest, deletions: one())).await;
    checker.check(|_| with!(InitializeShareGroupStateRequest, topics: vec![with!(initialize_share_group_state_request/InitializeStateData, partitions: one())])).await;
    checker.check(|_| with!(ReadShareGroupStateRequest, topics: vec![with!(read_share_group_state_request/ReadStateData, partitions: one())])).await;
    checker.check(|_| with!(ReadShareGroupStateSummaryRequest, topics: vec![with!(read_share_group_state_summary_request/ReadStateSummaryData, partitions: one())])).await;
    checker.check(|_| with!(WriteShareGroupStateRequest, topics: vec![with!(write_share_group_state_request/WriteStateData, partitions: one())])).await;
    checker.check(|_| with!(DeleteShareGroupStateRequest, topics: vec![with!(delete_share_group_state_request/DeleteStateData, partitions: one())])).await;
    macro_rules! empty { ($($request:ident),*) => { $(checker.check(|_| $request::default()).await;)* } }
    empty!(
        ListConfigResourcesRequest, AlterPartitionReassignmentsRequest, ListPartitionReassignmentsRequest, UpdateFeaturesRequest,
        DescribeQuorumRequest, AddRaftVoterRequest, RemoveRaftVoterRequest, DescribeAclsRequest, DescribeClientQuotasRequest,
        PartitionTrafficRequest, QuorumMessageRequest, BrokerRegistrationRequest, BrokerHeartbeatRequest, AlterPartitionRequest,
        AllocateProducerIdsRequest, EnvelopeRequest, DescribeUserScramCredentialsRequest
    );
}
