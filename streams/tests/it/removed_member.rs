//! A running worker that is removed from its group.

use crate::support::{Cluster, word_count_with, words};
use client::{Connection, ConnectionConfig};
use protocol::Str;
use protocol::messages::LeaveGroupRequest;
use protocol::messages::leave_group_request::MemberIdentity;
use std::time::Duration;
use streams::Guarantee;

/// The member id of the app's only worker, if it is in the group.
async fn member(cluster: &Cluster) -> Option<String> {
    let group = cluster.admin.describe_group("app").await.unwrap();
    group.members.into_iter().next().map(|member| member.member_id)
}

pub(crate) async fn remove(cluster: &Cluster, member: &str) {
    let config = ConnectionConfig {
        client_id: "test".to_owned(),
        connect_timeout: Duration::from_secs(60),
        request_timeout: Duration::from_secs(60),
        max_response_bytes: 1 << 20,
    };
    let coordinator = Connection::open(&cluster.bootstrap(), config).await.unwrap();
    let members = vec![MemberIdentity { member_id: Str::copy(member), ..Default::default() }];
    let request = LeaveGroupRequest { group_id: "app".into(), members, ..Default::default() };
    assert_eq!(coordinator.call(&request).await.unwrap().error_code, 0);
}

/// Returns how many sessions have failed.
async fn rejoins_and_keeps_counting(guarantee: Guarantee) -> u64 {
    let cluster = Cluster::start().await;
    cluster.create(&[("lines", 1), ("word-counts", 1)]).await;
    let dir = tempfile::tempdir().unwrap();
    let topology = word_count_with(|topology| topology.with_guarantee(guarantee));
    let worker = cluster.worker("app", &topology, dir.path()).await;
    let mut lines = vec!["one two"];
    cluster.produce_lines(&lines).await;
    worker.caught_up().await.unwrap();
    let removed = member(&cluster).await.unwrap();
    remove(&cluster, &removed).await;
    // The worker continues until a heartbeat is rejected.
    while member(&cluster).await.is_none() {
        lines.push("two three");
        cluster.produce_lines(&["two three"]).await;
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    worker.caught_up().await.unwrap();
    assert_eq!(cluster.latest("word-counts").await.0, words(&lines));
    let restarts = worker.status().restarts;
    worker.shutdown().await;
    cluster.shutdown().await;
    restarts
}

#[tokio::test(flavor = "multi_thread")]
async fn rejoins_and_continues_counting() {
    assert_eq!(rejoins_and_keeps_counting(Guarantee::AtLeastOnce).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn resumes_from_last_commit_with_transactions() {
    rejoins_and_keeps_counting(Guarantee::ExactlyOnceV2).await;
}
