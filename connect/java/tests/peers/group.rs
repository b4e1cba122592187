//! Two workers behind their proxies, on a cluster with TLS and ACLs.

use std::fs::{self, File};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use broker_testing::certificates::{Properties, with};
use broker_testing::protected::ProtectedBroker;
use client::{Client, ClientConfig, ClientSecurity};
use connect::WorkerConfig;
use connect::foreign::{ForeignWorker, Redacted};
use connect_java::{launch, proxy};
use security::Principal;
use security::acl::{Acl, Operation, ResourceType};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::process::Child;
use tokio_util::sync::CancellationToken;

use crate::pod::{CLASSES, Pod};

const TIMEOUT: Duration = Duration::from_mins(5);
const NO_BODY: &Value = &Value::Null;

struct Worker {
    address: SocketAddr,
    jvm: Child,
    pod: Pod,
}

impl Worker {
    async fn start(cluster: &ProtectedBroker, secrets: &str) -> Self {
        let pod = Pod::with_plugins(&[("careless", &CLASSES)]).await;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let java_port =
            TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap().port();
        let settings = [
            ("config.providers", "dir"),
            (
                "config.providers.dir.class",
                "org.apache.kafka.common.config.provider.DirectoryConfigProvider",
            ),
            ("config.providers.dir.param.allowed.paths", secrets),
            // Tasks then send signed requests to fence their predecessors.
            ("exactly.once.source.support", "enabled"),
            ("plugin.discovery", "service_load"),
            ("offset.storage.partitions", "1"),
            ("status.storage.partitions", "1"),
        ];
        let config = WorkerConfig {
            rest_listen: address,
            properties: with(cluster.worker_configs("worker"), &settings),
            ..WorkerConfig::local(&cluster.broker.bootstrap(), pod.dir.path())
        };
        let foreign = ForeignWorker::new(config).unwrap();
        launch::configure(&foreign, java_port, &pod.work).await.unwrap();
        tokio::spawn(proxy::serve(foreign, listener, java_port, CancellationToken::new()).unwrap());
        let log = File::create(pod.dir.path().join("log")).unwrap();
        let jvm = pod.command("worker").stdout(log).spawn().unwrap();
        let worker = Self { address, jvm, pod };
        // A starting worker must not claim that it has no connectors.
        worker.expect(&cluster.client_configs("worker"), "GET /connectors", NO_BODY, 200).await;
        worker.wait_for(&cluster.authority.trust(), "GET /health", "\"healthy\"").await;
        worker
    }

    /// Repeats `METHOD PATH` until `is_final` accepts the response. No response may have a secret.
    async fn send(
        &self,
        user: &Properties,
        line: &str,
        body: &Value,
        is_final: impl Fn(u16, &str) -> bool,
    ) -> (u16, String) {
        let (method, path) = line.split_once(' ').unwrap();
        let http = transport::http::client(user).unwrap().build().unwrap();
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let request =
                http.request(method.parse().unwrap(), format!("https://{}{path}", self.address));
            let request = if body.is_null() { request } else { request.json(body) };
            let response = request.send().await.unwrap();
            let status = response.status().as_u16();
            let text = response.text().await.unwrap();
            assert!(!text.contains("s3cret"), "{line}: {text}");
            if is_final(status, &text) {
                return (status, text);
            }
            assert!(Instant::now() < deadline, "{}\n{line}: {text}", self.log());
            tokio::time::sleep(Duration::from_millis(300)).await;
        }
    }

    async fn expect(&self, user: &Properties, line: &str, body: &Value, expected: u16) -> String {
        let is_final =
            |status, text: &str| !matches!(status, 409 | 503) && !text.contains("rebalance");
        let (status, text) = self
            .send(user, line, body, |status, text| status == expected || is_final(status, text))
            .await;
        assert_eq!(status, expected, "{line}: {text}");
        text
    }

    async fn wait_for(&self, user: &Properties, line: &str, expected: &str) {
        self.send(user, line, NO_BODY, |_, text| text.contains(expected)).await;
    }

    fn log(&self) -> String {
        fs::read_to_string(self.pod.dir.path().join("log")).unwrap()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn secured_workers_forward_requests_enforce_acls_and_hide_secrets() {
    let cluster = ProtectedBroker::start(&[]).await;
    let security = ClientSecurity::from_properties(&cluster.client_configs("admin")).unwrap();
    let client = Client::with_security(ClientConfig::new(&cluster.broker.bootstrap()), security);
    let acls =
        [("viewer", Operation::Read), ("editor", Operation::All)].map(|(user, operation)| {
            Acl::allow(&Principal::user(user), operation, ResourceType::Group, "*")
        });
    client.admin().create_acls(&acls).await.unwrap();
    let editor = cluster.client_configs("editor");
    let secrets = TempDir::new().unwrap();
    fs::write(secrets.path().join("account"), "mounted-s3cret").unwrap();
    let secrets = secrets.path().to_str().unwrap();
    let mut leader = Worker::start(&cluster, secrets).await;
    let follower = Worker::start(&cluster, secrets).await;

    // Each worker gets one connector and one task, so the follower sends both signed requests.
    let config = json!({
        "connector.class": "CarelessSource",
        "phrase": "inline-s3cret",
        "account": format!("${{dir:{secrets}:account}}"),
    });
    follower.expect(&editor, "PUT /connectors/a/config", &config, 201).await;
    follower
        .expect(&editor, "POST /connectors", &json!({"name": "b", "config": config}), 201)
        .await;
    for line in ["GET /connectors/a/status", "GET /connectors/b/tasks/0/status"] {
        follower.wait_for(&editor, line, "says [hidden] of length 13").await;
    }
    for worker in [&leader, &follower] {
        worker.wait_for(&cluster.authority.trust(), "GET /metrics", "state=\"FAILED\"} 1").await;
    }

    check_access(&cluster, &follower).await;
    check_rejected_configs(&follower, &editor, &config).await;
    check_hidden_secrets([&follower, &leader], &editor, &config).await;

    leader.jvm.kill().await.unwrap();
    leader.expect(&editor, "GET /health", NO_BODY, 503).await;
    follower.send(&editor, "PUT /connectors/a/stop", NO_BODY, |status, _| status == 204).await;
    follower.expect(&editor, "GET /connectors/a/offsets", NO_BODY, 200).await;
    follower.expect(&editor, "DELETE /connectors/a", NO_BODY, 204).await;
}

async fn check_access(cluster: &ProtectedBroker, worker: &Worker) {
    let [viewer, editor, stranger] =
        ["viewer", "editor", "stranger"].map(|user| cluster.client_configs(user));
    for (user, line, status) in [
        (&cluster.authority.trust(), "GET /connectors", 401),
        (&stranger, "GET /connectors", 403),
        (&viewer, "GET /", 200),
        (&viewer, "GET /admin/loggers/", 200),
        (&viewer, "GET /connectors/a/config", 403),
        (&viewer, "GET /connectors?expand=info", 403),
        (&viewer, "GET /connectors/a;/status", 404),
        (&viewer, "PUT /connectors/a/pause", 403),
        (&viewer, "PUT /connectors/a/fence", 403),
        (&editor, "PUT /connectors/a/fence", 400),
        (&editor, "GET /application.wadl", 404),
        (&editor, "POST /connectors/a/tasks/0/restart", 204),
        (&editor, "POST /connectors/b/tasks/0/restart", 204),
    ] {
        worker.expect(user, line, NO_BODY, status).await;
    }
    for line in ["GET /connectors/a/status", "GET /connectors?expand=status"] {
        worker.wait_for(&viewer, line, Redacted::NOTICE).await;
    }
}

async fn check_rejected_configs(worker: &Worker, editor: &Properties, valid: &Value) {
    for (key, value, expected) in [
        ("connector.class", "FileStreamSource", "spec.plugins"),
        ("config.providers", "file", "only the worker"),
        ("topic", "connect-configs", "reserved"),
        ("producer.override.ssl.keystore.location", "key", "Allowlist"),
        ("tasks.max", valid["account"].as_str().unwrap(), "tasks.max"),
    ] {
        let text =
            worker.expect(editor, "PATCH /connectors/a/config", &json!({key: value}), 400).await;
        assert!(text.contains(expected), "{text}");
    }
    let mut config = valid.clone();
    config["tasks.max"] =
        json!(format!("${{dir:{}/work dir:worker.properties}}", worker.pod.dir.path().display()));
    let text = worker.expect(editor, "PUT /connectors/a/config", &config, 400).await;
    assert!(!text.contains("keystore"), "{text}");
}

async fn check_hidden_secrets(workers: [&Worker; 2], editor: &Properties, original: &Value) {
    let [worker, _] = workers;
    let mut config = original.clone();
    config["phrase"] = json!("[hidden]");
    let updates = || worker.log().matches("Connector a config updated").count();
    let updates_before = updates();
    for (line, body) in [
        ("GET /connectors?expand=info&expand=status", NO_BODY),
        ("GET /connectors/a", NO_BODY),
        ("GET /connectors/a/config", NO_BODY),
        ("GET /connectors/a/tasks", NO_BODY),
        ("PUT /connector-plugins/CarelessSource/config/validate", original),
        ("PUT /connectors/a/config", original),
        ("PUT /connectors/a/config", &config),
    ] {
        let text = worker.expect(editor, line, body, 200).await;
        assert!(text.contains("[hidden]"), "{line}: {text}");
    }
    config["account"] = json!("guest");
    worker.expect(editor, "PUT /connectors/a/config", &config, 200).await;
    // The task has the previous account at first, and keeps the password that was sent as hidden.
    let is_applied = || workers.iter().any(|it| it.log().contains("guest says inline-s3cret"));
    worker.send(editor, "GET /connectors/a/tasks", NO_BODY, |_, _| is_applied()).await;
    assert_eq!(updates(), updates_before + 1, "an unchanged configuration is not written");
}
