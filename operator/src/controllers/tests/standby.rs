//! The resources of a standby. There is no broker, so the tests write the role into the status.

use crds::{Restore, SchemaRegistry};
use k8s_openapi::ByteString;

use super::users::SECRETS;
use super::*;
use crate::reconciler::Context;

const SETS: &str = "/apis/apps/v1/namespaces/shop/statefulsets";
const STATE: &str = "/api/v1/namespaces/shop/persistentvolumeclaims/state-x-streams-0";

fn pair() -> Value {
    let credentials = json!({"secretKeyRef": {"name": "peer", "key": "key"}});
    let source = json!({"url": "gs://a/p", "credentials": credentials});
    json!({"archive": {"url": "gs://b/p"}, "standby": {"source": source}})
}

async fn start() -> (FakeApi, Context) {
    let (api, mut ctx) = FakeApi::start().await;
    ctx.kafka = KafkaClients::with_retry_timeout(1);
    let data = json!({"key": ByteString(b"hunter2".into())});
    api.put(&format!("{SECRETS}/peer"), json!({"metadata": {"name": "peer"}, "data": data}));
    (api, ctx)
}

/// Stores the Cluster `main` with this `status.standby`.
fn set_role(api: &FakeApi, standby: Value) {
    schema_registry::put_cluster(api, "True");
    edit(api, &path::<Cluster>("main"), |cluster| cluster["status"]["standby"] = standby);
}

fn promoted(last_failover: Option<i64>) -> Value {
    let time = "2027-01-01T00:00:00Z";
    json!({"role": "Primary", "lastPromotion": {"number": 2, "lastFailover": last_failover, "time": time}})
}

fn put<K: Reconcile>(api: &FakeApi, mut spec: Value) {
    spec["clusterRef"] = json!({"name": "main"});
    api.put(&path::<K>("x"), object(K::KIND, "x", spec));
}

fn replicas(api: &FakeApi, set: &str) -> Value {
    api.get(&format!("{SETS}/{set}")).unwrap()["spec"]["replicas"].take()
}

#[tokio::test]
async fn change_of_role_changes_no_pod() {
    let (api, ctx) = start().await;
    api.put(&path::<Cluster>("demo"), object("Cluster", "demo", pair()));
    let cluster = reconciled::<Cluster>(&api, &ctx, "demo").await;
    assert_eq!(condition(&cluster, "StandbyCurrent").0, "Unknown");
    let all = json!(api.objects()).to_string();
    assert!(all.contains("archive.peer.url=gs://a/p") && !all.contains("hunter2"), "{all}");
    start_pods(&api, 0..1, None);
    let before = api.get(SET).unwrap();
    assert!(before.to_string().contains("archive.peer.secret.key"));
    edit(&api, &path::<Cluster>("demo"), |cluster| {
        for field in ["promote", "allowPartial"] {
            cluster["spec"]["standby"][field] = json!(true);
        }
        cluster["spec"]["standby"]["force"] = json!(2);
        cluster["status"]["standby"] = promoted(Some(2));
    });
    let cluster = reconciled::<Cluster>(&api, &ctx, "demo").await;
    assert_eq!(api.get(SET).unwrap(), before);
    assert_eq!(condition(&cluster, "Ready").1, "EndpointNotReady", "no restart is waiting");
    assert_eq!(cluster["status"]["standby"]["lastPromotion"]["lastFailover"], 2);
}

#[tokio::test]
async fn standby_keeps_its_peer_and_runs_only_its_console() {
    let (api, ctx) = start().await;
    let mut spec = pair();
    spec["security"] = json!({"mode": "disabled"});
    for component in ["canary", "console", "restProxy", "sql"] {
        spec[component] = json!({});
    }
    api.put(&path::<Cluster>("demo"), object("Cluster", "demo", spec));
    reconciled::<Cluster>(&api, &ctx, "demo").await;
    start_pods(&api, 0..1, None);
    for (role, expected) in [("Primary", 1), ("Standby", 0), ("Primary", 1), ("Standby", 0)] {
        edit(&api, &path::<Cluster>("demo"), |cluster| {
            cluster["status"]["standby"] = json!({"role": role});
            cluster["status"]["readyReplicas"] = json!(1);
            cluster["status"]["conditions"] = json!([]);
        });
        reconciled::<Cluster>(&api, &ctx, "demo").await;
        for set in ["demo-canary", "demo-rest-proxy", "demo-sql"] {
            assert_eq!(replicas(&api, set), expected, "{set} on a {role}");
        }
        assert_eq!(replicas(&api, "demo-console"), 1);
    }
    edit(&api, &path::<Cluster>("demo"), |cluster| cluster["spec"]["standby"] = Value::Null);
    let cluster = reconciled::<Cluster>(&api, &ctx, "demo").await;
    assert!(ready_message(&cluster).contains("cannot be removed"), "{cluster}");
}

#[tokio::test]
async fn workers_run_only_on_the_primary() {
    async fn assert_stops<K: Reconcile>(set: &str, spec: Value) {
        let (api, ctx) = start().await;
        put::<K>(&api, spec);
        put_empty_set(&api, &format!("{SETS}/{set}"));
        let demotion = json!({"role": "Primary", "demotionStartTime": "2027-01-01T00:00:00Z"});
        for (status, expected) in [
            (promoted(None), 1),
            (demotion, 0),
            (promoted(None), 1),
            (json!({"role": "Standby"}), 0),
            (json!({"role": "Promoting"}), 0),
            (promoted(None), 1),
        ] {
            set_role(&api, status.clone());
            let object = reconciled::<K>(&api, &ctx, "x").await;
            assert_eq!(replicas(&api, set), expected, "{status}: {object}");
        }
    }
    assert_stops::<Connect>("x-connect", json!({})).await;
    assert_stops::<SchemaRegistry>("x-registry", json!({"replicas": 1})).await;
    assert_stops::<StreamsApp>("x-streams", json!({"pipelines": []})).await;
}

#[tokio::test]
async fn stopped_connect_workers_start_only_with_the_id_of_a_failover() {
    let (api, ctx) = start().await;
    let set = format!("{SETS}/x-connect");
    put::<Connect>(&api, json!({}));
    for status in [promoted(None), json!({"role": "Standby"})] {
        set_role(&api, status);
        reconciled::<Connect>(&api, &ctx, "x").await;
    }
    edit(&api, &set, |set| set["status"] = json!({"replicas": 0}));
    let before = api.get(&set).unwrap()["spec"].take();
    set_role(&api, promoted(Some(2)));
    reconciled::<Connect>(&api, &ctx, "x").await;
    let after = api.get(&set).unwrap()["spec"].take();
    assert_ne!(after["template"], before["template"]);
    assert_eq!(after["replicas"], 1);
    assert_eq!(after["updateStrategy"]["rollingUpdate"]["partition"], 0);
    assert!(json!(api.objects()).to_string().contains("recovery.id=failover-2"));
}

#[tokio::test]
async fn app_loses_its_volumes_once_per_failover() {
    let (api, ctx) = start().await;
    put::<StreamsApp>(&api, json!({"pipelines": []}));
    put_empty_set(&api, &format!("{SETS}/x-streams"));
    set_role(&api, promoted(None));
    reconciled::<StreamsApp>(&api, &ctx, "x").await;
    for (last_failover, is_kept) in
        [(None, true), (Some(1), false), (Some(1), true), (Some(3), false)]
    {
        edit(&api, STATE, |claim| claim["metadata"]["uid"] = json!("u-claim"));
        for status in [json!({"role": "Standby"}), promoted(last_failover)] {
            set_role(&api, status);
            reconciled::<StreamsApp>(&api, &ctx, "x").await;
        }
        assert_eq!(api.get(STATE).is_some(), is_kept, "{last_failover:?}");
        assert_eq!(replicas(&api, "x-streams"), i32::from(is_kept));
        reconciled::<StreamsApp>(&api, &ctx, "x").await;
        assert_eq!(replicas(&api, "x-streams"), 1);
    }
}

#[tokio::test]
async fn reset_in_the_other_region_is_not_repeated() {
    let (api, ctx) = start().await;
    let set = format!("{SETS}/x-streams");
    put::<StreamsApp>(&api, json!({"pipelines": []}));
    put_empty_set(&api, &set);
    set_role(&api, promoted(None));
    reconciled::<StreamsApp>(&api, &ctx, "x").await;
    let resets = || api.get(&set).unwrap()["metadata"]["annotations"]["vltava.dev/resets"].take();
    let before = resets();

    set_role(&api, json!({"role": "Standby"}));
    edit(&api, &path::<StreamsApp>("x"), |app| {
        app["metadata"]["annotations"] = json!({crds::streams_app::resource::RESET: "1"});
    });
    reconciled::<StreamsApp>(&api, &ctx, "x").await;
    let recorded = resets();
    assert_ne!(recorded, before);
    set_role(&api, promoted(None));
    reconciled::<StreamsApp>(&api, &ctx, "x").await;
    assert_eq!((resets(), replicas(&api, "x-streams")), (recorded, json!(1)));
}

#[tokio::test]
async fn deleting_a_resource_of_a_standby_needs_no_broker() {
    async fn assert_released<K: Reconcile>(spec: Value) {
        let (api, ctx) = start().await;
        set_role(&api, json!({"role": "Standby"}));
        edit(&api, &path::<Cluster>("main"), |cluster| {
            cluster["spec"] = pair();
            cluster["status"]["security"] = json!({"mode": "required"});
        });
        put::<K>(&api, spec);
        edit(&api, &path::<K>("x"), |it| {
            it["metadata"]["finalizers"] = json!(["vltava.dev/cleanup"]);
            it["metadata"]["deletionTimestamp"] = json!("2027-01-01T00:00:00Z");
        });
        let object = reconciled::<K>(&api, &ctx, "x").await;
        assert_eq!(object["metadata"]["finalizers"], json!([]), "{object}");
    }
    assert_released::<Topic>(json!({"deletionPolicy": "delete"})).await;
    assert_released::<crds::user::resource::User>(json!({"authentication": {"type": "tls"}})).await;
    assert_released::<crds::Backup>(json!({"deletionPolicy": "delete"})).await;
    assert_released::<Restore>(json!({"topics": [{"name": "a"}]})).await;
}

#[tokio::test]
async fn promoted_cluster_does_not_repeat_the_restores_of_the_other_region() {
    let (api, ctx) = start().await;
    set_role(&api, promoted(None));
    put::<Restore>(&api, json!({"topics": [{"name": "a"}]}));
    edit(&api, &path::<Restore>("x"), |restore| {
        restore["metadata"]["creationTimestamp"] = json!("2026-12-31T00:00:00Z");
    });
    assert_eq!(reconciled::<Restore>(&api, &ctx, "x").await["status"]["phase"], "Skipped");
}
