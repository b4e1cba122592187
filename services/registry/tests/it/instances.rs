//! Several instances on one topic.

use std::collections::BTreeSet;

use serde_json::json;
use tokio::task::JoinSet;

use crate::schemas::numbered_schema;
use crate::support::{Cluster, start};

#[tokio::test]
async fn follower_forwards_writes_and_reads_are_consistent() {
    let cluster = Cluster::start().await;
    let (first, leader) = cluster.registry().await;
    let (_second, follower) = cluster.registry().await;
    follower.wait_for_metric("leader 0").await;
    for number in 1..=20 {
        let (writer, reader) =
            if number % 2 == 0 { (&leader, &follower) } else { (&follower, &leader) };
        let id = writer.register(number).await;
        assert_eq!(id, u64::from(number));
        match number % 4 {
            0 | 1 => reader.assert_schema(id, number).await,
            _ => assert_eq!(reader.get(&format!("/subjects/s{number}/versions")).await, json!([1])),
        }
    }
    let incompatible = json!({ "schema": numbered_schema(2) }).to_string();
    assert_eq!(follower.send("POST /subjects/s1/versions", incompatible).await.0, 409);

    first.shutdown().await;
    // It may forward the request just before it learns that it leads.
    assert_eq!(follower.register_with_retries(21).await, 21);
    follower.wait_for_metric("leader 1").await;
}

#[tokio::test]
async fn paused_leader_is_replaced_and_fenced() {
    let cluster = Cluster::start().await;
    // The old leader runs on a single thread, which a task can block.
    let leader_runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let (old_registry, old) = leader_runtime.spawn(start(cluster.config())).await.unwrap();
    let (_registry, new) = cluster.registry().await;
    assert_eq!(old.register(10).await, 1);

    let (resume, paused) = std::sync::mpsc::channel::<()>();
    leader_runtime.spawn(async move { paused.recv() });
    new.wait_for_metric("leader 1").await;
    let pending_write = tokio::spawn({
        let old = old.clone();
        async move { old.register(30).await }
    });
    assert_eq!(new.register(20).await, 2);
    drop(resume);

    assert_eq!(pending_write.await.unwrap(), 3);
    for api in [&old, &new] {
        api.assert_schema(2, 20).await;
        api.assert_schema(3, 30).await;
    }
    old_registry.shutdown().await;
    leader_runtime.shutdown_background();
}

#[tokio::test]
async fn concurrent_leaders_never_reuse_an_id() {
    let cluster = Cluster::start().await;
    let mut config = cluster.config();
    config.group_id = "another group".to_owned();
    let instances = [cluster.registry().await, start(config).await];
    let mut requests = JoinSet::new();
    for number in 0..16 {
        let api = instances[number as usize % 2].1.clone();
        requests.spawn(async move { (api.register_with_retries(number).await, number) });
    }
    let responses = requests.join_all().await;
    assert_eq!(responses.iter().map(|(id, _)| *id).collect::<BTreeSet<_>>(), (1..=16).collect());
    for (id, number) in responses {
        instances[0].1.assert_schema(id, number).await;
        instances[1].1.assert_schema(id, number).await;
    }
}
