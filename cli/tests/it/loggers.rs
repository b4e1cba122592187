//! Log levels that are changed over Connect's REST API.

use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::process::{Process, TIMEOUT};

/// Starts `vltava connect` and returns it with its REST address.
fn worker(kafka: &str) -> (Process, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_vltava"));
    command.args(["connect", "--bootstrap", kafka, "--rest-listen", "127.0.0.1:0"]);
    // Avoid the group of the worker in `up`.
    command.args(["--group-id", "others"]);
    for topic in ["config", "offset", "status"] {
        command.args(["--set", &format!("{topic}.storage.topic=others-{topic}")]);
    }
    let worker = Process::spawn(command);
    let line = worker.wait_for("the Connect worker serves");
    let address = line.rsplit_once("rest=").expect("an address").1.trim();
    (worker, format!("http://{address}/admin/loggers"))
}

async fn get(url: &str) -> Value {
    transport::http::plain()
        .build()
        .unwrap()
        .get(url)
        .send()
        .await
        .expect("an HTTP response")
        .json()
        .await
        .expect("JSON")
}

async fn put(url: &str, level: &str) -> (u16, String) {
    let request =
        transport::http::plain().build().unwrap().put(url).json(&json!({ "level": level }));
    let response = request.send().await.expect("an HTTP response");
    (response.status().as_u16(), response.text().await.expect("text"))
}

#[tokio::test]
async fn levels_are_shown_and_changed_in_one_worker_or_in_all() {
    let broker = Process::up(["--ephemeral"]);
    let (first, loggers) = worker(&broker.bootstrap());
    let one = format!("{loggers}/connect::rest::loggers");
    assert_eq!(get(&loggers).await["root"], json!({ "level": "INFO", "last_modified": null }));
    assert_eq!(get(&loggers).await["vltava::commands::connect"]["level"], "INFO");
    assert_eq!(get(&one).await["error_code"], 404, "no message has come from there");

    let changed = r#"["connect::rest::loggers"]"#.to_owned();
    assert_eq!(put(&one, "Error").await, (200, changed.clone()));
    assert!(get(&one).await["last_modified"].is_u64());
    assert_eq!(put(&format!("{loggers}/unheard"), "DEBUG").await.0, 200);
    assert_eq!(put(&one, "info").await, (200, changed));
    first.wait_for(r#"name="connect::rest::loggers" level="INFO""#);
    assert!(!first.stderr().contains(r#"name="unheard""#), "{}", first.stderr());
    assert_eq!(put(&one, "loud").await.0, 404);

    let (second, _) = worker(&broker.bootstrap());
    let deadline = Instant::now() + TIMEOUT;
    while !second.stderr().contains(r#"name="connect::herder""#) {
        assert!(Instant::now() < deadline, "{}", second.stderr());
        let all = format!("{loggers}/connect::herder?scope=cluster");
        let (status, response) = put(&all, "debug").await;
        // Before the first worker has read its topics, it answers 503.
        assert!(matches!((status, response.as_str()), (204, "") | (503, _)), "{status} {response}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    first.wait_for(r#"name="connect::herder""#);
}
