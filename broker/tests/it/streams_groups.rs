//! Groups of the streams protocol (KIP-1071).

use client::{Client, ClientConfig};
use protocol::ErrorCode;
use protocol::latest::{convert, messages as latest};
use protocol::messages::describe_configs_request::DescribeConfigsResource;
use protocol::messages::streams_group_heartbeat_request::{
    KeyValue, Subtopology, TopicInfo, Topology,
};
use protocol::messages::update_features_request::FeatureUpdateKey;
use protocol::messages::{
    DeleteGroupsRequest, DescribeConfigsRequest, ListGroupsRequest, OffsetCommitRequest,
    StreamsGroupDescribeRequest, StreamsGroupHeartbeatRequest as Request,
    StreamsGroupHeartbeatResponse, UpdateFeaturesRequest,
};

use crate::admin::alter;
use crate::groups::{commit, commit_code, fetched, find};
use crate::support::{Conn, TestBroker};

const GROUP: &str = "app";
/// `ConfigResource.Type`.
const TOPIC_RESOURCE: i8 = 2;
const GROUP_RESOURCE: i8 = 32;

async fn start() -> TestBroker {
    let broker = TestBroker::start(&[("group.streams.initial.rebalance.delay.ms", "0")]).await;
    broker.create(&[("in", 2)]).await;
    broker
}

/// Builds a join request for an app that reads `in` and has a store with `changelog`.
fn join(changelog: &'static str, replication_factor: i16) -> Request {
    let topic_configs = vec![KeyValue { key: "cleanup.policy".into(), value: "compact".into() }];
    let changelog =
        TopicInfo { name: changelog.into(), partitions: 0, replication_factor, topic_configs };
    let subtopology = Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec!["in".into()],
        state_changelog_topics: vec![changelog],
        ..Default::default()
    };
    Request {
        rebalance_timeout_ms: 60_000,
        topology: Some(Topology { epoch: 0, subtopologies: vec![subtopology] }),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        process_id: Some("p".into()),
        ..beat(0)
    }
}

fn beat(member_epoch: i32) -> Request {
    Request { group_id: GROUP.into(), member_id: "a".into(), member_epoch, ..Default::default() }
}

/// Sends heartbeats until the member has tasks.
pub(crate) async fn wait_for_assignment(conn: &mut Conn) -> StreamsGroupHeartbeatResponse {
    let mut response = conn.call(&join("log", -1), 0).await;
    for _ in 0..1_000 {
        assert_eq!(response.error_code, 0, "{:?}", response.error_message);
        if response.active_tasks.as_ref().is_some_and(|tasks| !tasks.is_empty()) {
            return response;
        }
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        response = conn.call(&beat(response.member_epoch), 0).await;
    }
    panic!("no tasks: {response:?}");
}

#[tokio::test]
async fn group_gets_topics_and_tasks_and_survives_restart() {
    let mut broker = start().await;
    let mut conn = find(&broker, GROUP).await;
    let assigned = wait_for_assignment(&mut conn).await;
    let epoch = assigned.member_epoch;
    assert_eq!(assigned.active_tasks.unwrap()[0].partitions, [0, 1]);
    let log = DescribeConfigsResource {
        resource_type: TOPIC_RESOURCE,
        resource_name: "log".into(),
        configuration_keys: Some(vec!["cleanup.policy".into()]),
    };
    let configs = DescribeConfigsRequest { resources: vec![log], ..Default::default() };
    let policy = conn.call(&configs, 4).await.results.remove(0).configs.remove(0).value;
    assert_eq!(policy.as_deref(), Some("compact"));
    let offsets = OffsetCommitRequest {
        member_id: "a".into(),
        generation_id_or_member_epoch: epoch,
        ..commit(GROUP, None, "in", 5)
    };
    assert_eq!(commit_code(&mut conn, &offsets, 9).await, ErrorCode::NONE);

    broker.restart().await;
    let mut conn = find(&broker, GROUP).await;
    let first = conn.call(&beat(epoch), 0).await;
    assert_eq!(ErrorCode(first.error_code), ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
    let after = conn.call(&beat(epoch), 0).await;
    assert_eq!((after.error_code, after.member_epoch, after.active_tasks), (0, epoch, None));
    assert_eq!(fetched(&mut conn, GROUP, "in").await.0, 5);
    let describe =
        StreamsGroupDescribeRequest { group_ids: vec![GROUP.into()], ..Default::default() };
    let group = conn.call(&describe, 0).await.groups.remove(0);
    assert_eq!((&*group.group_state, &*group.members[0].process_id), ("Stable", "p"));
    let subtopologies = group.topology.unwrap().subtopologies.unwrap();
    assert_eq!(subtopologies[0].state_changelog_topics[0].partitions, 2);
    let list = ListGroupsRequest { types_filter: vec!["Streams".into()], ..Default::default() };
    assert_eq!(conn.call(&list, 5).await.groups[0].protocol_type, "streams");

    let delete = DeleteGroupsRequest { groups_names: vec![GROUP.into()] };
    assert_eq!(conn.call(&delete, 2).await.results[0].error_code, ErrorCode::NON_EMPTY_GROUP.0);
    assert_eq!(conn.call(&beat(-1), 0).await.member_epoch, -1);
    assert_eq!(conn.call(&delete, 2).await.results[0].error_code, 0);
    assert_eq!(conn.call(&describe, 0).await.groups[0].error_code, ErrorCode::GROUP_ID_NOT_FOUND.0);
}

#[tokio::test]
async fn version_1_reports_settings_and_no_topology_description() {
    let broker = start().await;
    let mut conn = find(&broker, GROUP).await;
    let epoch = wait_for_assignment(&mut conn).await.member_epoch;
    let heartbeat = latest::StreamsGroupHeartbeatRequest {
        task_offsets: Some(vec![Default::default()]),
        ..convert(&beat(epoch)).unwrap()
    };
    let response = conn.call_latest(&heartbeat, 1).await;
    assert_eq!((response.error_code, response.member_epoch), (0, epoch));
    assert_eq!(response.task_offset_interval_ms, 60_000);
    assert_eq!(response.acceptable_recovery_lag, 10_000);
    assert!(!response.topology_description_required);

    let update = latest::StreamsGroupTopologyDescriptionUpdateRequest {
        group_id: GROUP.into(),
        member_id: "a".into(),
        ..Default::default()
    };
    assert_eq!(conn.call_latest(&update, 0).await.error_code, ErrorCode::UNSUPPORTED_VERSION.0);

    for (include_topology_description, status) in [(false, 0), (true, 1)] {
        let describe = latest::StreamsGroupDescribeRequest {
            group_ids: vec![GROUP.into(), "missing".into()],
            include_topology_description,
            ..Default::default()
        };
        let groups = conn.call_latest(&describe, 1).await.groups;
        assert_eq!(groups[0].members.len(), 1);
        assert_eq!(groups[0].assignor_name.as_deref(), Some("sticky"));
        assert_eq!(groups[0].topology_description_status, status);
        assert_eq!((&groups[1].assignor_name, groups[1].topology_description_status), (&None, 0));
    }
}

fn admin(broker: &TestBroker) -> client::Admin {
    Client::new(ClientConfig::new(&format!("127.0.0.1:{}", broker.port()))).admin()
}

#[tokio::test]
async fn our_client_describes_a_group() {
    let broker = start().await;
    wait_for_assignment(&mut find(&broker, GROUP).await).await;
    let group = admin(&broker).describe_group(GROUP).await.unwrap();
    assert_eq!((&*group.state, &*group.protocol_type), ("Stable", "streams"));
    assert_eq!(group.members.iter().map(|item| &*item.member_id).collect::<Vec<_>>(), ["a"]);
    let missing = admin(&broker).describe_group("other").await.unwrap_err();
    assert_eq!(missing.code(), Some(ErrorCode::GROUP_ID_NOT_FOUND));
}

#[tokio::test]
async fn reports_topic_creation_failure_to_members() {
    let broker = start().await;
    let mut conn = find(&broker, GROUP).await;
    for name in ["no spaces", "__consumer_offsets"] {
        let rejected = conn.call(&join(name, 1), 0).await;
        assert_eq!(ErrorCode(rejected.error_code), ErrorCode::STREAMS_INVALID_TOPOLOGY, "{name}");
    }
    let status = conn.call(&join("log", 3), 0).await.status.unwrap().remove(0);
    assert_eq!(status.status_code, 3);
    assert!(status.status_detail.starts_with("Internal topics log are missing. T"), "{status:?}");
}

#[tokio::test]
async fn supports_per_group_configs_and_requires_feature() {
    let broker = start().await;
    let mut conn = find(&broker, GROUP).await;
    for (key, value, expected) in [
        ("streams.heartbeat.interval.ms", "6000", ErrorCode::NONE),
        ("streams.session.timeout.ms", "1000", ErrorCode::INVALID_CONFIG),
        ("streams.num.standby.replicas", "2", ErrorCode::NONE),
        ("streams.num.standby.replicas", "3", ErrorCode::INVALID_CONFIG),
        ("streams.initial.rebalance.delay.ms", "0", ErrorCode::NONE),
    ] {
        let (code, message) =
            alter(&mut conn, GROUP_RESOURCE, GROUP, &[(key, 0, Some(value))]).await;
        assert_eq!(code, expected, "{key}: {message}");
    }
    assert_eq!(wait_for_assignment(&mut conn).await.heartbeat_interval_ms, 6_000);

    let feature = "streams.version".into();
    let off =
        FeatureUpdateKey { feature, max_version_level: 0, upgrade_type: 2, ..Default::default() };
    let request = UpdateFeaturesRequest { feature_updates: vec![off], ..Default::default() };
    assert_eq!(conn.call(&request, 2).await.error_code, 0);
    assert_eq!(conn.call(&join("log", -1), 0).await.error_code, ErrorCode::UNSUPPORTED_VERSION.0);
    let missing = admin(&broker).describe_group("other").await.unwrap_err();
    assert_eq!(missing.code(), Some(ErrorCode::GROUP_ID_NOT_FOUND));
}

#[tokio::test]
async fn accepts_only_the_sticky_assignor_and_any_tags() {
    let broker = start().await;
    let mut conn = broker.connect().await;
    for (key, value, expected) in [
        ("streams.assignor.name", "sticky", ErrorCode::NONE),
        ("streams.assignor.name", "custom", ErrorCode::INVALID_CONFIG),
        ("streams.rack.aware.assignment.tags", "7", ErrorCode::NONE),
    ] {
        let (code, message) =
            alter(&mut conn, GROUP_RESOURCE, GROUP, &[(key, 0, Some(value))]).await;
        assert_eq!(code, expected, "{key}: {message}");
    }
}
