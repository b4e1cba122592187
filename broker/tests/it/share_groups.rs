//! Membership and administration of share groups (KIP-932).

use protocol::messages::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use protocol::messages::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic;
use protocol::messages::describe_share_group_offsets_request::{
    DescribeShareGroupOffsetsRequestGroup, DescribeShareGroupOffsetsRequestTopic,
};
use protocol::messages::update_features_request::FeatureUpdateKey;
use protocol::messages::*;
use protocol::{ErrorCode, Str};

use crate::groups::{commit, commit_code, fetched, find, join};
use crate::lag::until;
use crate::monitoring::expect;
use crate::support::{Conn, TestBroker};
use crate::test_cluster::Cluster;

pub(crate) const GROUP: &str = "work:queue";
const SMALL_STATE_TOPIC: (&str, &str) = ("share.coordinator.state.topic.num.partitions", "3");

async fn start() -> (TestBroker, Conn) {
    let broker = TestBroker::start(&[SMALL_STATE_TOPIC]).await;
    broker.create(&[("t", 1)]).await;
    let conn = find(&broker, GROUP).await;
    (broker, conn)
}

pub(crate) async fn heartbeat(
    conn: &mut Conn,
    topic: &str,
    member_epoch: i32,
) -> ShareGroupHeartbeatResponse {
    let request = ShareGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: "member".into(),
        member_epoch,
        rack_id: None,
        subscribed_topic_names: Some(vec![Str::copy(topic)]),
    };
    conn.call(&request, 1).await
}

/// Joins, waits for the assignment and returns the member epoch.
pub(crate) async fn join_queue(conn: &mut Conn, topic: &str) -> i32 {
    let mut epoch = 0;
    until(Some(1), async || {
        let response = heartbeat(conn, topic, epoch).await;
        epoch = response.member_epoch;
        Some(response.assignment?.topic_partitions.len())
    })
    .await;
    epoch
}

/// Resets the offset of partition 0.
pub(crate) async fn reset(
    conn: &mut Conn,
    topic: &str,
    start_offset: i64,
) -> Result<(), ErrorCode> {
    let partitions =
        vec![AlterShareGroupOffsetsRequestPartition { partition_index: 0, start_offset }];
    let topics =
        vec![AlterShareGroupOffsetsRequestTopic { topic_name: Str::copy(topic), partitions }];
    let response =
        conn.call(&AlterShareGroupOffsetsRequest { group_id: GROUP.into(), topics }, 0).await;
    ErrorCode(response.error_code).ok()?;
    ErrorCode(response.responses[0].partitions[0].error_code).ok()
}

pub(crate) async fn delete_offsets(conn: &mut Conn, topic: &str) -> Result<(), ErrorCode> {
    let topics = vec![DeleteShareGroupOffsetsRequestTopic { topic_name: Str::copy(topic) }];
    let response =
        conn.call(&DeleteShareGroupOffsetsRequest { group_id: GROUP.into(), topics }, 0).await;
    ErrorCode(response.error_code).ok()?;
    ErrorCode(response.responses[0].error_code).ok()
}

/// Returns the start offset and lag of one topic's partition 0, or of all partitions.
pub(crate) async fn offsets(
    conn: &mut Conn,
    topic: Option<&str>,
) -> Result<Vec<(i64, i64)>, ErrorCode> {
    let topics = topic.map(Str::copy).map(|topic_name| {
        vec![DescribeShareGroupOffsetsRequestTopic { topic_name, partitions: vec![0] }]
    });
    let groups = vec![DescribeShareGroupOffsetsRequestGroup { group_id: GROUP.into(), topics }];
    let group = conn.call(&DescribeShareGroupOffsetsRequest { groups }, 1).await.groups.remove(0);
    ErrorCode(group.error_code).ok()?;
    let partitions = group.topics.iter().flat_map(|topic| &topic.partitions);
    partitions.map(|it| ErrorCode(it.error_code).ok().map(|()| (it.start_offset, it.lag))).collect()
}

/// Returns the group's state and its number of members.
pub(crate) async fn describe(conn: &mut Conn) -> Result<(Str, usize), ErrorCode> {
    let request = ShareGroupDescribeRequest { group_ids: vec![GROUP.into()], ..Default::default() };
    let group = conn.call(&request, 1).await.groups.remove(0);
    ErrorCode(group.error_code).ok().map(|()| (group.group_state, group.members.len()))
}

async fn delete_group(conn: &mut Conn) -> Result<(), ErrorCode> {
    let request = DeleteGroupsRequest { groups_names: vec![GROUP.into()] };
    ErrorCode(conn.call(&request, 2).await.results[0].error_code).ok()
}

/// Sets `share.version`, as a downgrade if the level is 0.
pub(crate) async fn set_share_version(conn: &mut Conn, level: i16) {
    let feature_updates = vec![FeatureUpdateKey {
        feature: "share.version".into(),
        max_version_level: level,
        allow_downgrade: level == 0,
        ..Default::default()
    }];
    let response =
        conn.call(&UpdateFeaturesRequest { feature_updates, ..Default::default() }, 0).await;
    assert_eq!(response.error_code, 0, "{response:?}");
}

#[tokio::test]
async fn offsets_change_only_while_the_group_is_empty() {
    let (broker, mut conn) = start().await;
    let conn = &mut conn;
    for value in ["a", "b", "c"] {
        assert_eq!(conn.produce("t", 0, value).await, ErrorCode::NONE);
    }
    assert_eq!(offsets(conn, Some("t")).await, Ok(vec![(-1, -1)]));
    assert_eq!(reset(conn, "missing", 1).await, Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
    assert_eq!(delete_offsets(conn, "t").await, Err(ErrorCode::GROUP_ID_NOT_FOUND));
    assert_eq!(reset(conn, "t", 1).await, Ok(()));
    assert_eq!(reset(conn, "missing", 1).await, Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));

    join_queue(conn, "t").await;
    assert_eq!(describe(conn).await, Ok(("Stable".into(), 1)));
    assert_eq!(offsets(conn, None).await, Ok(vec![(1, 2)]));
    expect(broker.handle(), "group_lag_records", &[2.0]).await;
    assert_eq!(reset(conn, "t", 0).await, Err(ErrorCode::NON_EMPTY_GROUP));
    assert_eq!(delete_offsets(conn, "t").await, Err(ErrorCode::NON_EMPTY_GROUP));
    assert_eq!(delete_group(conn).await, Err(ErrorCode::NON_EMPTY_GROUP));

    assert_eq!(heartbeat(conn, "t", -1).await.member_epoch, -1);
    assert_eq!(delete_offsets(conn, "t").await, Ok(()));
    assert_eq!(delete_offsets(conn, "t").await, Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
    assert_eq!(offsets(conn, Some("t")).await, Ok(vec![(-1, -1)]));
    assert_eq!(reset(conn, "t", 2).await, Ok(()));
    assert_eq!(delete_group(conn).await, Ok(()));
    assert_eq!(offsets(conn, Some("t")).await, Ok(vec![(-1, -1)]));
    assert_eq!(describe(conn).await, Err(ErrorCode::GROUP_ID_NOT_FOUND));
}

#[tokio::test]
async fn group_id_belongs_to_one_protocol() {
    let (_broker, mut conn) = start().await;
    let conn = &mut conn;
    let commit = commit(GROUP, None, "t", 1);
    assert_eq!(commit_code(conn, &commit, 9).await, ErrorCode::NONE);
    assert_eq!(heartbeat(conn, "t", 0).await.error_code, ErrorCode::GROUP_ID_NOT_FOUND.0);
    assert_eq!(delete_group(conn).await, Ok(()));

    join_queue(conn, "t").await;
    let listed = conn.call(&ListGroupsRequest::default(), 5).await.groups.remove(0);
    assert_eq!([&*listed.group_type, &*listed.protocol_type], ["share"; 2]);
    assert_eq!(commit_code(conn, &commit, 9).await, ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(fetched(conn, GROUP, "t").await.0, -1);
    let joined = conn.call(&join(GROUP, "", &["t"]), 5).await;
    assert_eq!(joined.error_code, ErrorCode::INCONSISTENT_GROUP_PROTOCOL.0);
    let request = DescribeGroupsRequest { groups: vec![GROUP.into()], ..Default::default() };
    assert_eq!(conn.call(&request, 6).await.groups[0].error_code, ErrorCode::GROUP_ID_NOT_FOUND.0);
}

#[tokio::test]
async fn disabled_feature_is_not_raised_automatically_and_keeps_the_state() {
    let (broker, mut conn) = start().await;
    let conn = &mut conn;
    assert_eq!(reset(conn, "t", 0).await, Ok(()));
    let older_release_starts = || {
        let path = broker.dir.path().join("meta.properties");
        std::fs::read_to_string(path).unwrap().contains("version=2")
    };
    assert!(!older_release_starts());
    set_share_version(conn, 0).await;
    assert!(older_release_starts());
    broker.handle().raise_features().await.unwrap();
    assert_eq!(heartbeat(conn, "t", 0).await.error_code, ErrorCode::UNSUPPORTED_VERSION.0);
    assert_eq!(offsets(conn, None).await, Err(ErrorCode::UNSUPPORTED_VERSION));
    set_share_version(conn, 2).await;
    assert_eq!(offsets(conn, None).await, Ok(vec![(0, 0)]));
}

/// Waits until a running broker serves the group. Returns its id and a connection.
async fn coordinator(cluster: &Cluster) -> (usize, Conn) {
    let find = FindCoordinatorRequest { key: GROUP.into(), ..Default::default() };
    let mut running = (0..3).filter(|id| cluster.brokers[*id].is_some()).cycle();
    let mut id = 0;
    until(Ok(()), async || {
        id = running.next().unwrap();
        let mut conn = Conn::connect(cluster.addrs[id]).await;
        conn.call(&find, 3).await;
        offsets(&mut conn, None).await.map(drop)
    })
    .await;
    (id, Conn::connect(cluster.addrs[id]).await)
}

#[tokio::test(flavor = "multi_thread")]
async fn members_and_offsets_survive_the_loss_of_the_coordinator() {
    let mut cluster = Cluster::start_on(Vec::new(), 3, 3, &[SMALL_STATE_TOPIC]).await;
    let topic = create_topics_request::CreatableTopic {
        name: "t".into(),
        num_partitions: 1,
        replication_factor: 3,
        ..Default::default()
    };
    let (id, mut conn) = coordinator(&cluster).await;
    conn.call(&CreateTopicsRequest { topics: vec![topic], ..Default::default() }, 7).await;
    until(Ok(()), async || reset(&mut conn, "t", 0).await).await;
    let epoch = join_queue(&mut conn, "t").await;
    cluster.kill(id).await;

    let (_, mut conn) = coordinator(&cluster).await;
    until(epoch, async || heartbeat(&mut conn, "t", epoch).await.member_epoch).await;
    for other in (0..3).filter(|other| *other != id) {
        let mut conn = Conn::connect(cluster.addrs[other]).await;
        until(Ok(vec![(0, 0)]), async || offsets(&mut conn, Some("t")).await).await;
    }
    cluster.end().await;
}
