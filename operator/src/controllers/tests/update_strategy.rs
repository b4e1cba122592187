//! External changes to broker StatefulSets, as by `kubectl rollout restart`.

use super::identity::message;
use super::*;

fn strategy(api: &FakeApi, id: i32) -> Value {
    let set = api.get(&SET.replace("demo-0", &format!("demo-{id}"))).unwrap();
    set["spec"]["updateStrategy"]["type"].clone()
}

/// Simulates `kubectl rollout restart` and the StatefulSet controller's response.
fn restart(api: &FakeApi, id: i32) {
    let path = SET.replace("demo-0", &format!("demo-{id}"));
    let mut set = api.get(&path).unwrap();
    let at = json!({"kubectl.kubernetes.io/restartedAt": "2026-01-01T00:00:00Z"});
    set["spec"]["template"]["metadata"]["annotations"] = at;
    set["status"]["updateRevision"] = json!("b");
    api.put(&path, set);
}

/// Covers StatefulSets of older releases and of newly started brokers.
#[tokio::test]
async fn ready_brokers_restart_only_when_operator_allows() {
    let (api, ctx) = three_brokers(Some(1)).await;
    for id in 0..3 {
        let path = SET.replace("demo-0", &format!("demo-{id}"));
        let mut set = api.get(&path).unwrap();
        set["spec"]["updateStrategy"] =
            json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 0}});
        api.put(&path, set);
    }
    let before = api.get(SET).unwrap();
    for _ in 0..2 {
        message(&api, &ctx).await;
    }
    let strategies = [0, 1, 2].map(|id| strategy(&api, id));
    assert_eq!(strategies, ["OnDelete", "RollingUpdate", "OnDelete"], "one is not ready");
    let after = api.get(SET).unwrap();
    assert_eq!(after["spec"]["updateStrategy"], json!({"type": "OnDelete"}));
    assert_eq!(after["spec"]["template"], before["spec"]["template"], "and nothing restarts");
}

#[tokio::test]
async fn external_restart_waits_for_safety_check() {
    let (api, ctx) = three_brokers(None).await;
    let reason =
        |api: &FakeApi| condition(&api.get(&path::<Cluster>("demo")).unwrap(), "Reconciling").1;
    message(&api, &ctx).await;
    assert_eq!(reason(&api), "EndpointNotReady", "there are no brokers behind these pods");
    (0..3).for_each(|id| restart(&api, id));
    api.writes();
    message(&api, &ctx).await;
    assert_eq!(reason(&api), "SafetyUnknown");
    assert_eq!(sets(&api.writes()), [""; 0]);
    let cluster = api.get(&path::<Cluster>("demo")).unwrap();
    assert_eq!(cluster["status"]["readyReplicas"], 3, "they keep running meanwhile");
}

#[tokio::test]
async fn external_restart_replaces_pod_when_operator_allows() {
    let (api, ctx) = FakeApi::start().await;
    api.put(&path::<Cluster>("demo"), object("Cluster", "demo", json!({})));
    message(&api, &ctx).await;
    start_pods(&api, 0..1, None);
    message(&api, &ctx).await;
    assert_eq!(strategy(&api, 0), "OnDelete");
    restart(&api, 0);
    message(&api, &ctx).await;
    assert_eq!(strategy(&api, 0), "RollingUpdate", "there is no other broker to wait for");
    let annotations = &api.get(SET).unwrap()["spec"]["template"]["metadata"]["annotations"];
    assert!(annotations.get("kubectl.kubernetes.io/restartedAt").is_some(), "{annotations}");
}
