//! Workers of a protected cluster, and the Users that they log in as.

mod mode_change;

use crds::SchemaRegistry;
use crds::connector::resource::Connector;
use crds::user::resource::User;

use super::users::put_cluster;
use super::*;
use crate::reconciler::Context;
use crate::testing::FakeWorker;

const SETS: &str = "/apis/apps/v1/namespaces/shop/statefulsets";
const POD: &str = "/api/v1/namespaces/shop/pods/x-connect-0";

async fn pass<K: Reconcile>(api: &FakeApi, ctx: &Context, name: &str) -> Value {
    reconcile_object::<K>(&guard(api, name), ctx).await.unwrap();
    api.get(&path::<K>(name)).unwrap()
}

/// Simulates the User controller.
pub(super) fn make_ready(api: &FakeApi, name: &str) {
    let mut user = api.get(&path::<User>(name)).unwrap();
    let ready = json!({"type": "Ready", "status": "True", "reason": "Ready", "message": "",
        "lastTransitionTime": "2026-01-01T00:00:00Z"});
    user["status"] = json!({"conditions": [ready]});
    api.put(&path::<User>(name), user);
}

fn topics(api: &FakeApi, user: &str) -> Vec<String> {
    let user = api.get(&path::<User>(user)).unwrap();
    let resources = user["spec"]["acls"].as_array().unwrap().iter().map(|acl| &acl["resource"]);
    let topics = resources.filter(|resource| resource["type"] == "topic");
    topics.map(|resource| resource["name"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test]
async fn instances_switch_to_login_when_user_is_ready_and_back() {
    let (api, mut ctx) = FakeApi::start().await;
    let spec = json!({"clusterRef": {"name": "main"}});
    api.put(&path::<SchemaRegistry>("x"), object("SchemaRegistry", "x", spec));
    let set = format!("{SETS}/x-registry");
    let worker = || api.get(&set).unwrap()["spec"]["template"]["spec"]["containers"][0].clone();
    put_cluster(&api, "disabled");
    pass::<SchemaRegistry>(&api, &ctx, "x").await;
    let open = api.get(&set).unwrap();
    assert_eq!(api.get(&path::<User>("x-registry")), None);

    ctx.config.image = "vltava:2".into();
    put_cluster(&api, "optional");
    pass::<SchemaRegistry>(&api, &ctx, "x").await;
    pass::<SchemaRegistry>(&api, &ctx, "x").await;
    assert_eq!(api.get(&set).unwrap(), open);
    assert_eq!(topics(&api, "x-registry"), ["_schemas"]);

    make_ready(&api, "x-registry");
    let registry = pass::<SchemaRegistry>(&api, &ctx, "x").await;
    assert_eq!(registry["status"]["url"], "http://x-registry.shop.svc:8081");
    assert_eq!(worker()["args"][1], "--bootstrap=main-kafka.shop.svc:9094");
    assert_eq!(worker()["image"], "vltava:2");
    assert!(worker()["args"].to_string().contains("/worker-optional.properties"));

    put_cluster(&api, "required");
    let registry = pass::<SchemaRegistry>(&api, &ctx, "x").await;
    assert_eq!(registry["status"]["url"], "https://x-registry.shop.svc:8081");
    assert!(worker()["args"].to_string().contains("/worker.properties"));

    put_cluster(&api, "disabled");
    pass::<SchemaRegistry>(&api, &ctx, "x").await;
    assert_eq!(worker()["args"], open["spec"]["template"]["spec"]["containers"][0]["args"]);
    // The fake API server does not remove labels.
    api.put(&set, open);
    pass::<SchemaRegistry>(&api, &ctx, "x").await;
    assert_eq!(api.get(&path::<User>("x-registry")), None);
}

#[tokio::test]
async fn foreign_user_is_not_adopted() {
    let (api, ctx) = FakeApi::start().await;
    put_cluster(&api, "required");
    let spec = json!({"clusterRef": {"name": "main"}, "authentication": {"type": "tls"}});
    let other = object("User", "x-connect", spec);
    api.put(&path::<User>("x-connect"), other.clone());
    api.put(&path::<Connect>("x"), object("Connect", "x", json!({"clusterRef": {"name": "main"}})));
    assert_eq!(condition(&pass::<Connect>(&api, &ctx, "x").await, "Stalled").1, "Conflict");
    assert_eq!(api.get(&path::<User>("x-connect")), Some(other));
    assert_eq!(api.get(&format!("{SETS}/x-connect")), None);
}

#[tokio::test]
async fn connector_has_acls_from_before_creation_until_changed() {
    let (api, ctx) = FakeApi::start().await;
    let (workers, connect) = FakeWorker::start().await;
    let ctx = Context { connect, ..ctx };
    put_cluster(&api, "required");
    api.put(&path::<Connect>("x"), object("Connect", "x", json!({"clusterRef": {"name": "main"}})));
    pass::<Connect>(&api, &ctx, "x").await;
    make_ready(&api, "x-connect");
    let put_sink = |config: Value| {
        let spec =
            json!({"connectRef": {"name": "x"}, "class": "FileStreamSink", "config": config});
        api.put(&path::<Connector>("out"), object("Connector", "out", spec));
    };
    let start = async || {
        let mut connect = pass::<Connect>(&api, &ctx, "x").await;
        connect["status"] = json!({"readyReplicas": 1});
        api.put(&path::<Connect>("x"), connect);
    };
    start().await;
    let template = api.get(&format!("{SETS}/x-connect")).unwrap()["spec"]["template"].clone();
    // This worker still takes plain requests.
    let mut pod =
        json!({"metadata": {"name": "x-connect-0", "labels": {"vltava.dev/connect": "x"}}});
    pod["metadata"]["annotations"] = template["metadata"]["annotations"].clone();
    api.put(POD, pod.clone());
    let own = ["connect-x-configs", "connect-x-offsets", "connect-x-status"];
    let others =
        || Vec::from_iter(topics(&api, "x-connect").into_iter().filter(|t| !own.contains(&&**t)));

    put_sink(json!({"topics.regex": ".*-a"}));
    assert_eq!(condition(&pass::<Connector>(&api, &ctx, "out").await, "Stalled").1, "InvalidSpec");
    put_sink(json!({"topics": "a"}));
    pass::<Connector>(&api, &ctx, "out").await;
    assert_eq!(workers.names(), [""; 0]);
    start().await;
    pass::<Connector>(&api, &ctx, "out").await;
    assert_eq!((workers.names(), others()), (vec!["out".to_owned()], vec!["a".to_owned()]));

    put_sink(json!({"topics": "b"}));
    start().await;
    assert_eq!(others(), ["a", "b"]);
    // The running connectors are unknown while the worker restarts.
    api.remove(POD);
    start().await;
    assert_eq!(others(), ["a", "b"]);
    api.put(POD, pod);
    pass::<Connector>(&api, &ctx, "out").await;
    start().await;
    assert_eq!(others(), ["b"]);
    assert_eq!(api.get(&format!("{SETS}/x-connect")).unwrap()["spec"]["template"], template);
}
