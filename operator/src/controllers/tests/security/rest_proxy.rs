//! The REST proxy of a cluster.

use crds::user::resource::User;

use super::*;
use crate::controllers::user::worker::Kind;

const PROXY: &str = "/apis/apps/v1/namespaces/shop/statefulsets/demo-rest-proxy";
const PROXY_POLICY: &str =
    "/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies/demo-rest-proxy";
const SERVICE: &str = "services/demo-rest-proxy";

impl Demo {
    fn proxy_args(&self) -> Value {
        self.api.get(PROXY).unwrap()["spec"]["template"]["spec"]["containers"][0]["args"].take()
    }

    fn proxy_peers(&self) -> Value {
        self.api.get(PROXY_POLICY).unwrap()["spec"]["ingress"][0]["from"].take()
    }

    /// Creates a cluster whose proxy has a StatefulSet and a ready User.
    async fn with_proxy_user(security: Value) -> Self {
        let demo = Self::new(json!({"security": security, "restProxy": {}})).await;
        let status = demo.run(3).await;
        assert!(
            status["restProxy"]["message"].as_str().unwrap().contains("waiting for User"),
            "{status}"
        );
        assert_eq!(demo.api.get(PROXY), None);
        worker_users::make_ready(&demo.api, "demo-rest-proxy");
        demo.run(1).await;
        demo
    }
}

#[tokio::test]
async fn proxy_follows_spec_without_affecting_brokers() {
    let demo = Demo::new(json!({"security": {"mode": "disabled"}})).await;
    assert_eq!(demo.run(2).await.get("restProxy"), None);
    assert!(demo.api.writes().iter().all(|path| !path.contains("rest")));
    let broker = demo.api.get(SET);

    demo.edit("restProxy", json!({"replicas": 2, "schemaRegistryRef": {"name": "x"}}));
    let status = demo.run(1).await["restProxy"].take();
    assert_eq!(
        (&status["url"], &status["ready"]),
        (&json!("http://demo-rest-proxy.shop.svc:8082"), &json!(false))
    );
    let args = json!([
        "rest",
        "--bootstrap=demo-kafka.shop.svc:9092",
        "--listen=0.0.0.0:8082",
        "--advertise-url=http://$(POD_NAME).demo-rest-proxy-instances.shop.svc:8082",
        "--registry-url=http://x-registry.shop.svc:8081",
    ]);
    assert_eq!(demo.proxy_args(), args);
    assert_eq!(
        demo.core(SERVICE).unwrap()["spec"]["selector"],
        json!({"vltava.dev/rest-proxy": "demo"})
    );
    assert_eq!(demo.api.get(PROXY_POLICY), None);

    demo.edit("restProxy", Value::Null);
    assert_eq!(demo.run(2).await.get("restProxy"), None);
    let instances = demo.core("services/demo-rest-proxy-instances");
    assert_eq!((demo.api.get(PROXY), demo.core(SERVICE), instances), (None, None, None));
    assert_eq!(demo.api.get(SET), broker);
}

#[tokio::test]
async fn secured_proxy_requires_login_and_admits_broker_clients() {
    let shop = json!({"podSelector": {"matchLabels": {"app": "shop"}}});
    let demo = Demo::with_proxy_user(json!({"networkPolicy": {"clientsFrom": [shop]}})).await;
    assert_eq!(demo.run(1).await["restProxy"]["url"], "https://demo-rest-proxy.shop.svc:8082");
    assert_eq!(demo.proxy_args()[1], "--bootstrap=demo-kafka.shop.svc:9094");
    assert_eq!(demo.proxy_args()[3], "--command-config=/etc/vltava-user/worker.properties");
    assert_eq!(demo.proxy_peers()[2], shop);
    let user_path = path::<User>("demo-rest-proxy");
    let user: User = serde_json::from_value(demo.api.get(&user_path).unwrap()).unwrap();
    let (kind, owner) = Kind::of_user(&user).unwrap();
    assert!(
        kind.server_names(owner, "shop")
            .contains(&"*.demo-rest-proxy-instances.shop.svc".to_owned())
    );

    let mut pod = demo.api.get(PROXY).unwrap()["spec"]["template"].take();
    pod["metadata"]["name"] = json!("demo-rest-proxy-0");
    demo.api.put(&format!("{CORE}/pods/demo-rest-proxy-0"), pod);
    demo.edit("restProxy", Value::Null);
    assert_eq!(demo.run(2).await["restProxy"]["message"], "it is being removed");
    assert!(demo.api.get(PROXY_POLICY).is_some() && demo.api.get(&user_path).is_some());
    demo.api.remove(&format!("{CORE}/pods/demo-rest-proxy-0"));
    assert_eq!(demo.run(1).await.get("restProxy"), None);
    assert_eq!((demo.api.get(PROXY_POLICY), demo.api.get(&user_path)), (None, None));
}

#[tokio::test]
async fn anonymous_proxy_is_restricted_and_blocks_no_transition() {
    let demo = Demo::with_proxy_user(json!({"mode": "required"})).await;
    assert_eq!(demo.proxy_peers(), Value::Null);
    demo.edit("security", json!({"mode": "optional"}));
    assert_eq!(demo.run(8).await["security"]["mode"], "optional");
    assert_eq!(demo.proxy_args()[1], "--bootstrap=demo-kafka.shop.svc:9092");
    assert_eq!(demo.proxy_peers().as_array().unwrap().len(), 2, "the operator and its workers");
    demo.edit("security", json!({"mode": "required"}));
    assert_eq!(demo.run(8).await["restProxy"]["url"], "https://demo-rest-proxy.shop.svc:8082");
}

#[tokio::test]
async fn foreign_service_is_neither_adopted_nor_deleted() {
    let demo = Demo::new(json!({"security": {"mode": "disabled"}, "restProxy": {}})).await;
    let other = json!({"metadata": {"name": "demo-rest-proxy", "namespace": "shop"}});
    demo.api.put(&format!("{CORE}/{SERVICE}"), other.clone());
    let status = demo.run(2).await;
    assert!(
        status["restProxy"]["message"].as_str().unwrap().contains("Service demo-rest-proxy"),
        "{status}"
    );
    assert_eq!((demo.api.get(PROXY), &status["readyReplicas"]), (None, &json!(1)));
    demo.edit("restProxy", Value::Null);
    demo.run(2).await;
    assert_eq!(demo.core(SERVICE), Some(other));
}
