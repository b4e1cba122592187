//! Full reconciles against a stateful fake API server.

use crds::Topic;
use crds::cluster::resource::Cluster;
use crds::connect::resource::Connect;
use crds::streams_app::resource::StreamsApp;
use kube::{Resource, ResourceExt as _};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

mod app_edits;
mod archive;
mod broker_rollouts;
mod claims;
mod connect_secrets;
mod connector_config;
mod connector_health;
mod connector_requests;
mod connector_workers;
mod connectors;
mod converted;
mod disasters;
mod events;
mod external_apps;
mod identity;
mod images;
mod inherit;
mod invalid_specs;
mod java_workers;
mod maintenance;
mod operations;
mod ownership;
mod platforms;
mod pod_settings;
mod pools;
mod restore;
mod schema_registry;
mod security;
mod standby;
mod storage_class;
mod suspension;
mod topics;
mod update_strategy;
mod upgrade;
mod users;
mod worker_rollouts;
mod worker_users;
mod worker_volumes;
mod zones;

use crate::clients::kafka::KafkaClients;
use crate::kubernetes::{Guarded, KubeError};
use crate::reconciler::{MAX_UNREACHABLE_BACKOFF, Reconcile, reconcile_object, record_failure};
use crate::testing::FakeApi;
use crate::webhook::preview::Previewer;

fn object(kind: &str, name: &str, spec: Value) -> Value {
    json!({
        "apiVersion": crds::API_VERSION, "kind": kind,
        "metadata": {"name": name, "namespace": "shop", "uid": format!("u-{name}"), "generation": 1, "resourceVersion": "1"},
        "spec": spec})
}

fn path<K: Resource<DynamicType = ()>>(name: &str) -> String {
    format!("/apis/vltava.dev/v1alpha1/namespaces/shop/{}/{name}", K::plural(&()))
}

fn guard<K: Reconcile + DeserializeOwned>(api: &FakeApi, name: &str) -> Guarded<K> {
    serde_json::from_value(api.get(&path::<K>(name)).unwrap()).unwrap()
}

fn condition(object: &Value, kind: &str) -> (String, String) {
    let found = object["status"]["conditions"]
        .as_array()
        .unwrap()
        .iter()
        .find(|c| c["type"] == kind)
        .unwrap();
    (found["status"].as_str().unwrap().to_owned(), found["reason"].as_str().unwrap().to_owned())
}

fn ready_message(object: &Value) -> &str {
    object["status"]["conditions"][0]["message"].as_str().unwrap()
}

/// Returns the reason if the object is stalled.
fn stalled(object: &Value) -> Option<String> {
    let (status, reason) = condition(object, "Stalled");
    (status == "True").then_some(reason)
}

/// Reconciles an object once and returns it.
async fn reconciled<K: Reconcile>(
    api: &FakeApi,
    ctx: &crate::reconciler::Context,
    name: &str,
) -> Value {
    Box::pin(reconcile_object::<K>(&guard(api, name), ctx)).await.unwrap();
    api.get(&path::<K>(name)).unwrap()
}

/// Creates a StatefulSet without a spec that belongs to the resource `x`.
fn put_empty_set(api: &FakeApi, path: &str) {
    let name = path.rsplit('/').next();
    let owners = json!([{"uid": "u-x"}]);
    api.put(
        path,
        json!({"metadata": {"name": name, "namespace": "shop", "ownerReferences": owners}}),
    );
}

fn edit(api: &FakeApi, path: &str, change: impl FnOnce(&mut Value)) {
    let mut object = api.get(path).unwrap();
    change(&mut object);
    api.put(path, object);
}

#[tokio::test]
async fn writes_status_only_when_changed() {
    let (api, ctx) = FakeApi::start().await;
    api.put(
        &path::<Topic>("lines"),
        object("Topic", "lines", json!({"clusterRef": {"name": "demo"}})),
    );
    reconcile_object::<Topic>(&guard(&api, "lines"), &ctx).await.unwrap();
    assert_eq!(api.writes(), [format!("{}/status", path::<Topic>("lines"))]);
    let topic = api.get(&path::<Topic>("lines")).unwrap();
    assert_eq!(condition(&topic, "Ready"), ("False".to_owned(), "ClusterNotFound".to_owned()));
    assert_eq!(topic["status"]["observedGeneration"], 1);
    reconcile_object::<Topic>(&guard(&api, "lines"), &ctx).await.unwrap();
    assert_eq!(api.writes(), [""; 0]);
}

#[tokio::test]
async fn retries_promptly_after_long_api_server_outage() {
    let (api, ctx) = FakeApi::start().await;
    api.put(
        &path::<Topic>("lines"),
        object("Topic", "lines", json!({"clusterRef": {"name": "demo"}})),
    );
    let topic = guard::<Topic>(&api, "lines");
    let none = kube::Config::new("http://127.0.0.1:1".parse().unwrap());
    let away = crate::reconciler::Context { client: none.try_into().unwrap(), ..ctx };
    for _ in 0..20 {
        reconcile_object::<Topic>(&topic, &away).await.unwrap();
    }
    let failure = KubeError::new("read", kube::Error::LinesCodecMaxLineLengthExceeded);
    let (failures, wait) = record_failure(&away, "u-lines", &failure);
    assert_eq!(failures, 21, "each pass is one failure");
    assert!(wait <= MAX_UNREACHABLE_BACKOFF, "{wait:?}");
}

#[tokio::test]
async fn failure_preserves_status_newer_than_cache() {
    let (api, ctx) = three_brokers(None).await;
    let seen = guard::<Cluster>(&api, "demo");
    let mut cluster = api.get(&path::<Cluster>("demo")).unwrap();
    cluster["status"]["scaling"] = json!({"adding": [2]});
    api.put(&path::<Cluster>("demo"), cluster);
    api.reject(&["/api/v1/namespaces/shop/serviceaccounts/demo-broker".to_owned()]);
    reconcile_object::<Cluster>(&seen, &ctx).await.unwrap();
    let cluster = api.get(&path::<Cluster>("demo")).unwrap();
    assert_eq!(condition(&cluster, "Stalled"), ("True".to_owned(), "ApiError".to_owned()));
    assert_eq!(cluster["status"]["scaling"], json!({"adding": [2]}));
}

#[tokio::test]
async fn undeserializable_object_stalls_without_affecting_others() {
    let (api, ctx) = FakeApi::start().await;
    api.put(
        &path::<Topic>("odd"),
        object("Topic", "odd", json!({"clusterRef": {"name": "demo"}, "fromTheFuture": 1})),
    );
    reconcile_object::<Topic>(&guard(&api, "odd"), &ctx).await.unwrap();
    let topic = api.get(&path::<Topic>("odd")).unwrap();
    assert_eq!(condition(&topic, "Stalled"), ("True".to_owned(), "InvalidSpec".to_owned()));
}

#[tokio::test]
async fn undeserializable_object_keeps_its_status() {
    let (api, ctx) = FakeApi::start().await;
    let mut cluster = object("Cluster", "demo", json!({"fromTheFuture": 1}));
    let since = "2026-01-01T00:00:00Z";
    cluster["status"] = json!({"scaling": {"removing": [2]}, "alsoNew": true, "conditions": [
        {"type": "Ready", "status": "False", "reason": "ScalingDown", "message": "", "lastTransitionTime": since}]});
    api.put(&path::<Cluster>("demo"), cluster);
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    let status = &api.get(&path::<Cluster>("demo")).unwrap()["status"];
    assert_eq!(status["scaling"], json!({"removing": [2]}));
    assert_eq!(status["alsoNew"], true);
    assert_eq!(status["conditions"][0]["reason"], "InvalidSpec");
    assert_eq!(status["conditions"][0]["lastTransitionTime"], since);
    api.writes();
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    assert_eq!(api.writes(), [""; 0]);
}

#[tokio::test]
async fn topic_with_deletion_policy_delete_waits_for_its_cleanup() {
    let (api, ctx) = FakeApi::start().await;
    let spec = json!({"clusterRef": {"name": "demo"}, "deletionPolicy": "delete"});
    api.put(&path::<Topic>("lines"), object("Topic", "lines", spec));
    reconcile_object::<Topic>(&guard(&api, "lines"), &ctx).await.unwrap();
    assert_eq!(
        api.get(&path::<Topic>("lines")).unwrap()["metadata"]["finalizers"],
        json!(["vltava.dev/cleanup"])
    );
    // Without its cluster there is nothing to clean up, so the finalizer is removed.
    let mut deleted = api.get(&path::<Topic>("lines")).unwrap();
    deleted["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    api.put(&path::<Topic>("lines"), deleted);
    reconcile_object::<Topic>(&guard(&api, "lines"), &ctx).await.unwrap();
    assert_eq!(api.get(&path::<Topic>("lines")).unwrap()["metadata"]["finalizers"], json!([]));
}

#[tokio::test]
async fn applies_pods_last_and_is_idempotent() {
    let (api, ctx) = FakeApi::start().await;
    api.put(&path::<Cluster>("demo"), object("Cluster", "demo", json!({})));
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    let mut first = api.writes();
    assert_eq!(first.pop(), Some(format!("{}/status", path::<Cluster>("demo"))));
    let last = first.last().unwrap();
    assert_eq!(last, "/apis/apps/v1/namespaces/shop/statefulsets/demo-0");
    let set = api.get(last).unwrap();
    assert_eq!(set["spec"]["template"]["spec"]["containers"][0]["image"], "vltava:1");
    assert_eq!(set["metadata"]["ownerReferences"][0]["uid"], "u-demo");
    let cluster: Guarded<Cluster> = guard(&api, "demo");
    assert_eq!(cluster.name_any(), "demo");
    reconcile_object::<Cluster>(&cluster, &ctx).await.unwrap();
    // The same requests, except for the identity, certificates and the up-to-date StatefulSet.
    let made_once = [
        "configmaps/demo-identity",
        "secrets/demo-authority-key",
        "secrets/demo-broker-tls",
        "statefulsets/demo-0",
    ];
    first.retain(|path| !made_once.iter().any(|once| path.ends_with(once)));
    let mut second = api.writes();
    second.retain(|path| !path.ends_with("/status"));
    assert_eq!(second, first);
    assert_eq!(api.get(SET).unwrap(), set);
}

const SET: &str = "/apis/apps/v1/namespaces/shop/statefulsets/demo-0";

fn sets(writes: &[String]) -> Vec<&str> {
    writes.iter().filter_map(|path| path.split("/statefulsets/").nth(1)).collect()
}

/// Simulates Kubernetes starting the pods, ready or crashing. Ends the turns of ready ones.
fn start_pods(api: &FakeApi, ids: std::ops::Range<i32>, crashing: Option<i32>) {
    for id in ids {
        let path = format!("/apis/apps/v1/namespaces/shop/statefulsets/demo-{id}");
        let mut set = api.get(&path).unwrap();
        set["metadata"]["generation"] = json!(1);
        let ready = i32::from(crashing != Some(id));
        set["status"] = json!({"observedGeneration": 1, "replicas": 1, "readyReplicas": ready, "currentRevision": "a", "updateRevision": "a"});
        if ready == 1 {
            set["spec"]["updateStrategy"] = json!({"type": "OnDelete"});
        }
        api.put(&path, set.clone());
        let status = if crashing == Some(id) {
            json!({"containerStatuses": [{"name": "c", "image": "i", "imageID": "", "ready": false, "restartCount": 9,
                "state": {"waiting": {"reason": "CrashLoopBackOff"}}}]})
        } else {
            json!({"conditions": [{"type": "Ready", "status": "True"}],
                "containerStatuses": [{"name": "c", "image": "i", "imageID": "", "ready": true, "restartCount": 0, "state": {"running": {}}}]})
        };
        let labels = json!({"vltava.dev/cluster": "demo", "vltava.dev/broker-id": id.to_string()});
        let mut spec = set["spec"]["template"]["spec"].clone();
        spec["nodeName"] = json!("n");
        api.put(
            &format!("/api/v1/namespaces/shop/pods/demo-{id}-0"),
            json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": format!("demo-{id}-0"), "namespace": "shop", "labels": labels,
                    "annotations": set["spec"]["template"]["metadata"]["annotations"]},
                "spec": spec, "status": status}),
        );
    }
}

fn change(api: &FakeApi, pointer: &str, value: Value) {
    let path = path::<Cluster>("demo");
    let mut cluster = api.get(&path).unwrap();
    *cluster.pointer_mut(pointer).unwrap() = value;
    api.put(&path, cluster);
}

async fn three_brokers(crashing: Option<i32>) -> (FakeApi, crate::reconciler::Context) {
    let (api, ctx) = FakeApi::start().await;
    let node = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n", "labels": {"topology.kubernetes.io/zone": "z1"}}});
    api.put("/api/v1/nodes/n", node);
    let spec = json!({"brokers": {"replicas": 3}, "config": {"num.partitions": "1"}});
    api.put(&path::<Cluster>("demo"), object("Cluster", "demo", spec));
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    assert_eq!(sets(&api.writes()), ["demo-0", "demo-1", "demo-2"]);
    start_pods(&api, 0..3, crashing);
    (api, ctx)
}

#[tokio::test]
async fn three_brokers_start_together_and_keep_identity() {
    let (api, ctx) = three_brokers(None).await;
    let identity = "/api/v1/namespaces/shop/configmaps/demo-identity";
    let first = api.get(identity).unwrap();
    assert_eq!(first["data"]["voters"], "0,1,2");
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    let writes = api.writes();
    assert!(!writes.contains(&identity.to_owned()), "{writes:?}");
    assert_eq!(api.get(identity).unwrap(), first);
    // The pods have their zone. The cluster is not ready until a broker responds.
    let pod = api.get("/api/v1/namespaces/shop/pods/demo-1-0").unwrap();
    assert_eq!(pod["metadata"]["labels"]["topology.kubernetes.io/zone"], "z1");
    let cluster = api.get(&path::<Cluster>("demo")).unwrap();
    assert_eq!(condition(&cluster, "Ready"), ("False".to_owned(), "EndpointNotReady".to_owned()));
    assert_eq!(cluster["status"]["clusterId"], first["data"]["clusterId"]);
}

#[tokio::test]
async fn no_restart_or_removal_without_broker_response() {
    let (api, ctx) = three_brokers(None).await;
    change(&api, "/spec/config/num.partitions", json!("2"));
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    assert_eq!(sets(&api.writes()), [""; 0]);
    let cluster = api.get(&path::<Cluster>("demo")).unwrap();
    assert_eq!(condition(&cluster, "Reconciling").1, "SafetyUnknown");
    change(&api, "/spec/config/num.partitions", json!("1"));
    change(&api, "/spec/brokers/replicas", json!(2));
    for _ in 0..3 {
        reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    }
    assert!(!api.writes().iter().any(|write| write.starts_with("DELETE")));
}

#[tokio::test]
async fn records_removal_intent_before_querying_brokers() {
    let (api, ctx) = three_brokers(None).await;
    let cluster = json!({"removeIds": [1], "replicas": 2});
    change(&api, "/spec/brokers", cluster);
    // Set the defaults explicitly, so that scaling changes no configuration.
    let config = json!({"num.partitions": "1", "default.replication.factor": "3", "min.insync.replicas": "2",
        "offsets.topic.replication.factor": "3"});
    change(&api, "/spec/config", config);
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    let cluster = api.get(&path::<Cluster>("demo")).unwrap();
    assert_eq!(cluster["status"]["scaling"], json!({"removing": [1]}));
    assert_eq!(condition(&cluster, "Reconciling").1, "ScalingDown");
}

#[tokio::test]
async fn only_crashing_broker_is_updated_immediately() {
    let (api, ctx) = three_brokers(Some(1)).await;
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    let cluster = api.get(&path::<Cluster>("demo")).unwrap();
    assert_eq!(condition(&cluster, "Stalled"), ("True".to_owned(), "PodFailing".to_owned()));
    api.writes();
    change(&api, "/spec/config/num.partitions", json!("2"));
    for _ in 0..2 {
        reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    }
    assert_eq!(sets(&api.writes()), ["demo-1"]);
}

const CLAIM: &str = "/api/v1/namespaces/shop/persistentvolumeclaims/data-demo-1";

/// Sets a claim's annotation and phase.
fn claim(api: &FakeApi, annotation: &str, phase: &str) {
    let mut claim = api.get(CLAIM).unwrap();
    claim["metadata"]["uid"] = json!("u-1");
    claim["metadata"]["annotations"] = json!({"vltava.dev/replace-volume": annotation});
    claim["status"] = json!({"phase": phase});
    api.put(CLAIM, claim);
}

#[tokio::test]
async fn reports_and_keeps_lost_volume_while_brokers_are_unreachable() {
    let (api, ctx) = three_brokers(Some(1)).await;
    claim(&api, "no", "Lost");
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    let cluster = api.get(&path::<Cluster>("demo")).unwrap();
    assert_eq!(condition(&cluster, "Stalled"), ("True".to_owned(), "VolumeLost".to_owned()));
    claim(&api, "force", "Lost");
    for _ in 0..3 {
        reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    }
    let cluster = api.get(&path::<Cluster>("demo")).unwrap();
    assert_eq!(condition(&cluster, "Reconciling").1, "SafetyUnknown");
    assert!(!api.writes().iter().any(|write| write.starts_with("DELETE")));
}

#[tokio::test]
async fn replacement_is_recorded_before_volume_is_deleted_and_recreated() {
    let (api, ctx) = FakeApi::start().await;
    let spec = json!({"brokers": {"replicas": 1, "removeIds": [0]}});
    api.put(&path::<Cluster>("demo"), object("Cluster", "demo", spec));
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    start_pods(&api, 1..2, None);
    claim(&api, "force", "Bound");
    api.writes();
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    let cluster = api.get(&path::<Cluster>("demo")).unwrap();
    let intent = json!({"replacing": {"id": 1, "claimUid": "u-1"}});
    assert_eq!(cluster["status"]["scaling"], intent);
    assert!(!api.writes().iter().any(|write| write.starts_with("DELETE")));
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    let writes = api.writes();
    let deleted: Vec<_> = writes.iter().filter_map(|w| w.strip_prefix("DELETE ")).collect();
    assert_eq!(deleted, [CLAIM, "/api/v1/namespaces/shop/pods/demo-1-0"]);
    // The next step recreates the claim instead of deleting it again.
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    assert!(api.get(CLAIM).unwrap()["metadata"].get("annotations").is_none());
    assert!(!api.writes().iter().any(|write| write.starts_with("DELETE")));
    let cluster = api.get(&path::<Cluster>("demo")).unwrap();
    assert_eq!(cluster["status"]["scaling"], intent, "it is not done before it is back");
    assert_eq!(condition(&cluster, "Ready").0, "False");
}

/// Returns the admission warnings for an edit.
async fn warnings(
    api: &FakeApi,
    ctx: &crate::reconciler::Context,
    pointer: &str,
    value: Value,
) -> Value {
    let before = api.get(&path::<Cluster>("demo")).unwrap();
    let mut after = before.clone();
    *after.pointer_mut(pointer).unwrap() = value;
    let review = json!({"request": {"uid": "u", "name": "demo", "namespace": "shop", "operation": "UPDATE",
        "resource": {"group": "vltava.dev", "version": "v1alpha1", "resource": "clusters"},
        "object": after, "oldObject": before}});
    let review: crate::webhook::Review = serde_json::from_value(review).unwrap();
    let previewer = Previewer {
        client: ctx.client.clone(),
        http: ctx.http.clone(),
        kafka: KafkaClients::default(),
        default_image: ctx.config.image.clone(),
        check_broker_config: ctx.check_broker_config,
    };
    let response = previewer.handle(&review.request).await;
    assert_eq!(response["response"]["allowed"], true, "a forecast holds nothing up");
    assert_eq!(api.writes(), [""; 0], "and changes nothing");
    response["response"]["warnings"].clone()
}

#[tokio::test]
async fn previews_edit_with_available_information() {
    let (api, ctx) = three_brokers(None).await;
    let config = warnings(&api, &ctx, "/spec/config/num.partitions", json!("2")).await;
    let restart =
        "brokers 0, 1, 2 would be restarted, one at a time, for spec.config.num.partitions";
    assert_eq!(config[0], restart);
    // There are no brokers behind these pods.
    assert!(config[1].as_str().unwrap().contains("is not known"), "{config}");
    let two = warnings(&api, &ctx, "/spec/brokers/replicas", json!(2)).await;
    assert!(two[0].as_str().unwrap().starts_with("broker 2 would be removed: "), "{two}");
    let restarts = two[1].as_str().unwrap();
    assert!(restarts.starts_with("brokers 0, 1 would be restarted"), "two do not replicate: {two}");
    let bad = warnings(&api, &ctx, "/spec/brokers/replicas", json!(0)).await;
    assert!(bad[0].as_str().unwrap().starts_with("the operator would not act on this: "), "{bad}");
    assert_eq!(warnings(&api, &ctx, "/metadata/uid", json!("v")).await, Value::Null);
}
