//! Clusters with preexisting objects.

use super::*;

#[tokio::test]
async fn queries_legacy_broker_for_cluster_id_over_tls() {
    let demo = Demo::new(json!({})).await;
    demo.api.remove(SET);
    demo.api.remove(&format!("{CORE}/configmaps/demo-identity"));
    demo.api.put(&path::<Cluster>("demo"), object("Cluster", "demo", json!({})));
    demo.pass().await;
    demo.run(1).await;
    assert!(demo.core("configmaps/demo-identity").is_none() && demo.setting("listeners").is_some());
    assert!(demo.ctx.kafka.brokers_https("demo-kafka.shop.svc:9092").is_some());
}

#[tokio::test]
async fn previously_ignored_key_blocks_upgrade() {
    let demo = Demo::new(json!({"security": {"mode": "disabled"}})).await;
    let mut spec = json!({"config": {"authorizer.class.name": "StandardAuthorizer"}});
    change(&demo.api, "/spec", spec.clone());
    assert!(!message(&demo.run(2).await).contains("authorizer.class.name"));
    spec["image"] = json!("vltava:next");
    change(&demo.api, "/spec", spec);
    assert!(message(&demo.run(2).await).starts_with("spec.config sets authorizer.class.name"));
    assert!(!demo.api.get(SET).unwrap().to_string().contains("vltava:next"));
}

#[tokio::test]
async fn foreign_secret_is_not_overwritten() {
    let demo = Demo::new(json!({"security": {"mode": "disabled"}})).await;
    put_secret(&demo.api, json!({"name": "demo-broker-tls"}), &[("tls.crt", "mine")]);
    change(&demo.api, "/spec", json!({"security": {"mode": "required"}}));
    assert!(message(&demo.run(2).await).contains("Secret demo-broker-tls was not created"));
    assert_eq!(demo.secret("demo-broker-tls", "tls.crt"), "mine");
}

#[tokio::test]
async fn foreign_service_is_neither_overwritten_nor_deleted() {
    let demo = Demo::new(json!({})).await;
    let put = |name: &str, labels: Value| {
        let service = json!({"metadata": {"name": name, "namespace": "shop", "labels": labels}});
        demo.api.put(&format!("{CORE}/services/{name}"), service.clone());
        Some(service)
    };
    let labels = json!({"vltava.dev/cluster": "demo", "vltava.dev/listener-type": "NodePort"});
    let theirs = [put("demo-out-0", json!({})), put("demo-out-bootstrap", labels)];
    let now = || ["services/demo-out-0", "services/demo-out-bootstrap"].map(|name| demo.core(name));
    let listener = json!({"name": "out", "type": "nodePort", "port": 9100});
    change(&demo.api, "/spec", json!({"listeners": [listener]}));
    assert!(message(&demo.run(2).await).contains("Service demo-out-0 was not created"));
    change(&demo.api, "/spec", json!({}));
    demo.run(2).await;
    assert_eq!(now(), theirs);

    let theirs = put("demo-kafka", json!({}));
    assert_eq!(demo.pass().await["conditions"][0]["reason"], "Conflict");
    assert_eq!(demo.core("services/demo-kafka"), theirs);
}
