//! The REST API's shapes and status codes.

use connect::herder::PutMode;
use connect::{Worker, WorkerConfig};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::TestEnv;

fn error(code: u16, message: &str) -> (u16, Value) {
    (code, json!({ "error_code": code, "message": message }))
}

#[tokio::test(flavor = "multi_thread")]
async fn responses_match_kafka() {
    let mut env = TestEnv::start().await;
    let (status, root) = env.get("/").await;
    assert_eq!(status, 200);
    assert_eq!(root["version"], "4.3.1", "tools ask for Kafka's version");
    assert_eq!(root["kafka_cluster_id"].as_str().unwrap().len(), 22);
    let (status, health) = env.get("/health").await;
    assert_eq!((status, &health["status"]), (200, &json!("healthy")));
    assert_eq!(env.get("/connectors").await, (200, json!([])));

    let config = json!({ "connector.class": "FileStreamSource", "file": "a", "topic": "t" });
    let create = json!({ "name": "a", "config": config, "initial_state": "PAUSED" });
    let (status, info) = env.request(Method::POST, "/connectors", Some(create.clone())).await;
    assert_eq!(status, 201);
    let mut stored = config.clone();
    stored["name"] = "a".into();
    assert_eq!(info["config"], stored);
    env.wait_for_state("a", Some(0), "PAUSED").await;
    assert_eq!(
        env.request(Method::POST, "/connectors", Some(create)).await,
        error(409, "Connector a already exists")
    );
    let again = env.put("/connectors/a/config", Some(config)).await;
    assert_eq!((again.0, &again.1["tasks"]), (200, &json!([{ "connector": "a", "task": 0 }])));

    let (_, all) = env.get("/connectors?expand=status&expand=info&expand=x").await;
    assert_eq!(all["a"]["status"]["type"], "source");
    assert_eq!(all["a"]["info"]["config"], stored);
    assert_eq!(env.get("/connectors/a/config").await, (200, stored));
    let (_, tasks) = env.get("/connectors/a/tasks").await;
    assert_eq!(tasks[0]["id"], json!({ "connector": "a", "task": 0 }));
    assert_eq!(
        tasks[0]["config"]["task.class"],
        "org.apache.kafka.connect.file.FileStreamSourceTask"
    );
    let (status, _) = env.request(Method::POST, "/connectors/a/tasks/0/restart", None).await;
    assert_eq!(status, 204);
    assert_eq!(env.request(Method::POST, "/connectors/a/restart", None).await.0, 204);
    assert_eq!(env.put("/connectors/a/topics/reset", None).await.0, 202);
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn error_messages_match_kafka() {
    let mut env = TestEnv::start().await;
    assert_eq!(env.get("/nowhere").await, error(404, "HTTP 404 Not Found"));
    let wrong_method = env.request(Method::DELETE, "/connectors", None).await;
    assert_eq!(wrong_method, error(405, "HTTP 405 Method Not Allowed"));
    let missing = error(404, "Connector x not found");
    for (method, path) in [
        (Method::GET, "/connectors/x"),
        (Method::GET, "/connectors/x/config"),
        (Method::GET, "/connectors/x/tasks"),
        (Method::GET, "/connectors/x/topics"),
        (Method::GET, "/connectors/x/offsets"),
        (Method::PUT, "/connectors/x/pause"),
        (Method::PUT, "/connectors/x/stop"),
        (Method::POST, "/connectors/x/restart"),
        (Method::POST, "/connectors/x/tasks/0/restart"),
        (Method::DELETE, "/connectors/x"),
    ] {
        assert_eq!(env.request(method, path, None).await, missing, "{path}");
    }
    let status = env.get("/connectors/x/status").await;
    assert_eq!(status, error(404, "No status found for connector x"));

    let bad = json!({ "connector.class": "FileStreamSource", "file": "a" });
    let (status, body) = env.put("/connectors/x/config", Some(bad)).await;
    assert_eq!(status, 400);
    let message = body["message"].as_str().unwrap();
    assert!(message.starts_with(
        "Connector configuration is invalid and contains the following 1 error(s):\nMissing required configuration \
         \"topic\" which has no default value."
    ));
    let renamed = json!({ "name": "y", "connector.class": "FileStreamSource" });
    let (status, body) = env.put("/connectors/x/config", Some(renamed)).await;
    assert_eq!(status, 400);
    assert!(body["message"].as_str().unwrap().contains("doesn't match"), "{body}");
    for body in [json!([]), json!({ "name": "x" }), json!({ "name": 1, "config": {} })] {
        assert_eq!(env.request(Method::POST, "/connectors", Some(body)).await.0, 400);
    }
    assert_eq!(env.get("/connectors").await, (200, json!([])));
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn stores_and_redacts_secrets() {
    let mut env = TestEnv::start().await;
    let config = json!({
        "connector.class": "FileStreamSource", "file": "a", "topic": "t",
        "admin.override.sasl.jaas.config": "password=s3cret",
    });
    let (_, info) = env.put("/connectors/a/config", Some(config.clone())).await;
    assert_eq!(info["config"]["admin.override.sasl.jaas.config"], "[hidden]");
    env.wait_for_state("a", Some(0), "RUNNING").await;
    let (_, displayed) = env.get("/connectors/a/config").await;
    for path in
        ["/connectors/a", "/connectors/a/tasks", "/connectors?expand=info", "/connectors/a/status"]
    {
        assert!(!env.get(path).await.1.to_string().contains("s3cret"), "{path}");
    }
    // Writing back the redacted config preserves the secret and changes nothing.
    let displayed: std::collections::BTreeMap<String, String> =
        serde_json::from_value(displayed).unwrap();
    let put = env.herder().put_config("a", displayed, PutMode::CreateOrUpdate, None).await.unwrap();
    assert!(!put.changed);
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn serves_plugins_and_validation_without_kafka() {
    // Nothing listens on the port of a listener that is gone.
    let closed = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let bootstrap = closed.local_addr().unwrap().to_string();
    drop(closed);
    let worker = Worker::start(WorkerConfig::local(&bootstrap, ".")).await.unwrap();
    let base = format!("http://{}", worker.rest_addr());
    let http = transport::http::plain().build().unwrap();
    let get = async |path: &str| {
        let response = http.get(format!("{base}{path}")).send().await.unwrap();
        (response.status().as_u16(), response.json::<Value>().await.unwrap())
    };
    let (status, health) = get("/health").await;
    assert_eq!((status, &health["status"]), (503, &json!("starting")));
    assert_eq!(get("/connectors").await.0, 503);

    let (_, plugins) = get("/connector-plugins").await;
    let classes: Vec<&str> =
        plugins.as_array().unwrap().iter().map(|p| p["class"].as_str().unwrap()).collect();
    assert_eq!(
        classes,
        [
            "org.apache.kafka.connect.file.FileStreamSinkConnector",
            "org.apache.kafka.connect.file.FileStreamSourceConnector"
        ]
    );
    let (_, all) = get("/connector-plugins?connectorsOnly=false").await;
    assert!(all.as_array().unwrap().iter().any(|plugin| plugin["type"] == "converter"));
    let (_, keys) = get("/connector-plugins/FileStreamSource/config").await;
    let file = keys.as_array().unwrap().iter().find(|key| key["name"] == "file").unwrap();
    assert_eq!((&file["type"], &file["required"]), (&json!("STRING"), &json!(true)));
    assert_eq!(get("/connector-plugins/Nothing/config").await.0, 404);

    let body = json!({ "connector.class": "FileStreamSink", "name": "a", "topics": "t" });
    let url = format!("{base}/connector-plugins/FileStreamSink/config/validate");
    let checked: Value = http.put(url).json(&body).send().await.unwrap().json().await.unwrap();
    assert_eq!(checked["error_count"], 1);
    assert_eq!(checked["name"], "org.apache.kafka.connect.file.FileStreamSinkConnector");
    let infos = checked["configs"].as_array().unwrap();
    let file = infos.iter().find(|info| info["value"]["name"] == "file").unwrap();
    assert_eq!(file["value"]["errors"].as_array().unwrap().len(), 1);
    worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn externally_managed_log_levels_are_unchanged() {
    let mut env = TestEnv::start().await;
    let root = env.get("/admin/loggers/Root").await;
    assert_eq!((root.0, &root.1["last_modified"]), (200, &Value::Null));
    assert_eq!(env.get("/admin/loggers").await, (200, json!({ "root": root.1 })));
    assert_eq!(env.get("/admin/loggers/connect").await, error(404, "Logger connect not found."));
    for path in ["/admin/loggers/root", "/admin/loggers/root?scope=cluster"] {
        let (status, response) = env.put(path, Some(json!({ "level": "DEBUG" }))).await;
        assert_eq!(status, 501);
        assert!(
            response["message"].as_str().unwrap().contains("set up its logging itself"),
            "{response}"
        );
    }
    let none = "Desired 'level' parameter was not specified in request.";
    assert_eq!(env.put("/admin/loggers/root", Some(json!({}))).await, error(400, none));
    let invalid = env.put("/admin/loggers/root", Some(json!({ "level": "LOUD" }))).await;
    assert_eq!(invalid, error(404, "invalid log level 'LOUD'."));
    env.stop_worker().await;
}

#[tokio::test]
async fn serves_admin_on_configured_listeners() {
    let served = async |listeners: &str| {
        let closed = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let mut config = WorkerConfig::local(&closed.to_string(), ".");
        config.properties.insert("admin.listeners".to_owned(), listeners.to_owned());
        let worker = Worker::start(config).await.unwrap();
        let status = |base: String| async move {
            let response = transport::http::plain()
                .build()
                .unwrap()
                .get(format!("{base}/admin/loggers"))
                .send()
                .await;
            response.map_or(0, |response| response.status().as_u16())
        };
        let statuses = (
            status(format!("http://{}", worker.rest_addr())).await,
            status(listeners.into()).await,
        );
        worker.shutdown().await;
        statuses
    };
    assert_eq!(served("").await, (404, 0));
    let free = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    assert_eq!(served(&format!("http://{free}")).await, (404, 200));
}
