//! First reconciles of a cluster from an older operator, while no broker responds.

use super::identity::{IDENTITY, message};
use super::*;

const CONFIG: &str = "/api/v1/namespaces/shop/configmaps/demo-broker-config";

/// Strips the ConfigMap to the keys that older releases wrote.
fn clear_recorded(api: &FakeApi) {
    let mut identity = api.get(IDENTITY).unwrap();
    let data = identity["data"].as_object_mut().unwrap();
    data.retain(|key, _| ["clusterId", "voters"].contains(&key.as_str()));
    api.put(IDENTITY, identity);
}

/// Returns whether the brokers' minimum ISR is two.
fn has_min_isr_two(api: &FakeApi) -> bool {
    let config = api.get(CONFIG).unwrap();
    let properties = config["data"]["broker.properties"].as_str().unwrap();
    properties.contains("min.insync.replicas=2")
}

#[tokio::test]
async fn missing_stateful_set_is_not_scale_up() {
    let (api, ctx) = three_brokers(None).await;
    message(&api, &ctx).await;
    clear_recorded(&api);
    api.remove(&SET.replace("demo-0", "demo-2"));
    for _ in 0..3 {
        message(&api, &ctx).await;
        assert!(has_min_isr_two(&api));
    }
}

#[tokio::test]
async fn growing_cluster_keeps_min_isr_one_until_release_is_known() {
    let (api, ctx) = FakeApi::start().await;
    let spec = json!({"brokers": {"replicas": 1}});
    api.put(&path::<Cluster>("demo"), object("Cluster", "demo", spec));
    message(&api, &ctx).await;
    start_pods(&api, 0..1, None);
    message(&api, &ctx).await;
    clear_recorded(&api);
    change(&api, "/spec/brokers/replicas", json!(3));
    for _ in 0..5 {
        message(&api, &ctx).await;
        assert!(!has_min_isr_two(&api));
    }
    assert_eq!(api.get(IDENTITY).unwrap()["data"]["strictMinimum"], "true");
}
