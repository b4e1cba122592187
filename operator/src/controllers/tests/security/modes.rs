use super::*;

fn mode(mode: &str) -> Value {
    json!({"security": {"mode": mode}})
}

/// Deletes and recreates the Cluster.
async fn recreate(demo: &Demo) {
    demo.api.remove(SET);
    demo.api.remove(&format!("{CORE}/pods/demo-0-0"));
    demo.api.put(&path::<Cluster>("demo"), object("Cluster", "demo", json!({})));
    demo.pass().await;
}

#[tokio::test]
async fn new_cluster_is_secured_and_stays_so_after_any_loss() {
    let demo = Demo::new(json!({"security": {"superUsers": ["User:a$(B)"]}})).await;
    let status = demo.run(1).await;
    assert_eq!(status["bootstrap"], "demo-kafka.shop.svc:9093");
    assert_eq!(status["security"]["listeners"][1]["bootstrap"], "demo-kafka.shop.svc:9094");
    let users = "User:vltava:broker;User:vltava:operator;User:a$$(B)";
    assert_eq!(demo.setting("super.users").unwrap(), users);
    assert_eq!(demo.setting("listener.name.internal.ssl.allow.plaintext"), None);
    assert!(!demo.is_open(9092) && demo.is_open(9093) && demo.is_open(9644));
    assert!(demo.ctx.kafka.brokers_https("demo-kafka.shop.svc:9092").is_some());
    let authority = demo.core("secrets/demo-authority-key").unwrap();
    assert!(authority["metadata"].get("ownerReferences").is_none());
    assert!(!demo.api.get(SET).unwrap().to_string().contains("authority-key"));

    demo.api.remove(&format!("{CORE}/configmaps/demo-identity"));
    demo.run(1).await;
    assert_eq!(demo.stage(), "required");
    recreate(&demo).await;
    assert_eq!(demo.setting("inter.broker.listener.name").unwrap(), "INTERNAL");
    assert_eq!(demo.core("secrets/demo-authority-key").unwrap(), authority);
}

#[tokio::test]
async fn open_cluster_stays_open_when_recreated() {
    let demo = Demo::new(mode("disabled")).await;
    change(&demo.api, "/spec", json!({}));
    let status = demo.run(2).await;
    assert_eq!((&status["security"], demo.stage()), (&Value::Null, Value::Null));
    recreate(&demo).await;
    assert_eq!(demo.setting("listeners"), None);
    let writes = demo.api.writes();
    assert!(!writes.iter().any(|w| w.contains("/secrets/") || w == POLICY), "{writes:?}");
    // No broker has confirmed TLS support.
    change(&demo.api, "/spec", mode("required"));
    let status = demo.run(3).await;
    assert!(message(&status).contains("broker 0 does not answer"), "{status}");
    assert_eq!((demo.stage(), demo.setting("listeners")), (json!("disabled"), None));
}

#[tokio::test]
async fn each_stage_waits_for_workers_to_switch() {
    let demo = Demo::new(mode("optional")).await;
    let pod = format!("{CORE}/pods/connect-0");
    let worker = |port: i32| {
        let labels = json!({"app.kubernetes.io/managed-by": "vltava-operator"});
        let containers =
            json!([{"name": "c", "args": [format!("--bootstrap=demo-kafka.shop.svc:{port}")]}]);
        demo.api.put(&pod, json!({"metadata": {"name": "connect-0", "labels": labels}, "spec": {"containers": containers}}));
    };
    assert!(demo.setting("super.users").unwrap().ends_with(";User:ANONYMOUS"));
    worker(9092);
    change(&demo.api, "/spec", mode("required"));
    let status = demo.run(2).await;
    assert!(message(&status).contains("pod connect-0 does not use port 9092"), "{status}");
    assert_eq!(status["bootstrap"], "demo-kafka.shop.svc:9092");
    worker(9094);
    assert_eq!(demo.run(2).await["security"]["mode"], "optional");
    assert_eq!((demo.stage(), demo.api.get(POLICY)), (json!("optional,required"), None));
    assert_eq!(demo.run(2).await["security"]["mode"], "required");
    assert!(!demo.setting("super.users").unwrap().contains("ANONYMOUS") && !demo.is_open(9092));

    change(&demo.api, "/spec", mode("disabled"));
    let status = demo.run(6).await;
    assert!(message(&status).contains("pod connect-0 does not use port 9094"), "{status}");
    assert_eq!((&status["security"], demo.stage()), (&Value::Null, json!("optional")));
    worker(9092);
    demo.run(2).await;
    assert_eq!((demo.stage(), demo.setting("listeners")), (json!("optional,disabled"), None));
    assert!(demo.ctx.kafka.brokers_https("demo-kafka.shop.svc:9092").is_none());
    // The fake API server does not remove the annotation as server-side apply would.
    let mut set = demo.api.get(SET).unwrap();
    set["spec"]["template"]["metadata"]["annotations"] = json!({});
    demo.api.put(SET, set);
    demo.run(2).await;
    assert_eq!(demo.stage(), "disabled");
    assert_eq!((demo.core("secrets/demo-broker-tls"), demo.api.get(POLICY)), (None, None));
}

#[tokio::test]
async fn rejects_conflicting_keys_only_when_secured() {
    let config = json!({"listener.name.scram.ssl.client.auth": "none"});
    let protected = Demo::new(json!({"config": config})).await;
    assert!(message(&protected.pass().await).starts_with("spec.config may not set listener.name"));
    let open = Demo::new(json!({"config": config, "security": {"mode": "disabled"}})).await;
    assert!(open.api.get(SET).is_some());
}

#[tokio::test]
async fn security_can_be_disabled_if_brokers_never_started() {
    let demo = Demo::new(json!({})).await;
    start_pods(&demo.api, 0..1, Some(0));
    demo.pass().await;
    assert_eq!(demo.stage(), "required");
    change(&demo.api, "/spec", mode("disabled"));
    demo.pass().await;
    assert_eq!(demo.setting("listeners"), None);
}
