//! Connectors whose validation and task count depend on an external system.

use reqwest::Method;
use serde_json::json;

use crate::shop;
use crate::support::{Platform, append};

const VALIDATE: &str = "/connector-plugins/Shop/config/validate";

async fn start(validation_timeout_ms: &str) -> Platform {
    let mut platform = Platform::without_worker().await;
    let mut config = platform.worker_config();
    shop::add_to(&mut config);
    config.properties.insert("task.shutdown.graceful.timeout.ms".into(), "1000".into());
    config
        .properties
        .insert("connector.validation.timeout.ms".into(), validation_timeout_ms.into());
    platform.start_worker_with(config).await;
    platform
}

#[tokio::test(flavor = "multi_thread")]
async fn rest_request_is_rejected_but_declared_connector_waits_for_database() {
    let mut platform = start("60000").await;
    let database = platform.file("db");
    let mut config = json!({ "name": "a", "connector.class": "Shop", "tasks.max": "5", "database": database, "pass": "p" });
    assert_eq!(platform.put(VALIDATE, Some(config.clone())).await.1["error_count"], 1);
    let post = json!({ "name": "a", "config": config });
    let (status, answer) = platform.request(Method::POST, "/connectors", Some(post)).await;
    assert!(status == 400 && answer.to_string().contains("not up"), "{answer}");
    assert_eq!(platform.put("/connectors/a/config", Some(config.clone())).await.0, 400);

    config["vltava.dev/object"] = json!("shop/a");
    platform.create("a", config).await;
    assert_eq!(
        platform.until_state("a", None, "FAILED").await["trace"],
        "trying again: the database is not up"
    );
    std::fs::write(platform.file("new"), "p\norders\n").unwrap();
    std::fs::rename(platform.file("new"), &database).unwrap();
    platform.until_state("a", Some(0), "RUNNING").await;

    append(&database, "customers\n");
    platform.until_state("a", Some(1), "RUNNING").await;
    assert_eq!(platform.get("/connectors/a/tasks").await.1[1]["config"]["url"], "shop/customers/p");

    // A task is also restarted if its database is unavailable at startup.
    std::fs::rename(&database, platform.file("away")).unwrap();
    platform.request(Method::POST, "/connectors/a/tasks/0/restart", None).await;
    platform.until_state("a", Some(0), "FAILED").await;
    std::fs::rename(platform.file("away"), &database).unwrap();
    platform.until_state("a", Some(0), "RUNNING").await;
    platform.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn hanging_check_times_out() {
    let mut platform = start("50").await;
    let config = json!({ "name": "a", "connector.class": "Shop", "hangs": "true" });
    for path in [VALIDATE, "/connectors/a/config"] {
        let (status, answer) = platform.put(path, Some(config.clone())).await;
        assert!(status == 500 && answer.to_string().contains("within 50 ms"), "{answer}");
    }
    assert_eq!(platform.get("/connectors").await.1, json!([]));
    platform.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connector_whose_start_hangs_is_replaced() {
    let mut platform = start("60000").await;
    let database = platform.file("db");
    append(&database, "p\norders\n");
    let good = json!({ "connector.class": "Shop", "database": database, "pass": "p" });
    let mut bad = good.clone();
    bad["start.hangs"] = json!("true");
    platform.create("a", bad.clone()).await;
    platform.create("b", bad).await;
    assert_eq!(platform.put("/connectors/a/config", Some(good)).await.0, 200);
    platform.until_state("a", Some(0), "RUNNING").await;
    platform.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hidden_password_is_not_used_to_log_in() {
    let mut platform = start("60000").await;
    let database = platform.file("db");
    append(&database, "p\n");
    let config =
        json!({ "name": "a", "connector.class": "Shop", "database": database, "pass": "[hidden]" });
    assert_eq!(platform.put(VALIDATE, Some(config)).await.1["error_count"], 0);
    platform.stop_worker().await;
}
