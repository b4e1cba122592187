//! Connectors whose validation and task count depend on an external system.

use reqwest::Method;
use serde_json::json;

use crate::shop;
use crate::support::{TestEnv, append};

const VALIDATE: &str = "/connector-plugins/Shop/config/validate";

async fn start(validation_timeout_ms: &str) -> TestEnv {
    let mut env = TestEnv::without_worker().await;
    let mut config = env.worker_config();
    shop::add_to(&mut config);
    config.properties.insert("task.shutdown.graceful.timeout.ms".into(), "1000".into());
    config
        .properties
        .insert("connector.validation.timeout.ms".into(), validation_timeout_ms.into());
    env.start_worker_with(config).await;
    env
}

#[tokio::test(flavor = "multi_thread")]
async fn rest_request_is_rejected_but_declared_connector_waits_for_database() {
    let mut env = start("60000").await;
    let database = env.file("db");
    let mut config = json!({ "name": "a", "connector.class": "Shop", "tasks.max": "5", "database": database, "pass": "p" });
    assert_eq!(env.put(VALIDATE, Some(config.clone())).await.1["error_count"], 1);
    let post = json!({ "name": "a", "config": config });
    let (status, response) = env.request(Method::POST, "/connectors", Some(post)).await;
    assert!(status == 400 && response.to_string().contains("not up"), "{response}");
    assert_eq!(env.put("/connectors/a/config", Some(config.clone())).await.0, 400);

    config["vltava.dev/object"] = json!("shop/a");
    env.create("a", config).await;
    assert_eq!(
        env.wait_for_state("a", None, "FAILED").await["trace"],
        "trying again: the database is not up"
    );
    std::fs::write(env.file("new"), "p\norders\n").unwrap();
    std::fs::rename(env.file("new"), &database).unwrap();
    env.wait_for_state("a", Some(0), "RUNNING").await;

    append(&database, "customers\n");
    env.wait_for_state("a", Some(1), "RUNNING").await;
    assert_eq!(env.get("/connectors/a/tasks").await.1[1]["config"]["url"], "shop/customers/p");

    // A task is also restarted if its database is unavailable at startup.
    std::fs::rename(&database, env.file("away")).unwrap();
    env.request(Method::POST, "/connectors/a/tasks/0/restart", None).await;
    env.wait_for_state("a", Some(0), "FAILED").await;
    std::fs::rename(env.file("away"), &database).unwrap();
    env.wait_for_state("a", Some(0), "RUNNING").await;
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn hanging_check_times_out() {
    let mut env = start("50").await;
    let config = json!({ "name": "a", "connector.class": "Shop", "hangs": "true" });
    for path in [VALIDATE, "/connectors/a/config"] {
        let (status, response) = env.put(path, Some(config.clone())).await;
        assert!(status == 500 && response.to_string().contains("within 50 ms"), "{response}");
    }
    assert_eq!(env.get("/connectors").await.1, json!([]));
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replaces_connector_that_hangs_in_start() {
    let mut env = start("60000").await;
    let database = env.file("db");
    append(&database, "p\norders\n");
    let good = json!({ "connector.class": "Shop", "database": database, "pass": "p" });
    let mut bad = good.clone();
    bad["start.hangs"] = json!("true");
    env.create("a", bad.clone()).await;
    env.create("b", bad).await;
    assert_eq!(env.put("/connectors/a/config", Some(good)).await.0, 200);
    env.wait_for_state("a", Some(0), "RUNNING").await;
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn does_not_authenticate_with_redacted_password() {
    let mut env = start("60000").await;
    let database = env.file("db");
    append(&database, "p\n");
    let config =
        json!({ "name": "a", "connector.class": "Shop", "database": database, "pass": "[hidden]" });
    assert_eq!(env.put(VALIDATE, Some(config)).await.1["error_count"], 0);
    env.stop_worker().await;
}
