//! Deletion of Topic objects. There is no broker, so a removed finalizer means that no topic was
//! deleted.

use futures_util::future::join_all;

use super::*;
use crate::config::OperatorConfig;
use crate::leader_election::installation::Installation;

const FINALIZERS: &str = "/metadata/finalizers";

/// Creates a Topic for `lines` with the `delete` policy.
fn create(api: &FakeApi, name: &str, created: u32) {
    let spec =
        json!({"clusterRef": {"name": "demo"}, "topicName": "lines", "deletionPolicy": "delete"});
    let mut topic = object("Topic", name, spec);
    topic["metadata"]["creationTimestamp"] = json!(format!("2026-01-01T00:00:{created:02}Z"));
    topic["metadata"]["finalizers"] = json!(["vltava.dev/cleanup"]);
    api.put(&path::<Topic>(name), topic);
}

/// Deletes an object. The API server's clock is behind, so that the deletion seems to be long ago.
fn delete(api: &FakeApi, name: &str) {
    let mut topic = api.get(&path::<Topic>(name)).unwrap();
    topic["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:01:00Z");
    api.put(&path::<Topic>(name), topic);
}

async fn api_with_cluster() -> (FakeApi, crate::reconciler::Context) {
    let (api, ctx) = FakeApi::start().await;
    api.put(&path::<Cluster>("demo"), object("Cluster", "demo", json!({})));
    (api, ctx)
}

/// Reconciles a deleted object and returns its finalizer count and status.
async fn pass(api: &FakeApi, ctx: &crate::reconciler::Context, name: &str) -> (usize, String) {
    reconcile_object::<Topic>(&guard(api, name), ctx).await.unwrap();
    let topic = api.get(&path::<Topic>(name)).unwrap();
    let message = topic["status"]["conditions"][0]["message"].as_str().unwrap_or_default();
    (topic.pointer(FINALIZERS).unwrap().as_array().unwrap().len(), message.to_owned())
}

/// [`pass`] once the topic may be deleted.
async fn late_pass(api: &FakeApi, ctx: &crate::reconciler::Context, name: &str) -> (usize, String) {
    let (finalizers, message) = pass(api, ctx, name).await;
    assert!(message.contains("unless another Topic object names it"), "{message}");
    assert_eq!(finalizers, 1);
    ctx.topic_deletions.expire_grace_periods().await;
    pass(api, ctx, name).await
}

#[tokio::test]
async fn shared_topic_survives_deletion_of_either_object() {
    for deleted in ["older", "newer"] {
        let (api, ctx) = api_with_cluster().await;
        create(&api, "older", 1);
        create(&api, "newer", 2);
        delete(&api, deleted);
        assert_eq!(pass(&api, &ctx, deleted).await, (0, String::new()), "{deleted}");
    }
}

#[tokio::test]
async fn object_created_within_grace_period_keeps_topic() {
    let (api, ctx) = api_with_cluster().await;
    create(&api, "before", 1);
    delete(&api, "before");
    let (finalizers, message) = pass(&api, &ctx, "before").await;
    assert!(message.contains("unless another Topic object names it"), "{message}");
    assert_eq!(finalizers, 1);
    create(&api, "after", 9);
    ctx.topic_deletions.expire_grace_periods().await;
    assert_eq!(pass(&api, &ctx, "before").await.0, 0);
}

#[tokio::test]
async fn deleting_both_objects_deletes_topic() {
    let (api, ctx) = api_with_cluster().await;
    for name in ["lines", "copy", "another"] {
        create(&api, name, 1);
    }
    delete(&api, "another");
    assert_eq!(pass(&api, &ctx, "another").await.0, 0);
    for name in ["lines", "copy"] {
        delete(&api, name);
    }
    for name in ["lines", "copy"] {
        let (finalizers, message) = late_pass(&api, &ctx, name).await;
        assert!(message.contains("could not be deleted"), "it was not tried: {message}");
        assert_eq!(finalizers, 1);
    }
}

#[tokio::test]
async fn batches_lookups_for_concurrent_deletions() {
    let (api, ctx) = api_with_cluster().await;
    let names: Vec<String> = (0..40).map(|number| format!("lines-{number}")).collect();
    for name in &names {
        create(&api, name, 1);
        delete(&api, name);
    }
    join_all(names.iter().map(|name| pass(&api, &ctx, name))).await;
    let lists = api.lists().len();
    assert!(lists < 20, "all topics were read {lists} times");
}

#[tokio::test]
async fn eventually_deletes_unreferenced_topic() {
    let (api, ctx) = api_with_cluster().await;
    create(&api, "lines", 1);
    create(&api, "copy", 2);
    delete(&api, "lines");
    delete(&api, "copy");
    let (finalizers, message) = late_pass(&api, &ctx, "lines").await;
    assert!(message.contains("could not be deleted"), "it was not tried: {message}");
    assert_eq!(finalizers, 1);
}

#[tokio::test]
async fn revert_keeps_topic_despite_stale_cache() {
    type Change = fn(&mut Value);
    let changes: [(&str, Change); 3] = [
        ("another policy", |topic| topic["spec"]["deletionPolicy"] = json!("retain")),
        ("no finalizer", |topic| topic["metadata"]["finalizers"] = json!([])),
        ("another object", |topic| topic["metadata"]["uid"] = json!("u-another")),
    ];
    for (what, change) in changes {
        let (api, ctx) = api_with_cluster().await;
        create(&api, "lines", 1);
        delete(&api, "lines");
        pass(&api, &ctx, "lines").await;
        ctx.topic_deletions.expire_grace_periods().await;
        let seen = guard::<Topic>(&api, "lines");
        let mut topic = api.get(&path::<Topic>("lines")).unwrap();
        change(&mut topic);
        api.put(&path::<Topic>("lines"), topic);
        reconcile_object::<Topic>(&seen, &ctx).await.unwrap();
        let topic = api.get(&path::<Topic>("lines")).unwrap();
        let message = topic["status"]["conditions"][0]["message"].as_str().unwrap();
        assert!(!message.contains("could not be deleted"), "{what}: it was tried: {message}");
        let left = usize::from(what == "another object");
        assert_eq!(topic.pointer(FINALIZERS).unwrap().as_array().unwrap().len(), left, "{what}");
    }
}

#[tokio::test]
async fn topics_do_not_block_namespace_deletion() {
    let (api, ctx) = FakeApi::start().await;
    create(&api, "lines", 1);
    delete(&api, "lines");
    // The Lease of the namespace is gone with the Cluster.
    api.terminate();
    let config = OperatorConfig { leader_election: true, ..ctx.config.clone() };
    let installation = Installation::new(ctx.client.clone(), &config);
    let ctx = crate::reconciler::Context { installation, ..ctx };
    assert_eq!(pass(&api, &ctx, "lines").await.0, 0);
}

#[tokio::test]
async fn mass_deletion_needs_a_confirmation_for_each_topic() {
    let (api, ctx) = api_with_cluster().await;
    let names: Vec<String> = (0..11).map(|number| format!("lines-{number}")).collect();
    for name in &names {
        create(&api, name, 1);
        delete(&api, name);
    }
    for name in &names {
        assert!(pass(&api, &ctx, name).await.1.contains("deleted together"));
    }
    for name in &names[2..] {
        api.remove(&path::<Topic>(name));
    }
    edit(&api, &path::<Topic>("lines-0"), |topic| {
        topic["metadata"]["annotations"] = json!({"vltava.dev/confirm-deletion": "true"});
    });
    ctx.topic_deletions.expire_grace_periods().await;
    assert!(pass(&api, &ctx, "lines-1").await.1.contains("deleted together"));
    let (_, message) = pass(&api, &ctx, "lines-0").await;
    assert!(message.contains("could not be deleted"), "it was not tried: {message}");
}
