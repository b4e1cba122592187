//! The SQL endpoint of a cluster.

use crds::RemoteCluster;
use crds::user::resource::User;

use super::*;

const ENDPOINT: &str = "/apis/apps/v1/namespaces/shop/statefulsets/demo-sql";
const ENDPOINT_POLICY: &str = "/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies/demo-sql";
const POD: &str = "/api/v1/namespaces/shop/pods/demo-sql-0";

impl Demo {
    fn endpoint_template(&self) -> Value {
        self.api.get(ENDPOINT).unwrap()["spec"]["template"].take()
    }

    fn endpoint_container(&self) -> Value {
        self.endpoint_template()["spec"]["containers"][0].take()
    }

    fn endpoint_has_arg(&self, arg: &str) -> bool {
        self.endpoint_container()["args"].as_array().unwrap().contains(&json!(arg))
    }

    fn start_endpoint(&self) {
        self.start_first_pod(ENDPOINT);
    }

    /// Returns the SQL definitions in a ConfigMap.
    fn definitions(&self, config_map: &str) -> Vec<Value> {
        let map = self.core(&format!("configmaps/{config_map}")).unwrap();
        let lines = map["data"]["resources.yaml"].as_str().unwrap().lines();
        let documents = lines.filter_map(|line| serde_json::from_str::<Value>(line).ok());
        documents.filter(|document| document["kind"] == "SqlDefinitions").collect()
    }

    /// Creates the ConfigMap from which an app's workers read `spec`.
    fn deploy_app(&self, namespace: &str, name: &str, spec: Value) {
        let labels = crate::names::streams_app::labels(name);
        let map = json!({
            "metadata": labels.meta(format!("{name}-streams"), namespace, None),
            "data": {"app.yaml": object("StreamsApp", name, spec).to_string()},
        });
        self.api.put(&format!("/api/v1/namespaces/{namespace}/configmaps/{name}-streams"), map);
    }
}

fn sql_app(cluster: &str, sql: &str) -> Value {
    json!({"clusterRef": {"name": cluster}, "sql": sql})
}

fn endpoint_message(status: &Value) -> &str {
    status["sql"]["message"].as_str().unwrap()
}

#[tokio::test]
async fn endpoint_without_login_listens_on_loopback_and_does_not_affect_brokers() {
    let demo = Demo::new(json!({"security": {"mode": "disabled"}})).await;
    assert_eq!(demo.run(2).await.get("sql"), None);
    assert!(demo.api.writes().iter().all(|path| !path.contains("sql")));
    let broker = demo.api.get(SET);

    demo.edit("sql", json!({"schemaRegistryRef": {"name": "x"}, "logStatements": true}));
    assert_eq!(demo.run(1).await["sql"]["ready"], false);
    for arg in [
        "--listen=127.0.0.1:5432",
        "--registry=http://x-registry.shop.svc:8081",
        "--log-statements",
    ] {
        assert!(demo.endpoint_has_arg(arg), "{arg}");
    }
    assert_eq!(demo.endpoint_container()["readinessProbe"]["httpGet"]["port"], 9644);
    assert_eq!(demo.kinds_named("demo-sql"), ["configmaps", "statefulsets"]);
    demo.start_endpoint();
    let status = demo.run(1).await;
    assert!(endpoint_message(&status).contains("port-forward pod/demo-sql-0 5432"), "{status}");
    assert_eq!((&status["sql"]["ready"], status["sql"].get("address")), (&json!(true), None));

    demo.edit("sql", Value::Null);
    demo.api.remove(POD);
    assert_eq!(demo.run(2).await.get("sql"), None);
    assert_eq!((demo.kinds_named("demo-sql").len(), demo.api.get(SET)), (0, broker));
}

#[tokio::test]
async fn secured_endpoint_has_no_identity_and_admits_only_broker_clients() {
    let grafana = json!({"podSelector": {"matchLabels": {"app": "grafana"}}});
    let prometheus = json!({"podSelector": {"matchLabels": {"app": "prometheus"}}});
    let policy = json!({"clientsFrom": [grafana], "metricsFrom": [prometheus]});
    let sql = json!({"replicas": 2, "schemaRegistryRef": {"name": "x"}});
    let demo = Demo::new(json!({"security": {"networkPolicy": policy}, "sql": sql})).await;
    assert_eq!(demo.run(3).await["sql"]["address"], "demo-sql.shop.svc:5432");
    let args = json!([
        "sql-endpoint",
        "--resources=/etc/vltava",
        "--bootstrap=demo-kafka.shop.svc:9093",
        "--listen=0.0.0.0:5432",
        "--command-config=/etc/vltava-tls/client.properties",
        "--tls-cert=/etc/vltava-tls/tls.crt",
        "--tls-key=/etc/vltava-tls/tls.key",
        "--admin-listen=0.0.0.0:9644",
        "--registry=https://x-registry.shop.svc:8081",
        "--query-memory=131072Ki",
        "--query-timeout-seconds=300",
        "--result-size=1048576Ki",
        "--queries=16",
        "--queries-per-user=8",
        "--index-memory=262144Ki",
    ]);
    assert_eq!(demo.endpoint_container()["args"], args);
    assert_eq!(demo.api.get(ENDPOINT).unwrap()["spec"]["replicas"], 2);
    assert_eq!(demo.core("services/demo-sql").unwrap()["spec"]["sessionAffinity"], "ClientIP");

    assert_eq!(demo.api.get(&path::<User>("demo-sql")), None);
    let pem = demo.secret("demo-sql-tls", "tls.crt");
    let (_, pem) = x509_parser::pem::parse_x509_pem(pem.as_bytes()).unwrap();
    let certificate = pem.parse_x509().unwrap();
    let usage = certificate.extended_key_usage().unwrap().unwrap().value;
    assert!(usage.server_auth && !usage.client_auth);

    let ingress = demo.api.get(ENDPOINT_POLICY).unwrap()["spec"]["ingress"].take();
    assert_eq!(ingress[0]["ports"][0]["port"], 5432);
    assert_eq!(ingress[0]["from"].as_array().unwrap()[2..], [grafana]);
    assert_eq!(ingress[1]["ports"][0]["port"], 9644);
    assert_eq!(ingress[1]["from"], json!([prometheus]));

    demo.start_endpoint();
    demo.edit("sql", Value::Null);
    assert_eq!(endpoint_message(&demo.run(2).await), "it is being removed");
    assert!(demo.api.get(ENDPOINT_POLICY).is_some(), "the pod still runs");
    demo.api.remove(POD);
    assert_eq!(demo.run(1).await.get("sql"), None);
    assert_eq!(demo.kinds_named("demo-sql"), [""; 0]);
}

#[tokio::test]
async fn new_certificate_restarts_the_endpoint_but_a_new_operator_does_not() {
    let mut demo = Demo::new(json!({"sql": {}})).await;
    demo.run(3).await;
    let template = demo.endpoint_template();
    demo.ctx.config.image = "vltava:newer".to_owned();
    demo.run(1).await;
    assert_eq!(demo.endpoint_template(), template);
    demo.api.remove(&format!("{CORE}/secrets/demo-sql-tls"));
    demo.run(1).await;
    assert_ne!(demo.endpoint_template(), template);
}

#[tokio::test]
async fn endpoint_follows_security_mode_without_blocking_it() {
    let demo = Demo::new(json!({"sql": {}})).await;
    demo.run(3).await;
    demo.edit("security", json!({"mode": "optional"}));
    demo.run(8).await;
    demo.start_endpoint();
    assert_eq!(demo.run(1).await["sql"].get("address"), None);
    assert!(demo.endpoint_has_arg("--listen=127.0.0.1:5432"));
    assert_eq!(demo.kinds_named("demo-sql"), ["configmaps", "pods", "statefulsets"]);
    demo.edit("security", json!({"mode": "required"}));
    assert_eq!(demo.run(8).await["security"]["mode"], "required");
    assert!(demo.endpoint_has_arg("--listen=0.0.0.0:5432"));
}

#[tokio::test]
async fn unusable_token_listener_opens_no_port() {
    let issuer = "https://id.example.com";
    let oauth = json!({"jwksUrl": issuer, "issuer": issuer, "audience": "a", "userClaim": "email"});
    let listener = json!({
        "name": "sso", "type": "internal", "port": 9095, "authentication": "oauth", "oauth": oauth,
    });
    let demo = Demo::new(json!({"listeners": [listener], "sql": {"tokenListener": "mtls"}})).await;
    let status = demo.run(3).await;
    assert!(endpoint_message(&status).starts_with("spec.sql.tokenListener must"), "{status}");
    assert_eq!(demo.kinds_named("demo-sql"), [""; 0]);

    demo.edit("sql", json!({"tokenListener": "sso"}));
    demo.run(1).await;
    assert!(demo.endpoint_has_arg("--command-config=/etc/vltava-tls/token.properties"));
    assert!(demo.endpoint_has_arg("--user-claim=email"));
}

#[tokio::test]
async fn memory_limit_must_fit_the_query_limits() {
    let limits = json!({"queries": 4, "queryMemory": "1Gi", "indexMemory": "64Mi"});
    let demo = Demo::new(json!({"sql": {"limits": limits}})).await;
    demo.run(3).await;
    assert_eq!(demo.endpoint_container()["resources"]["limits"]["memory"], "4416Mi");
    let template = demo.endpoint_template();

    let with_memory =
        |memory| json!({"limits": limits, "resources": {"limits": {"memory": memory}}});
    demo.edit("sql", with_memory("4Gi"));
    let status = demo.run(1).await;
    assert!(endpoint_message(&status).contains("is 4Gi, but the queries may need 4416Mi"));
    assert_eq!(demo.endpoint_template(), template);
    demo.edit("sql", with_memory("5Gi"));
    demo.run(1).await;
    assert_eq!(demo.endpoint_container()["resources"]["limits"]["memory"], "5Gi");
}

#[tokio::test]
async fn endpoint_accepts_pod_settings_and_hibernates() {
    let sql = json!({"pod": pod_settings::settings()});
    let demo = Demo::new(json!({"security": {"mode": "disabled"}, "sql": sql})).await;
    demo.run(3).await;
    pod_settings::check(&demo.endpoint_template()["spec"]);
    demo.edit("hibernate", json!(true));
    assert_eq!(endpoint_message(&demo.pass().await), "hibernated");
    assert_eq!(demo.api.get(ENDPOINT).unwrap()["spec"]["replicas"], 0);
}

#[tokio::test]
async fn running_sql_reaches_both_gateways_without_secrets_or_a_restart() {
    let demo = Demo::new(json!({"sql": {}, "console": {}})).await;
    demo.run(3).await;
    let template = demo.endpoint_template();
    let mut spec = sql_app("demo", "running");
    spec["schemaRegistry"] = json!({"url": "https://user:hunter1@registry.invalid"});
    spec["functions"] = json!([{"name": "sign", "returns": "string", "body": "return 'hunter2'"}]);
    demo.deploy_app("shop", "revenue", spec);
    let rejected = object("StreamsApp", "revenue", sql_app("demo", "rejected edit"));
    demo.api.put(&path::<StreamsApp>("revenue"), rejected);
    demo.deploy_app("shop", "elsewhere", sql_app("other", "another cluster"));
    demo.run(1).await;

    let expected = [json!({
        "kind": "SqlDefinitions",
        "metadata": {"name": "revenue", "namespace": "shop"},
        "spec": {
            "sql": "running",
            "functions": [{"name": "sign", "params": [], "returns": "string"}],
            "processing": {"parallelism": null},
            "schemaRegistry": {},
            "topicPrefix": "",
        },
    })];
    assert_eq!(demo.definitions("demo-sql"), expected);
    assert_eq!(demo.definitions("demo-console"), expected);
    assert_eq!(demo.endpoint_template(), template);

    demo.deploy_app("shop", "large", sql_app("demo", &"x".repeat(1 << 20)));
    demo.start_endpoint();
    assert!(endpoint_message(&demo.run(1).await).contains("the SQL of 1 apps exceeds"));
    assert_eq!(demo.definitions("demo-sql"), expected);
}

#[tokio::test]
async fn tenant_definitions_are_confined_to_the_prefix_and_guests_have_none() {
    let tenants = json!([{"namespace": "billing", "prefix": "billing-"}]);
    let security = json!({"tenants": tenants, "userNamespaces": ["guest"]});
    let demo = Demo::new(json!({"security": security, "sql": {}})).await;
    for (namespace, name, host) in
        [("billing", "kafka", "demo"), ("billing", "second", "other"), ("guest", "kafka", "demo")]
    {
        let spec = json!({"clusterRef": {"name": host, "namespace": "shop"}});
        let path = path::<RemoteCluster>(name).replace("/shop/", &format!("/{namespace}/"));
        demo.api.put(&path, object("RemoteCluster", name, spec));
        demo.deploy_app(namespace, name, sql_app(name, namespace));
    }
    let mut oversized = sql_app("kafka", "edited ConfigMap");
    let params = vec![json!({"name": "a", "type": "int"}); 65];
    oversized["functions"] =
        json!([{"name": "f", "params": params, "returns": "int", "body": "."}]);
    demo.deploy_app("billing", "oversized", oversized);
    demo.deploy_app("shop", "revenue", sql_app("demo", "shop"));
    demo.run(3).await;
    let summary = |it: &Value| json!([it["spec"]["sql"], it["spec"]["topicPrefix"]]);
    let found: Value = demo.definitions("demo-sql").iter().map(summary).collect();
    assert_eq!(found, json!([["shop", ""], ["billing", "billing-"]]));
}

#[tokio::test]
async fn foreign_service_is_neither_adopted_nor_deleted() {
    let demo = Demo::new(json!({"sql": {}})).await;
    let other = json!({"metadata": {"name": "demo-sql", "namespace": "shop"}});
    demo.api.put(&format!("{CORE}/services/demo-sql"), other.clone());
    let status = demo.run(3).await;
    assert!(endpoint_message(&status).contains("Service demo-sql"), "{status}");
    demo.edit("sql", Value::Null);
    demo.run(2).await;
    assert_eq!(demo.core("services/demo-sql"), Some(other));
}

#[tokio::test]
async fn definitions_are_read_in_pages_and_those_that_do_not_fit_are_counted() {
    let demo = Demo::new(json!({"sql": {}})).await;
    demo.run(3).await;
    demo.start_endpoint();
    for index in 0..10 {
        let spec = sql_app("demo", &"x".repeat(140 << 10));
        demo.deploy_app("shop", &format!("app{index}"), spec);
    }
    demo.api.lists();
    assert!(endpoint_message(&demo.run(1).await).contains("the SQL of 4 apps exceeds"));
    assert_eq!(demo.definitions("demo-sql").len(), 6);
    let pages = demo.api.lists().iter().filter(|path| path.ends_with("/configmaps")).count();
    assert!(pages >= 3, "{pages}");
}

#[tokio::test]
async fn unreadable_definitions_are_kept_and_do_not_block_the_certificates() {
    let tenants = json!([{"namespace": "billing", "prefix": "billing-"}]);
    let demo = Demo::new(json!({"security": {"tenants": tenants}, "sql": {}, "console": {}})).await;
    let spec = json!({"clusterRef": {"name": "demo", "namespace": "shop"}});
    let remote = path::<RemoteCluster>("kafka").replace("/shop/", "/billing/");
    demo.api.put(&remote, object("RemoteCluster", "kafka", spec));
    demo.deploy_app("billing", "invoices", sql_app("kafka", "running"));
    demo.run(3).await;
    demo.start_endpoint();
    let previous = demo.definitions("demo-sql");
    assert_eq!(previous.len(), 1);

    demo.api.reject(&["/api/v1/namespaces/billing/configmaps".to_owned()]);
    assert!(endpoint_message(&demo.run(1).await).contains("keeps its previous SQL definitions"));
    for gateway in ["demo-console", "demo-sql"] {
        demo.api.remove(&format!("{CORE}/secrets/{gateway}-tls"));
        demo.run(1).await;
        assert!(demo.core(&format!("secrets/{gateway}-tls")).is_some(), "{gateway}");
        assert_eq!(demo.definitions(gateway), previous);
    }
}

#[tokio::test]
async fn invalid_limits_do_not_keep_the_endpoint_on_the_network_once_logins_end() {
    let demo = Demo::new(json!({"sql": {}})).await;
    demo.run(3).await;
    demo.start_endpoint();
    demo.edit("sql", json!({"resources": {"limits": {"memory": "1Mi"}}}));
    demo.run(1).await;
    assert!(demo.endpoint_has_arg("--listen=0.0.0.0:5432"));

    demo.edit("security", json!({"mode": "optional"}));
    demo.run(8).await;
    assert_eq!(demo.api.get(ENDPOINT), None);
    demo.api.remove(POD);
    let status = demo.run(1).await;
    assert!(endpoint_message(&status).contains("the queries may need"), "{status}");
    assert_eq!(status["sql"].get("address"), None);
    assert_eq!(demo.kinds_named("demo-sql"), [""; 0]);
}
