use serde_json::json;

use super::*;
use crate::testing::FakeApi;

#[tokio::test]
async fn reconciles_each_listed_namespace_while_schema_registries_cannot_be_listed() {
    const TOPIC: &str = "/apis/vltava.dev/v1alpha1/namespaces/shop/topics/lines";
    let (api, ctx) = FakeApi::start().await;
    api.reject(&["/apis/vltava.dev/v1alpha1/namespaces/shop/schemaregistries".to_owned()]);
    let topic = json!({"apiVersion": crds::API_VERSION, "kind": "Topic",
        "metadata": {"name": "lines", "namespace": "shop", "uid": "u", "resourceVersion": "1"},
        "spec": {"clusterRef": {"name": "demo"}}});
    let other = TOPIC.replace("shop", "lab");
    api.put(&other, serde_json::from_str(&topic.to_string().replace("shop", "lab")).unwrap());
    api.put(TOPIC, topic);
    let config = OperatorConfig { namespace: Some("shop, lab".to_owned()), ..ctx.config };
    let stop = CancellationToken::new();
    let controllers =
        run_controllers(ctx.client, config, Extensions::default(), ctx.metrics, None, stop.clone());
    let status_written = async {
        while [TOPIC, &other].iter().any(|at| api.get(at).unwrap()["status"].is_null()) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        stop.cancel();
        Ok(())
    };
    let both = async { tokio::try_join!(controllers, status_written) };
    tokio::time::timeout(Duration::from_secs(60), both).await.unwrap().unwrap();
}
