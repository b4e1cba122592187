//! SchemaRegistry reconciles.

use crds::SchemaRegistry;

use super::*;
use crate::reconciler::Context;

const SET: &str = "/apis/apps/v1/namespaces/shop/statefulsets/x-registry";

pub(super) fn put_cluster(api: &FakeApi, ready: &str) {
    let mut cluster = object("Cluster", "main", json!({}));
    let condition = json!({"type": "Ready", "status": ready, "reason": "Any", "message": "",
        "observedGeneration": 1, "lastTransitionTime": "2026-01-01T00:00:00Z"});
    cluster["status"] = json!({"readyReplicas": 1, "conditions": [condition]});
    api.put(&path::<Cluster>("main"), cluster);
}

/// Returns the object after a pass with this spec.
async fn pass(api: &FakeApi, ctx: &Context, mut spec: Value) -> Value {
    spec["clusterRef"] = json!({"name": "main"});
    api.put(&path::<SchemaRegistry>("x"), object("SchemaRegistry", "x", spec));
    reconcile_object::<SchemaRegistry>(&guard(api, "x"), ctx).await.unwrap();
    api.get(&path::<SchemaRegistry>("x")).unwrap()
}

#[tokio::test]
async fn instances_get_settings_and_unique_addresses() {
    let (api, ctx) = FakeApi::start().await;
    put_cluster(&api, "True");
    let config =
        json!({"schema.compatibility.level": "FULL", "kafkastore.topic.replication.factor": 2});
    let registry = pass(&api, &ctx, json!({"replicas": 2, "config": config})).await;
    assert_eq!(condition(&registry, "Ready"), ("False".to_owned(), "PodsNotReady".to_owned()));
    assert_eq!(registry["status"]["url"], "http://x-registry.shop.svc:8081");
    let set = &api.get(SET).unwrap()["spec"];
    let args = json!([
        "registry",
        "--bootstrap=main-kafka.shop.svc:9092",
        "--listen=0.0.0.0:8081",
        "--advertise-url=http://$(POD_NAME).x-registry-instances.shop.svc:8081",
        "--topic=_schemas",
        "--group-id=schema-registry",
        "--compatibility=FULL",
        "--replication-factor=2",
    ]);
    assert_eq!(set["template"]["spec"]["containers"][0]["args"], args);
    assert_eq!(set["serviceName"], "x-registry-instances");
    for name in ["x-registry", "x-registry-instances"] {
        let service = api.get(&format!("/api/v1/namespaces/shop/services/{name}")).unwrap();
        assert_eq!(service["spec"]["selector"], set["selector"]["matchLabels"]);
        assert_eq!(service["spec"]["ports"][0]["port"], 8081);
    }
}

#[tokio::test]
async fn instances_need_brokers_to_start_but_scale_without_restart() {
    let (api, ctx) = FakeApi::start().await;
    put_cluster(&api, "False");
    assert_eq!(condition(&pass(&api, &ctx, json!({})).await, "Ready").1, "ClusterNotReady");
    assert_eq!(api.get(SET), None);
    put_cluster(&api, "True");
    pass(&api, &ctx, json!({})).await;
    let before = api.get(SET).unwrap();
    put_cluster(&api, "False");
    pass(&api, &ctx, json!({"replicas": 3})).await;
    let after = api.get(SET).unwrap();
    assert_eq!(after["spec"]["replicas"], 3);
    assert_eq!(after["spec"]["template"], before["spec"]["template"]);
}

#[tokio::test]
async fn stalls_if_any_instance_reports_lost_records() {
    let metrics = |uri: axum::http::Uri| async move {
        let is_lost = uri.host().unwrap().starts_with("x-registry-1.") && uri.path() == "/metrics";
        format!("schema_registry_topic_lost {}\n# EOF\n", u8::from(is_lost))
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let proxy = reqwest::Proxy::http(format!("http://{}", listener.local_addr().unwrap())).unwrap();
    tokio::spawn(async move { axum::serve(listener, axum::Router::new().fallback(metrics)).await });
    let (api, ctx) = FakeApi::start().await;
    let ctx = Context { http: transport::http::plain().proxy(proxy).build().unwrap(), ..ctx };
    put_cluster(&api, "True");
    pass(&api, &ctx, json!({"replicas": 2})).await;
    for (name, stalled) in [("x-registry-0", "False"), ("x-registry-1", "True")] {
        let mut pod = api.get(SET).unwrap()["spec"]["template"].clone();
        pod["metadata"]["name"] = json!(name);
        pod["status"] = json!({"conditions": [{"type": "Ready", "status": "True"}]});
        api.put(&format!("/api/v1/namespaces/shop/pods/{name}"), pod);
        let registry = pass(&api, &ctx, json!({"replicas": 2})).await;
        assert_eq!(condition(&registry, "Stalled").0, stalled, "{registry}");
    }
}
