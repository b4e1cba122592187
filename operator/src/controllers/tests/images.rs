//! Setting and removing an explicit image.

use super::*;

const TYPO: &str = "vltava:typo";

fn image(api: &FakeApi, set: &str) -> Value {
    let set = api.get(&format!("/apis/apps/v1/namespaces/shop/statefulsets/{set}")).unwrap();
    set["spec"]["template"]["spec"]["containers"][0]["image"].clone()
}

/// Replaces the whole spec, as applying a file does.
fn apply<K: Resource<DynamicType = ()>>(api: &FakeApi, kind: &str, spec: Value) {
    let status = api.get(&path::<K>("demo")).map(|existing| existing["status"].clone());
    let mut new = object(kind, "demo", spec);
    new["status"] = status.unwrap_or_default();
    api.put(&path::<K>("demo"), new);
}

async fn passes<K: Reconcile + DeserializeOwned>(api: &FakeApi, ctx: &crate::reconciler::Context) {
    for _ in 0..3 {
        reconcile_object::<K>(&guard(api, "demo"), ctx).await.unwrap();
    }
}

/// Marks broker 0's pod as failing to pull its image.
fn fail_to_pull(api: &FakeApi) {
    let waiting = json!({"reason": "ImagePullBackOff", "message": "not found"});
    let container = json!({"name": "broker", "image": TYPO, "imageID": "", "ready": false, "restartCount": 0,
        "state": {"waiting": waiting}});
    let path = "/api/v1/namespaces/shop/pods/demo-0-0";
    let mut pod = api.get(path).unwrap();
    pod["status"] = json!({"phase": "Pending", "containerStatuses": [container]});
    api.put(path, pod);
}

#[tokio::test]
async fn reverting_manifest_restores_broker_image() {
    let (api, ctx) = FakeApi::start().await;
    let file = json!({"brokers": {"replicas": 1}});
    apply::<Cluster>(&api, "Cluster", file.clone());
    passes::<Cluster>(&api, &ctx).await;
    start_pods(&api, 0..1, None);
    assert_eq!(image(&api, "demo-0"), "vltava:1");
    // Without capacity for a trial, the broker gets the image.
    api.reject(&["/api/v1/namespaces/shop/pods/demo-preflight".to_owned()]);
    apply::<Cluster>(&api, "Cluster", json!({"brokers": {"replicas": 1}, "image": TYPO}));
    passes::<Cluster>(&api, &ctx).await;
    assert_eq!(image(&api, "demo-0"), TYPO);
    fail_to_pull(&api);
    apply::<Cluster>(&api, "Cluster", file);
    passes::<Cluster>(&api, &ctx).await;
    assert_eq!(image(&api, "demo-0"), "vltava:1");
}

#[tokio::test]
async fn reverting_manifest_restores_worker_image() {
    let (api, ctx) = FakeApi::start().await;
    let mut cluster = object("Cluster", "main", json!({}));
    let ready = json!({"type": "Ready", "status": "True", "reason": "Ready", "message": "", "observedGeneration": 1,
        "lastTransitionTime": "2026-01-01T00:00:00Z"});
    cluster["status"] = json!({"conditions": [ready]});
    api.put(&path::<Cluster>("main"), cluster);
    let file = json!({"clusterRef": {"name": "main"}});
    apply::<Connect>(&api, "Connect", file.clone());
    passes::<Connect>(&api, &ctx).await;
    apply::<Connect>(&api, "Connect", json!({"clusterRef": {"name": "main"}, "image": TYPO}));
    passes::<Connect>(&api, &ctx).await;
    assert_eq!(image(&api, "demo-connect"), TYPO);
    apply::<Connect>(&api, "Connect", file);
    passes::<Connect>(&api, &ctx).await;
    assert_eq!(image(&api, "demo-connect"), "vltava:1");
}

/// Objects from older operators do not record the origin of their image.
#[tokio::test]
async fn operator_upgrade_changes_no_image() {
    let (api, ctx) = three_brokers(None).await;
    let set = |id: i32| format!("/apis/apps/v1/namespaces/shop/statefulsets/demo-{id}");
    for id in 0..3 {
        let mut old = api.get(&set(id)).unwrap();
        old["metadata"]["annotations"]
            .as_object_mut()
            .unwrap()
            .remove(crate::workload::IMAGE_SOURCE);
        api.put(&set(id), old);
    }
    let config = crate::config::OperatorConfig { image: "vltava:2".into(), ..ctx.config.clone() };
    let ctx = crate::reconciler::Context { config, ..ctx };
    passes::<Cluster>(&api, &ctx).await;
    assert_eq!(sets(&api.writes()), [""; 0]);
    // Naming the running image is recorded, so that removing the field selects the default.
    let spec =
        json!({"brokers": {"replicas": 3}, "config": {"num.partitions": "1"}, "image": "vltava:1"});
    apply::<Cluster>(&api, "Cluster", spec);
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    let recorded =
        api.get(&set(1)).unwrap()["metadata"]["annotations"]["vltava.dev/image-from"].clone();
    assert_eq!(recorded, "spec");
    assert_eq!(image(&api, "demo-1"), "vltava:1");
}
