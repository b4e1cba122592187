//! Offset file compatibility with Kafka's `FileOffsetBackingStore`.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use broker_testing::TestBroker;
use connect::herder::PutMode;
use connect::{Idle, Worker, WorkerConfig};

const TIMEOUT: Duration = Duration::from_secs(60);

/// Runs `Offsets.java`, and returns the positions that it prints.
fn kafka(file: &Path, arguments: &[&str]) -> Vec<String> {
    let classpath = std::env::var("KAFKA_CLASSPATH")
        .expect("KAFKA_CLASSPATH must name Kafka's jars, with connect-runtime");
    let output = Command::new("java")
        .args(["-XX:TieredStopAtLevel=1", "-cp", &classpath])
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/peers/Offsets.java"))
        .arg(file)
        .args(arguments)
        .stderr(Stdio::inherit())
        .output()
        .expect("a JDK must be installed, with `java` on the PATH");
    assert!(output.status.success(), "Offsets.java failed");
    let lines = std::str::from_utf8(&output.stdout).unwrap().lines();
    lines.filter_map(|line| line.strip_prefix("position ")).map(str::to_owned).collect()
}

#[tokio::test]
async fn offset_file_interoperates_with_kafka() {
    let dir = tempfile::tempdir().unwrap();
    let offsets = dir.path().join("connect.offsets");
    std::fs::write(dir.path().join("in.txt"), "old\nnew\n").unwrap();
    // More entries than a HashMap's initial bucket count.
    let others: Vec<String> = (0..40).map(|number| format!("{number}.txt={number}")).collect();
    let mut arguments = vec!["in.txt=4", "removed.txt=1", "removed.txt="];
    arguments.extend(others.iter().map(String::as_str));
    kafka(&offsets, &arguments);

    let broker = TestBroker::start(&[]).await;
    let config = WorkerConfig::local(&broker.bootstrap(), dir.path());
    let worker = Worker::start_standalone(config, &offsets).await.unwrap();
    worker.run_connectors();
    let herder = worker.herder();
    herder.ready().await.unwrap();
    let source = [("connector.class", "FileStreamSource"), ("file", "in.txt"), ("topic", "lines")];
    let source = source.map(|(key, value)| (key.to_owned(), value.to_owned()));
    herder.put_config("source", source.into(), PutMode::Create, None).await.unwrap();
    let read_to_end = async {
        while !matches!(herder.idle("source").await.unwrap(), Idle::Idle) {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, read_to_end).await.unwrap();
    worker.shutdown().await;

    let client = client::Client::new(client::ClientConfig::new(&broker.bootstrap()));
    let latest = [(client::TopicPartition::new("lines", 0), client::OffsetSpec::Latest)];
    let ends = client.admin().list_offsets(&latest).await;
    let ends: Vec<i64> = ends.into_iter().map(|(_, end)| end.unwrap().offset).collect();
    assert_eq!(ends, [1], "only the new line is sent");
    assert_eq!(kafka(&offsets, &["in.txt", "removed.txt", "39.txt"]), ["8", "null", "39"]);
}
