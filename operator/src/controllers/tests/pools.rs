//! The objects of node pools, and how a node's pool survives their loss.

use super::identity::{IDENTITY, claim_of, message, three_bootstrapped};
use super::*;
use crate::reconciler::Context;

const BOOTSTRAP: &str = "/api/v1/namespaces/shop/services/demo-kafka";

fn set_of(id: i32) -> String {
    SET.replace("demo-0", &format!("demo-{id}"))
}

fn extra_claim_of(id: i32) -> String {
    claim_of(id).replace("data-", "data-1-")
}

fn container(api: &FakeApi, id: i32) -> Value {
    api.get(&set_of(id)).unwrap()["spec"]["template"]["spec"]["containers"][0].take()
}

fn has_arg(api: &FakeApi, id: i32, arg: &str) -> bool {
    container(api, id)["args"].as_array().unwrap().contains(&json!(arg))
}

fn pool_of(api: &FakeApi, path: &str) -> Value {
    api.get(path).unwrap()["metadata"]["labels"]["vltava.dev/pool"].take()
}

fn fast() -> Value {
    json!({"name": "fast", "replicas": 2, "storage": {"size": "5Gi", "storageClassName": "ssd"},
        "extraVolumes": [{"size": "7Gi"}], "resources": {"requests": {"cpu": "2"}}})
}

fn controllers() -> Value {
    json!({"name": "quorum", "role": "controller", "replicas": 3})
}

fn set_pools(api: &FakeApi, pools: Value) {
    edit(api, &path::<Cluster>("demo"), |cluster| cluster["spec"]["pools"] = pools);
}

/// Reconciles until the intent is recorded and the nodes exist.
async fn settle(api: &FakeApi, ctx: &Context) -> Value {
    for _ in 0..3 {
        message(api, ctx).await;
    }
    api.get(&path::<Cluster>("demo")).unwrap()["status"].take()
}

/// Returns a cluster with brokers 0 to 2, brokers 3 and 4 in a pool, and controllers 5 to 7.
async fn with_pools() -> (FakeApi, Context) {
    let (api, ctx) = three_bootstrapped().await;
    set_pools(&api, json!([fast(), controllers()]));
    settle(&api, &ctx).await;
    start_pods(&api, 3..8, None);
    (api, ctx)
}

/// Replaces the Cluster by a new one. Only the claims and the identity remain.
fn recreate(api: &FakeApi, spec: Value) {
    for path in api.objects().into_keys() {
        if path.contains("/statefulsets/") || path.contains("/pods/") {
            api.remove(&path);
        }
    }
    api.put(&path::<Cluster>("demo"), object("Cluster", "demo", spec));
}

#[tokio::test]
async fn builds_the_objects_of_each_pool() {
    let (api, ctx) = three_bootstrapped().await;
    settle(&api, &ctx).await;
    assert_eq!(api.get(IDENTITY).unwrap()["data"].get("pools"), None);
    assert_eq!(
        api.get(BOOTSTRAP).unwrap()["spec"]["selector"],
        json!({"vltava.dev/cluster": "demo"})
    );
    api.writes();
    set_pools(&api, json!([fast(), controllers()]));
    let status = settle(&api, &ctx).await;
    assert_eq!(sets(&api.writes()), ["demo-3", "demo-4", "demo-5", "demo-6", "demo-7"]);

    let dirs = "--set=log.dirs=/var/lib/vltava/data,/var/lib/vltava/volume-1/data";
    assert!(has_arg(&api, 3, dirs) && !has_arg(&api, 3, "--set=process.roles=controller"));
    assert_eq!(container(&api, 3)["resources"], json!({"requests": {"cpu": "2"}}));
    assert_eq!(api.get(&claim_of(3)).unwrap()["spec"]["storageClassName"], "ssd");
    let extra = api.get(&extra_claim_of(3)).unwrap();
    assert_eq!(extra["spec"]["resources"]["requests"]["storage"], "7Gi");

    assert!(has_arg(&api, 5, "--set=process.roles=controller"));
    assert!(has_arg(&api, 5, "--set=listeners=INTERNAL://0.0.0.0:9092"));
    let selector = api.get(BOOTSTRAP).unwrap()["spec"]["selector"].take();
    let is_selected = |id| {
        let labels = api.get(&set_of(id)).unwrap()["spec"]["template"]["metadata"]["labels"].take();
        selector.as_object().unwrap().iter().all(|(key, value)| labels[key] == *value)
    };
    assert_eq!([0, 3, 5].map(is_selected), [true, true, false]);

    let ids = |list: &str| {
        json!(Vec::from_iter(status[list].as_array().unwrap().iter().map(|it| &it["id"])))
    };
    assert_eq!((ids("brokers"), ids("controllers")), (json!([0, 1, 2, 3, 4]), json!([5, 6, 7])));
    assert_eq!(status["pools"][0], json!({"name": "fast", "nodeIds": [3, 4], "readyReplicas": 0}));
    assert_eq!(status["scaling"], json!({"adding": [3, 4, 5, 6, 7]}));
}

#[tokio::test]
async fn new_controllers_change_the_addresses_but_not_the_initial_voters() {
    let (api, ctx) = with_pools().await;
    let args: Vec<String> = serde_json::from_value(container(&api, 3)["args"].take()).unwrap();
    let lists = args.iter().filter_map(|arg| arg.strip_prefix("--set=controller.quorum.voters="));
    assert_eq!(Vec::from_iter(lists.map(|list| list.split(',').count())), [3, 6]);
    api.writes();
    let warnings = warnings(&api, &ctx, "/spec/pools/0/storage/size", json!("6Gi")).await;
    assert!(warnings[0].as_str().unwrap().starts_with("brokers 0, 1, 2 would be restarted"));
}

#[tokio::test]
async fn rejects_controllers_for_brokers_of_the_first_release() {
    let (api, ctx) = three_bootstrapped().await;
    edit(&api, &path::<Cluster>("demo"), |cluster| cluster["status"]["version"] = json!("0.1.0"));
    set_pools(&api, json!([controllers()]));
    assert!(message(&api, &ctx).await.ends_with("upgrade the brokers first"));
    assert_eq!(api.get(&claim_of(3)), None);
}

#[tokio::test]
async fn scale_subresource_covers_only_the_default_pool() {
    let (api, ctx) = with_pools().await;
    let status = settle(&api, &ctx).await;
    assert_eq!((&status["replicas"], &status["readyReplicas"]), (&json!(3), &json!(5)));
    assert_eq!(status["selector"], "vltava.dev/cluster=demo,!vltava.dev/pool");
}

#[tokio::test]
async fn new_cluster_bootstraps_on_its_controllers() {
    let (api, ctx) = FakeApi::start().await;
    let spec = json!({"brokers": {"replicas": 0}, "pools": [fast(), controllers()]});
    api.put(&path::<Cluster>("demo"), object("Cluster", "demo", spec));
    settle(&api, &ctx).await;
    assert_eq!(api.get(IDENTITY).unwrap()["data"]["voters"], "2,3,4");
    let config = api.get("/api/v1/namespaces/shop/configmaps/demo-broker-config").unwrap();
    assert!(!config["data"].to_string().contains("replication.factor"), "it has two brokers");
}

#[tokio::test]
async fn moving_two_brokers_keeps_replication_defaults() {
    let (api, ctx) = FakeApi::start().await;
    api.put(
        &path::<Cluster>("demo"),
        object("Cluster", "demo", json!({"brokers": {"replicas": 2}})),
    );
    settle(&api, &ctx).await;
    change(&api, "/spec/brokers/replicas", json!(0));
    set_pools(&api, json!([fast()]));
    settle(&api, &ctx).await;
    assert_eq!(pool_of(&api, &set_of(3)), "fast");
    assert_eq!(api.get(IDENTITY).unwrap()["data"].get("replicated"), None);
}

#[tokio::test]
async fn pool_overrides_single_pod_settings() {
    let (api, ctx) = three_bootstrapped().await;
    let pod = json!({"nodeSelector": {"disk": "hdd"}, "priorityClassName": "high"});
    edit(&api, &path::<Cluster>("demo"), |cluster| cluster["spec"]["pod"] = pod);
    set_pools(&api, json!([{"name": "a", "pod": {"nodeSelector": {"zone": "1"}}}]));
    settle(&api, &ctx).await;
    let pod = api.get(&set_of(3)).unwrap()["spec"]["template"]["spec"].take();
    assert_eq!(
        (&pod["nodeSelector"], &pod["priorityClassName"]),
        (&json!({"zone": "1"}), &json!("high"))
    );
    let same_pool = json!([{"key": "vltava.dev/pool", "operator": "In", "values": ["a"]}]);
    assert_eq!(pod["topologySpreadConstraints"][0]["labelSelector"]["matchExpressions"], same_pool);

    set_pools(&api, json!([{"name": "a", "pod": {"volumes": [{"name": "log-dir-1"}]}}]));
    assert!(message(&api, &ctx).await.starts_with("spec.pools[0].pod.volumes may not set"));
}

#[tokio::test]
async fn resumes_after_failure_of_any_write() {
    let status = format!("{}/status", path::<Cluster>("demo"));
    for failing in
        [IDENTITY.to_owned(), claim_of(3), extra_claim_of(3), set_of(4), set_of(6), status]
    {
        let (api, ctx) = three_bootstrapped().await;
        set_pools(&api, json!([fast(), controllers()]));
        api.reject(std::slice::from_ref(&failing));
        for _ in 0..3 {
            Box::pin(reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx)).await.ok();
        }
        api.reject(&[]);
        settle(&api, &ctx).await;
        for (id, pool) in [(3, "fast"), (4, "fast"), (5, "quorum"), (6, "quorum"), (7, "quorum")] {
            assert_eq!(pool_of(&api, &set_of(id)), pool, "{failing}");
            assert_eq!(pool_of(&api, &claim_of(id)), pool, "{failing}");
        }
        assert!(
            api.get(&extra_claim_of(3)).is_some() && api.get(&set_of(8)).is_none(),
            "{failing}"
        );
    }
}

#[tokio::test]
async fn recovers_pools_from_either_identity_or_claim_labels() {
    let losses: [fn(&FakeApi); 2] = [
        |api| edit(api, IDENTITY, |identity| identity["data"]["pools"] = json!("")),
        |api| {
            for claim in (0..8).map(claim_of).chain([3, 4].map(extra_claim_of)) {
                edit(api, &claim, |claim| claim["metadata"]["labels"] = json!({}));
            }
        },
    ];
    for lose in losses {
        let (api, ctx) = with_pools().await;
        recreate(&api, json!({"brokers": {"replicas": 3}, "pools": [controllers(), fast()]}));
        lose(&api);
        let status = settle(&api, &ctx).await;
        assert_eq!(status["pools"][0]["nodeIds"], json!([3, 4]));
        assert_eq!(status["pools"][1]["nodeIds"], json!([5, 6, 7]));
        assert_eq!(pool_of(&api, &extra_claim_of(4)), "fast");
    }
}

#[tokio::test]
async fn restarts_nodes_of_removed_pool_to_drain_them() {
    let (api, ctx) = with_pools().await;
    let claim = api.get(&claim_of(3));
    recreate(&api, json!({"brokers": {"replicas": 3}}));
    settle(&api, &ctx).await;
    assert_eq!(container(&api, 3)["volumeMounts"][1]["mountPath"], "/var/lib/vltava/volume-1");
    assert!(has_arg(&api, 5, "--set=process.roles=controller"));
    assert_eq!(api.get(&claim_of(3)), claim);
}

#[tokio::test]
async fn does_not_adopt_retained_claim_of_another_pool() {
    let (api, ctx) = three_bootstrapped().await;
    for (id, pool) in [(3, json!({})), (4, json!({"vltava.dev/pool": "old"}))] {
        let mut labels = pool;
        labels["vltava.dev/cluster"] = json!("demo");
        labels["vltava.dev/broker-id"] = json!(id.to_string());
        let name = format!("data-demo-{id}");
        api.put(
            &claim_of(id),
            json!({"metadata": {"name": name, "namespace": "shop", "labels": labels}}),
        );
    }
    set_pools(&api, json!([fast()]));
    assert_eq!(settle(&api, &ctx).await["pools"][0]["nodeIds"], json!([5, 6]));
    change(&api, "/spec/brokers/replicas", json!(5));
    assert_eq!(settle(&api, &ctx).await["scaling"]["adding"], json!([3, 5, 6, 7]));
}

#[tokio::test]
async fn replaces_nodes_of_pool_recreated_with_fewer_volumes() {
    let (api, ctx) = with_pools().await;
    set_pools(&api, json!([{"name": "fast", "replicas": 2}, controllers()]));
    let before = api.get(&set_of(3));
    assert_eq!(settle(&api, &ctx).await["pools"][0]["nodeIds"], json!([3, 4, 8, 9]));
    assert_eq!(api.get(&set_of(3)), before);
}

#[tokio::test]
async fn expands_every_volume_and_reports_a_missing_one() {
    let (api, ctx) = with_pools().await;
    change(&api, "/spec/pools/0/extraVolumes/0/size", json!("9Gi"));
    settle(&api, &ctx).await;
    let size =
        |path: String| api.get(&path).unwrap()["spec"]["resources"]["requests"]["storage"].take();
    assert_eq!([size(claim_of(4)), size(extra_claim_of(4))], ["5Gi", "9Gi"]);

    api.remove(&extra_claim_of(4));
    start_pods(&api, 4..5, Some(4));
    settle(&api, &ctx).await;
    assert_eq!(api.get(&extra_claim_of(4)), None);
    let text = message(&api, &ctx).await;
    assert!(text.contains("PersistentVolumeClaim data-1-demo-4 does not exist"), "{text}");
    assert!(text.contains("kubectl annotate pvc data-demo-4 "), "{text}");
}

#[tokio::test]
async fn pools_keep_their_nodes_during_hibernation() {
    let (api, ctx) = with_pools().await;
    let hibernate = |value: bool| {
        edit(&api, &path::<Cluster>("demo"), |cluster| {
            cluster["spec"]["hibernate"] = json!(value);
            cluster["status"].as_object_mut().unwrap().remove("scaling");
        });
    };
    let replicas = || {
        Vec::from_iter((0..8).map(|id| api.get(&set_of(id)).unwrap()["spec"]["replicas"].take()))
    };
    hibernate(true);
    settle(&api, &ctx).await;
    assert_eq!(replicas(), [0; 8]);
    hibernate(false);
    assert_eq!(settle(&api, &ctx).await["pools"][1]["nodeIds"], json!([5, 6, 7]));
    assert_eq!(replicas(), [1; 8]);
}

#[tokio::test]
async fn previews_quorum_move() {
    let (api, ctx) = three_brokers(None).await;
    set_pools(&api, json!([]));
    let reported = warnings(&api, &ctx, "/spec/pools", json!([controllers()])).await;
    assert_eq!(reported, json!(["the metadata quorum would move to controllers 3, 4, 5"]));
}
