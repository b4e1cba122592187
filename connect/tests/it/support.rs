//! An in-process broker and worker, with test helpers.

use std::collections::BTreeMap;
use std::future::Future;
use std::path::{Path, PathBuf};
use std::time::Duration;

use broker_testing::TestBroker;
use client::{AutoOffsetReset, Client, ClientConfig, Consumer, ConsumerConfig, ConsumerRecord};
use connect::{Herder, Idle, Worker, WorkerConfig, WorkerHandle};
use reqwest::Method;
use serde_json::Value;
use tempfile::TempDir;

/// Timeout for any test operation.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

/// A broker, and one worker at a time on it.
pub(crate) struct TestEnv {
    dir: TempDir,
    broker: TestBroker,
    worker: Option<WorkerHandle>,
    /// A separate runtime for a killable worker.
    killable_runtime: Option<tokio::runtime::Runtime>,
    pub(crate) flush_interval_ms: u32,
    http: reqwest::Client,
}

impl TestEnv {
    pub(crate) async fn start() -> TestEnv {
        let mut env = TestEnv::without_worker().await;
        env.start_worker().await;
        env
    }

    pub(crate) async fn without_worker() -> TestEnv {
        TestEnv::with_broker_configs(&[]).await
    }

    /// Starts a platform without a worker.
    pub(crate) async fn with_broker_configs(configs: &[(&str, &str)]) -> TestEnv {
        // `RUST_LOG=connect=debug` shows what a test's worker does.
        let filter = tracing_subscriber::EnvFilter::from_default_env();
        let _ = tracing_subscriber::fmt().with_env_filter(filter).with_test_writer().try_init();
        let dir = TempDir::new().unwrap();
        std::fs::create_dir(dir.path().join("files")).unwrap();
        let http = transport::http::plain().build().unwrap();
        let broker = TestBroker::start(configs).await;
        TestEnv { dir, broker, worker: None, killable_runtime: None, flush_interval_ms: 100, http }
    }

    pub(crate) async fn start_broker(&mut self) {
        self.broker.restart().await;
    }

    pub(crate) async fn stop_broker(&mut self) {
        self.broker.stop().await;
    }

    pub(crate) fn bootstrap(&self) -> String {
        self.broker.bootstrap()
    }

    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.dir.path().join("files").join(name)
    }

    pub(crate) fn worker_config(&self) -> WorkerConfig {
        let mut config = WorkerConfig::local(&self.bootstrap(), self.dir.path().join("files"));
        config.offset_partitions = 2;
        config.status_partitions = 1;
        config.properties = BTreeMap::from([
            ("offset.flush.interval.ms".to_owned(), self.flush_interval_ms.to_string()),
            ("value.converter".to_owned(), "String".to_owned()),
            ("key.converter".to_owned(), "String".to_owned()),
        ]);
        config
    }

    pub(crate) async fn start_worker(&mut self) {
        self.start_worker_with(self.worker_config()).await;
    }

    pub(crate) async fn start_worker_with(&mut self, config: WorkerConfig) {
        let worker = Worker::start(config).await.unwrap();
        worker.herder().ready().await.unwrap();
        self.worker = Some(worker);
    }

    pub(crate) async fn start_standalone_worker(&mut self) {
        let offsets = self.dir.path().join("connect.offsets");
        let worker = Worker::start_standalone(self.worker_config(), &offsets).await.unwrap();
        worker.run_connectors();
        worker.herder().ready().await.unwrap();
        self.worker = Some(worker);
    }

    /// Starts a worker that [`TestEnv::kill_worker`] can kill.
    pub(crate) async fn start_killable_worker(&mut self) {
        let killable_runtime = tokio::runtime::Runtime::new().unwrap();
        let config = self.worker_config();
        let worker = killable_runtime.spawn(async move {
            let worker = Worker::start(config).await.unwrap();
            worker.herder().ready().await.unwrap();
            worker
        });
        self.worker = Some(worker.await.unwrap());
        self.killable_runtime = Some(killable_runtime);
    }

    /// Kills the worker without committing or closing anything.
    pub(crate) fn kill_worker(&mut self) {
        let killable_runtime = self.killable_runtime.take().unwrap();
        // Use a separate thread, since a runtime must not block inside another.
        std::thread::spawn(move || killable_runtime.shutdown_timeout(TIMEOUT)).join().unwrap();
        self.worker = None;
    }

    pub(crate) async fn stop_worker(&mut self) {
        if let Some(worker) = self.worker.take() {
            worker.shutdown().await;
        }
    }

    pub(crate) fn herder(&self) -> Herder {
        self.worker.as_ref().unwrap().herder()
    }

    pub(crate) fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.worker.as_ref().unwrap().rest_addr())
    }

    /// Sends a request and returns the status and body (null if empty).
    pub(crate) async fn request(
        &self,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> (u16, Value) {
        let mut request = self.http.request(method, self.url(path));
        if let Some(body) = body {
            request = request.json(&body);
        }
        let response = request.send().await.unwrap();
        let status = response.status().as_u16();
        let bytes = response.bytes().await.unwrap();
        let body =
            if bytes.is_empty() { Value::Null } else { serde_json::from_slice(&bytes).unwrap() };
        (status, body)
    }

    pub(crate) async fn get(&self, path: &str) -> (u16, Value) {
        self.request(Method::GET, path, None).await
    }

    pub(crate) async fn put(&self, path: &str, body: Option<Value>) -> (u16, Value) {
        self.request(Method::PUT, path, body).await
    }

    pub(crate) async fn wait_until_idle(&self, name: &str) {
        let herder = self.herder();
        eventually(name, || async {
            match herder.idle(name).await.unwrap() {
                Idle::Idle => Ok(()),
                other => Err(format!("{other:?}")),
            }
        })
        .await;
    }

    /// Waits until a connector (`None`) or one of its tasks has a state.
    pub(crate) async fn wait_for_state(
        &self,
        name: &str,
        task: Option<usize>,
        state: &str,
    ) -> Value {
        eventually(name, || async {
            let (_, status) = self.get(&format!("/connectors/{name}/status")).await;
            let part = match task {
                None => &status["connector"],
                Some(task) => &status["tasks"][task],
            };
            if part["state"] == state { Ok(part.clone()) } else { Err(status.to_string()) }
        })
        .await
    }

    pub(crate) async fn wait_for_lines(&self, file: &str, lines: &[&str]) {
        let path = self.file(file);
        let expected: String = lines.iter().map(|line| format!("{line}\n")).collect();
        eventually(file, || async {
            let text = std::fs::read_to_string(&path).unwrap_or_default();
            if text == expected { Ok(()) } else { Err(text) }
        })
        .await;
    }

    pub(crate) fn client(&self) -> Client {
        Client::new(ClientConfig::new(&self.bootstrap()))
    }

    /// Produces values to a single-partition topic, creating it if needed.
    pub(crate) async fn produce(&self, topic: &'static str, values: &[Option<&'static str>]) {
        let client = self.client();
        client
            .admin()
            .create_topics(vec![client::NewTopic::new(topic).with_partitions(1)])
            .await
            .unwrap();
        let producer = client::Producer::new(&client, client::ProducerConfig::default());
        for value in values {
            let record = client::ProducerRecord {
                topic: topic.into(),
                value: value.map(Into::into),
                ..Default::default()
            };
            producer.send(record).await.unwrap().await.unwrap();
        }
        producer.close().await.unwrap();
    }

    pub(crate) async fn create(&self, name: &str, config: Value) {
        let (status, response) =
            self.put(&format!("/connectors/{name}/config"), Some(config)).await;
        assert_eq!(status, 201, "{response}");
    }

    pub(crate) async fn records(&self, topic: &'static str, count: usize) -> Vec<ConsumerRecord> {
        let client = self.client();
        eventually(topic, || async {
            let described = client.admin().describe_topics(&[topic.to_owned()]).await.unwrap();
            if described[0].error.is_none() { Ok(()) } else { Err("no topic".to_owned()) }
        })
        .await;
        let config = ConsumerConfig {
            auto_offset_reset: AutoOffsetReset::Earliest,
            ..ConsumerConfig::default()
        };
        let consumer = Consumer::new(&client, config);
        consumer.assign(vec![client::TopicPartition::new(topic, 0)]);
        let read = async {
            let mut records = Vec::new();
            while records.len() < count {
                records.extend(consumer.poll(Duration::from_millis(200)).await.unwrap());
            }
            records
        };
        let records = tokio::time::timeout(TIMEOUT, read).await.unwrap();
        consumer.close().await;
        records
    }
}

/// Retries until success. Panics with the last error on timeout.
pub(crate) async fn eventually<T, F>(what: &str, mut attempt: impl FnMut() -> F) -> T
where
    F: Future<Output = Result<T, String>>,
{
    let deadline = tokio::time::Instant::now() + TIMEOUT;
    loop {
        match attempt().await {
            Ok(value) => return value,
            Err(error) if tokio::time::Instant::now() > deadline => panic!("{what}: {error}"),
            Err(_) => tokio::time::sleep(Duration::from_millis(20)).await,
        }
    }
}

pub(crate) fn append(path: &Path, text: &str) {
    use std::io::Write;
    let mut file = std::fs::File::options().append(true).create(true).open(path).unwrap();
    file.write_all(text.as_bytes()).unwrap();
}
