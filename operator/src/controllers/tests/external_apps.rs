//! A StreamsApp with `runtime: external`.

use broker_testing::TestBroker;
use client::{Client, ClientConfig};
use crds::user::resource::User;

use super::worker_rollouts::{Workers, ready};
use super::*;

const PREFLIGHT_POD: &str = "/api/v1/namespaces/shop/pods/x-streams-preflight";

async fn start(mode: &str) -> Workers {
    let spec = json!({"runtime": "external", "image": "app:1", "access": {"reads": ["orders"]}});
    let workers = Workers::create::<StreamsApp>("x-streams", mode, spec).await;
    workers.observe("a", "a");
    workers
}

fn container(workers: &Workers) -> Value {
    workers.spec()["template"]["spec"]["containers"][0].take()
}

#[tokio::test]
async fn image_keeps_its_command_and_gets_address_credentials_and_acls() {
    let workers = start("required").await;
    let main = container(&workers);
    for field in ["command", "args", "ports", "startupProbe", "livenessProbe", "readinessProbe"] {
        assert_eq!(main.get(field), None);
    }
    for (name, value) in [
        ("KAFKA_BOOTSTRAP_SERVERS", "main-kafka.shop.svc:9094"),
        ("KAFKA_APPLICATION_ID", "x"),
        ("KAFKA_STATE_DIR", "/var/lib/vltava/state"),
        ("KAFKA_CLIENT_PROPERTIES", "/etc/vltava-user/client.properties"),
    ] {
        assert!(main["env"].as_array().unwrap().contains(&json!({"name": name, "value": value})));
    }
    let acls = workers.api.get(&path::<User>("x-streams")).unwrap()["spec"]["acls"].to_string();
    assert!(acls.contains("orders") && acls.contains("transactionalId"), "{acls}");
    assert!(!acls.contains("cluster"), "{acls}");
    workers.assert_renewal_restarts_pods::<StreamsApp>().await;

    let open = container(&start("disabled").await);
    assert!(!open.to_string().contains("KAFKA_CLIENT_PROPERTIES"));
}

#[tokio::test]
async fn applies_and_validates_container_settings() {
    let workers = start("disabled").await;
    let probe = json!({"httpGet": {"path": "/ready", "port": 8080}});
    workers.edit::<StreamsApp>("container", json!({"args": ["a"], "readinessProbe": probe})).await;
    assert_eq!(container(&workers)["readinessProbe"], probe);
    assert_eq!(container(&workers)["args"], json!(["a"]));
    for (field, probe, expected) in [
        ("container", json!({"http": {}}), "spec.container.livenessProbe.http is not"),
        ("pod", json!({"periodSeconds": 1}), "spec.pod has the timing of a probe"),
    ] {
        let app = workers.edit::<StreamsApp>(field, json!({"livenessProbe": probe})).await;
        assert!(ready_message(&app).starts_with(expected), "{app}");
    }
}

#[tokio::test]
async fn new_image_is_pulled_but_not_run_before_the_workers_stop() {
    let workers = start("disabled").await;
    workers.edit::<StreamsApp>("image", json!("app:2")).await;
    let command =
        workers.api.get(PREFLIGHT_POD).unwrap()["spec"]["containers"][0]["command"][0].take();
    let not_found = json!({"exitCode": 128, "message": format!("exec: {command}: no such file")});
    for (state, image) in [
        (json!({"waiting": {"reason": "ErrImagePull"}}), "app:1"),
        (json!({"terminated": not_found}), "app:2"),
    ] {
        edit(&workers.api, PREFLIGHT_POD, |pod| {
            pod["status"] = json!({"containerStatuses": [{"state": state}]});
        });
        workers.pass::<StreamsApp>().await;
        assert_eq!(container(&workers)["image"], image);
    }
}

#[tokio::test]
async fn running_pod_is_not_ready_without_a_group_member() {
    let workers = start("disabled").await;
    let broker = TestBroker::start(&[]).await;
    let client = Client::new(ClientConfig::new(&broker.bootstrap()));
    workers.ctx.kafka.put("main-kafka.shop.svc:9092", client);
    workers.put_pod(0, "a", ready());
    edit(&workers.api, &workers.set, |set| set["status"]["readyReplicas"] = json!(1));
    let app = workers.pass::<StreamsApp>().await;
    assert!(ready_message(&app).starts_with("group x has no members"), "{app}");
}
