//! Copying node zones to pod labels.

use super::*;

const POD: &str = "/api/v1/namespaces/shop/pods/demo-1-0";

fn zone(api: &FakeApi) -> Value {
    api.get(POD).unwrap()["metadata"]["labels"]["topology.kubernetes.io/zone"].clone()
}

#[tokio::test]
async fn labels_pod_when_node_is_unreadable() {
    let (api, ctx) = three_brokers(None).await;
    api.reject(&["/api/v1/nodes/n".to_owned()]);
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    assert_eq!(zone(&api), "");
}

#[tokio::test]
async fn labels_pod_despite_invalid_spec() {
    let (api, ctx) = three_brokers(None).await;
    change(&api, "/spec/brokers/replicas", json!(0));
    reconcile_object::<Cluster>(&guard(&api, "demo"), &ctx).await.unwrap();
    let cluster = api.get(&path::<Cluster>("demo")).unwrap();
    assert_eq!(condition(&cluster, "Stalled").0, "True");
    assert_eq!(zone(&api), "z1");
}
