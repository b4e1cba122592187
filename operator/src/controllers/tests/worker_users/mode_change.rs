//! Workers that would lose access do not switch to authenticating, but still secure their REST API.

use crds::streams_app::resource::StreamsApp;

use super::*;

fn is_rejected(object: &Value, cause: &str) -> bool {
    condition(object, "Stalled").1 == "InvalidSpec" && object["status"].to_string().contains(cause)
}

#[tokio::test]
async fn connect_waits_for_topic_access_of_rest_created_connectors() {
    let (api, ctx) = FakeApi::start().await;
    let (workers, connect) = FakeWorker::start().await;
    let ctx = Context { connect, ..ctx };
    let with = async |mut spec: Value| {
        spec["clusterRef"] = json!({"name": "main"});
        api.put(&path::<Connect>("x"), object("Connect", "x", spec));
        pass::<Connect>(&api, &ctx, "x").await
    };
    let plain = json!({"config": {"security.protocol": "PLAINTEXT"}});
    put_cluster(&api, "disabled");
    with(plain.clone()).await;
    assert!(api.get(&format!("{SETS}/x-connect")).is_some());
    workers.put("by-hand", json!({"topics": "a"}));

    put_cluster(&api, "optional");
    assert!(is_rejected(&with(plain).await, "may not set security.protocol"));
    assert!(is_rejected(&with(json!({})).await, "connector by-hand"));
    assert_eq!(api.get(&path::<User>("x-connect")), None);
    with(json!({"access": {"reads": ["a"]}})).await;
    assert!(topics(&api, "x-connect").contains(&"a".to_owned()));
}

#[tokio::test]
async fn app_with_built_in_topology_waits_for_topic_access() {
    let (api, ctx) = FakeApi::start().await;
    put_cluster(&api, "optional");
    let mut spec = json!({"clusterRef": {"name": "main"}, "image": "own:1"});
    api.put(&path::<StreamsApp>("x"), object("StreamsApp", "x", spec.clone()));
    assert!(is_rejected(&pass::<StreamsApp>(&api, &ctx, "x").await, "spec.access"));
    spec["access"] = json!({"reads": ["a"]});
    api.put(&path::<StreamsApp>("x"), object("StreamsApp", "x", spec));
    pass::<StreamsApp>(&api, &ctx, "x").await;
    assert!(topics(&api, "x-streams").contains(&"a".to_owned()));
}

/// Starts workers on an `optional` cluster and applies a rejected edit before it becomes
/// `required`.
async fn requires_logins_when_held_back<K: Reconcile>(set: &str, mut spec: Value) {
    let (api, ctx) = FakeApi::start().await;
    put_cluster(&api, "optional");
    spec["clusterRef"] = json!({"name": "main"});
    api.put(&path::<K>("x"), object(K::KIND, "x", spec.clone()));
    pass::<K>(&api, &ctx, "x").await;
    make_ready(&api, set);
    pass::<K>(&api, &ctx, "x").await;
    let workers = || api.get(&format!("{SETS}/{set}")).unwrap()["spec"].to_string();
    let before = workers();
    assert!(before.contains("worker-optional"));

    spec["pod"] = json!({"labels": {"vltava.dev/typo": "1"}});
    api.put(&path::<K>("x"), object(K::KIND, "x", spec));
    pass::<K>(&api, &ctx, "x").await;
    assert_eq!(workers(), before);
    put_cluster(&api, "required");
    assert_eq!(condition(&pass::<K>(&api, &ctx, "x").await, "Stalled").1, "InvalidSpec");
    assert_eq!(workers(), before.replace("worker-optional", "worker"));
}

#[tokio::test]
async fn invalid_workers_require_authentication_when_cluster_enables_it() {
    requires_logins_when_held_back::<Connect>("x-connect", json!({})).await;
    requires_logins_when_held_back::<SchemaRegistry>("x-registry", json!({})).await;
    let app = json!({"image": "own:1", "access": {"reads": ["a"]}});
    requires_logins_when_held_back::<StreamsApp>("x-streams", app).await;
}
