//! Behaviour shared by the APIs that describe groups.

use protocol::Str;
use protocol::messages::{
    ConsumerGroupDescribeRequest, DescribeGroupsRequest, StreamsGroupDescribeRequest,
};

use crate::groups::find;
use crate::support::TestBroker;

#[tokio::test]
async fn describes_duplicate_group_once() {
    let broker = TestBroker::start(&[]).await;
    let mut conn = find(&broker, "b").await;
    let ids = || ["b", "a", "b", "b", "c", "a"].map(Str::from).to_vec();
    let classic = DescribeGroupsRequest { groups: ids(), ..Default::default() };
    let consumer = ConsumerGroupDescribeRequest { group_ids: ids(), ..Default::default() };
    let streams = StreamsGroupDescribeRequest { group_ids: ids(), ..Default::default() };
    let described: [String; 3] = [
        conn.call(&classic, 5).await.groups.iter().map(|item| &*item.group_id).collect(),
        conn.call(&consumer, 0).await.groups.iter().map(|item| &*item.group_id).collect(),
        conn.call(&streams, 0).await.groups.iter().map(|item| &*item.group_id).collect(),
    ];
    assert_eq!(described, ["bac"; 3]);
}
