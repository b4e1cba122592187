//! The console of a cluster.

use crds::connector::resource::Connector;

use super::*;

const CONSOLE: &str = "/apis/apps/v1/namespaces/shop/statefulsets/demo-console";
const CONSOLE_POLICY: &str =
    "/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies/demo-console";
const POD: &str = "/api/v1/namespaces/shop/pods/demo-console-0";

impl Demo {
    fn console_template(&self) -> Value {
        self.api.get(CONSOLE).unwrap()["spec"]["template"].take()
    }

    fn console_has_arg(&self, arg: &str) -> bool {
        self.console_template()["spec"]["containers"][0]["args"]
            .as_array()
            .unwrap()
            .contains(&json!(arg))
    }

    fn console_kinds(&self) -> Vec<String> {
        self.kinds_named("demo-console")
    }

    fn console_resources(&self) -> String {
        self.core("configmaps/demo-console").unwrap()["data"]["resources.yaml"]
            .as_str()
            .unwrap()
            .to_owned()
    }

    fn start_console(&self) {
        self.start_first_pod(CONSOLE);
    }
}

#[tokio::test]
async fn console_without_login_listens_on_loopback_and_follows_spec() {
    let demo = Demo::new(json!({"security": {"mode": "disabled"}})).await;
    assert_eq!(demo.run(2).await.get("console"), None);
    let broker = demo.api.get(SET);

    demo.edit("console", json!({"readOnly": true}));
    assert_eq!(demo.run(1).await["console"]["ready"], false);
    assert!(demo.console_has_arg("--listen=127.0.0.1:8080") && demo.console_has_arg("--read-only"));
    let probe = &demo.console_template()["spec"]["containers"][0]["readinessProbe"];
    assert!(probe["exec"].is_object() && probe["httpGet"].is_null());
    assert_eq!(demo.console_kinds(), ["configmaps", "statefulsets"]);

    demo.edit("console", Value::Null);
    assert_eq!(demo.run(2).await.get("console"), None);
    assert_eq!((demo.console_kinds().len(), demo.api.get(SET)), (0, broker));
}

#[tokio::test]
async fn secured_console_has_no_credentials_and_admits_only_broker_clients() {
    let shop = json!({"podSelector": {"matchLabels": {"app": "shop"}}});
    let demo =
        Demo::new(json!({"security": {"networkPolicy": {"clientsFrom": [shop]}}, "console": {}}))
            .await;
    assert_eq!(demo.run(3).await["console"]["url"], "https://demo-console.shop.svc:8080");
    assert!(demo.console_has_arg("--bootstrap=demo-kafka.shop.svc:9093"));
    assert_eq!(
        demo.console_kinds(),
        ["configmaps", "secrets", "services", "statefulsets", "networkpolicies"]
    );
    assert_eq!(demo.api.get(CONSOLE_POLICY).unwrap()["spec"]["ingress"][0]["from"][2], shop);
    let pem = demo.secret("demo-console-tls", "tls.crt");
    let (_, pem) = x509_parser::pem::parse_x509_pem(pem.as_bytes()).unwrap();
    let certificate = pem.parse_x509().unwrap();
    let usage = certificate.extended_key_usage().unwrap().unwrap().value;
    assert!(usage.server_auth && !usage.client_auth);

    let template = demo.console_template();
    assert_eq!(template["metadata"]["labels"].get("vltava.dev/connect-client"), None);
    demo.run(1).await;
    assert_eq!(demo.console_template(), template);
    demo.api.remove(&format!("{CORE}/secrets/demo-console-tls"));
    demo.run(1).await;
    assert_ne!(demo.console_template(), template, "a new certificate restarts the pod");

    demo.start_console();
    demo.edit("console", Value::Null);
    demo.run(2).await;
    assert!(demo.api.get(CONSOLE_POLICY).is_some(), "the pod still runs");
    demo.api.remove(POD);
    demo.run(1).await;
    assert_eq!(demo.console_kinds(), [""; 0]);
}

/// Any difference, even in order, would restart existing consoles when the operator is upgraded.
#[tokio::test]
async fn console_keeps_the_arguments_of_release_0_3() {
    let console = json!({"readOnly": true, "publicUrl": "https://example.com"});
    let demo = Demo::new(json!({"console": console, "sql": {}})).await;
    demo.run(3).await;
    let args = json!([
        "console",
        "--resources=/etc/vltava",
        "--bootstrap=demo-kafka.shop.svc:9093",
        "--listen=0.0.0.0:8080",
        "--command-config=/etc/vltava-tls/client.properties",
        "--tls-cert=/etc/vltava-tls/tls.crt",
        "--tls-key=/etc/vltava-tls/tls.key",
        "--read-only",
        "--public-url=https://example.com",
    ]);
    assert_eq!(demo.console_template()["spec"]["containers"][0]["args"], args);
}

#[tokio::test]
async fn console_uses_the_image_pull_secrets_of_the_brokers() {
    let secrets = json!([{"name": "registry"}]);
    let demo = Demo::new(json!({"console": {}, "pod": {"imagePullSecrets": secrets}})).await;
    demo.run(3).await;
    assert_eq!(demo.console_template()["spec"]["imagePullSecrets"], secrets);
}

#[tokio::test]
async fn console_follows_security_mode_without_blocking_it() {
    let demo = Demo::new(json!({"console": {}})).await;
    demo.run(3).await;
    demo.edit("security", json!({"mode": "optional"}));
    demo.run(8).await;
    demo.start_console();
    let status = demo.run(1).await["console"].take();
    assert_eq!((&status["ready"], status.get("url")), (&json!(true), None));
    assert_eq!(demo.console_kinds(), ["configmaps", "pods", "statefulsets"]);
    demo.edit("security", json!({"mode": "required"}));
    assert_eq!(demo.run(8).await["security"]["mode"], "required");
    assert!(demo.console_has_arg("--listen=0.0.0.0:8080"));
}

#[tokio::test]
async fn console_resources_are_bounded_and_omit_secrets_and_other_clusters() {
    let demo = Demo::new(json!({"console": {}})).await;
    for name in ["demo", "other"] {
        let mut connect = object("Connect", name, json!({"clusterRef": {"name": name}}));
        connect["metadata"]["annotations"] = json!({"vltava.dev/url": "https://other.invalid"});
        demo.api.put(&path::<Connect>(name), connect);
        let config = json!({"db.password": "hunter1", "unusual": "hunter2"});
        let mut sink =
            object("Connector", name, json!({"connectRef": {"name": name}, "config": config}));
        sink["status"] = json!({"conditions": [{"type": "Stalled", "status": "True", "message": "bad hunter1\u{7f}"}]});
        demo.api.put(&path::<Connector>(name), sink);
    }
    for (name, id) in [("app", "app-v2".to_owned()), ("large", "x".repeat(1 << 20))] {
        let spec = json!({"clusterRef": {"name": "demo"}, "replicas": 2, "applicationId": id,
            "pipelines": [{"name": "hunter3"}]});
        demo.api.put(&path::<StreamsApp>(name), object("StreamsApp", name, spec));
    }
    demo.run(3).await;
    let text = demo.console_resources();
    assert!(["hunter", "other", "large"].iter().all(|it| !text.contains(it)), "{text}");
    for expected in [
        "https://demo-connect.shop.svc:8083",
        "http://app-streams-1.app-streams.shop.svc:9644",
        "https://app-query.shop.svc:7070",
        r"bad [hidden]\u007f",
        "app-v2",
    ] {
        assert!(text.contains(expected), "{text}");
    }
    demo.start_console();
    assert!(
        demo.run(1).await["console"]["message"].as_str().unwrap().contains("1 resources exceed")
    );
}

#[tokio::test]
async fn console_gets_the_outputs_of_an_external_app_instead_of_an_address() {
    let demo = Demo::new(json!({"console": {}})).await;
    let spec = json!({"clusterRef": {"name": "demo"}, "runtime": "external", "access": {"writes": ["totals"]}});
    demo.api.put(&path::<StreamsApp>("app"), object("StreamsApp", "app", spec));
    demo.run(3).await;
    let text = demo.console_resources();
    assert!(text.contains("totals") && !text.contains("app-streams"), "{text}");
}

#[tokio::test]
async fn foreign_config_map_is_neither_adopted_nor_deleted() {
    let demo = Demo::new(json!({"console": {}})).await;
    let other = json!({"metadata": {"name": "demo-console", "namespace": "shop"}});
    demo.api.put(&format!("{CORE}/configmaps/demo-console"), other.clone());
    let status = demo.run(3).await;
    assert!(
        status["console"]["message"].as_str().unwrap().contains("ConfigMap demo-console"),
        "{status}"
    );
    demo.edit("console", Value::Null);
    demo.run(2).await;
    assert_eq!(demo.core("configmaps/demo-console"), Some(other));
}

#[tokio::test]
async fn console_and_rest_proxy_accept_pod_settings() {
    let pod = json!({"pod": pod_settings::settings()});
    let spec = json!({"security": {"mode": "disabled"}, "console": pod, "restProxy": pod});
    let demo = Demo::new(spec).await;
    demo.run(3).await;
    for set in [CONSOLE, &CONSOLE.replace("console", "rest-proxy")] {
        pod_settings::check(&demo.api.get(set).unwrap()["spec"]["template"]["spec"]);
    }
    demo.edit("console", json!({"pod": {"serviceAccount": {"annotations": {"a": "b"}}}}));
    let status = demo.run(1).await;
    assert!(status["console"]["message"].as_str().unwrap().starts_with("spec.console.pod.service"));
}

/// Creates a cluster with a console and the OAuth listener `sso`.
async fn with_token_listener() -> Demo {
    let issuer = "https://id.example.com";
    let oauth = json!({"jwksUrl": issuer, "issuer": issuer, "audience": "a", "userClaim": "email"});
    let listener = json!({
        "name": "sso", "type": "internal", "port": 9095, "authentication": "oauth", "oauth": oauth,
    });
    let demo = Demo::new(json!({"listeners": [listener], "console": {}})).await;
    demo.run(3).await;
    demo
}

#[tokio::test]
async fn single_sign_on_uses_the_listener_and_mounts_the_client_secret() {
    let mut demo = with_token_listener().await;
    let broker = demo.api.get(SET);
    let oidc = json!({"clientId": "console", "clientSecretRef": {"name": "id", "key": "secret"}});
    let sso = json!({"listener": "sso", "oidc": oidc});
    demo.edit("console", json!({"publicUrl": "https://example.com/kafka", "singleSignOn": sso}));
    demo.ctx.config.image = "vltava:newer".to_owned();
    let status = demo.run(1).await;
    let listeners = status["security"]["listeners"].as_array().unwrap();
    let listener = listeners.iter().find(|listener| listener["name"] == "sso").unwrap();
    let pod = demo.console_template()["spec"].take();
    for arg in [
        &format!("--bootstrap={}", listener["bootstrap"].as_str().unwrap()),
        "--command-config=/etc/vltava-tls/token.properties",
        "--public-url=https://example.com/kafka",
        "--user-claim=email",
        "--oidc-issuer=https://id.example.com",
        "--oidc-client-secret-file=/etc/vltava-oidc-client-secret-file/value",
    ] {
        assert!(demo.console_has_arg(arg), "{arg}: {pod}");
    }
    let volumes = pod["volumes"].as_array().unwrap();
    let volume = volumes.iter().find(|volume| volume["secret"]["secretName"] == "id").unwrap();
    assert_eq!(volume["secret"]["items"], json!([{"key": "secret", "path": "value"}]));
    assert!(demo.secret("demo-console-tls", "token.properties").contains("=OAUTHBEARER"));
    assert_eq!(pod["containers"][0]["image"], "vltava:newer", "the old image lacks the flags");
    assert_eq!(demo.api.get(SET), broker);
}

#[tokio::test]
async fn invalid_single_sign_on_keeps_the_running_console() {
    let demo = with_token_listener().await;
    let template = demo.console_template();
    let valid = json!({
        "publicUrl": "https://example.com",
        "trustedProxies": ["10.0.0.0/8"],
        "singleSignOn": {"listener": "sso", "proxy": {"tokenHeader": "Authorization"}},
    });
    let reserved = json!({"clientId": "console", "parameters": {"scope": "email"}});
    for (field, value, expected) in [
        ("/publicUrl", Value::Null, "needs publicUrl"),
        ("/publicUrl", json!("http://example.com"), "https://HOST"),
        ("/trustedProxies", json!(["10.0.0.0/33"]), "IP addresses"),
        ("/singleSignOn", json!({"listener": "sso", "oidc": reserved}), "reserved"),
        ("/trustedProxies", json!([]), "needs trustedProxies"),
        ("/singleSignOn/listener", json!("scram"), "authentication: oauth"),
        ("/singleSignOn/proxy", Value::Null, "exactly one"),
    ] {
        let mut console = valid.clone();
        *console.pointer_mut(field).unwrap() = value;
        demo.edit("console", console);
        let status = demo.run(1).await;
        assert!(status["console"]["message"].as_str().unwrap().contains(expected), "{status}");
        assert_eq!(demo.console_template(), template);
    }
    demo.edit("console", valid);
    demo.run(1).await;
    assert!(demo.console_has_arg("--proxy-token-header=Authorization"));
    assert!(demo.console_has_arg("--trusted-proxy=10.0.0.0/8"));
}
