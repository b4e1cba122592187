//! The directories of a worker, with a plugin that is compiled for the test.

use std::io::{Cursor, Write};

use axum::Router;
use connect_java::{WorkDir, plugins};
use serde_json::json;
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::process::Command;
use zip::write::SimpleFileOptions;

pub(crate) const CLASSES: [&str; 3] =
    ["CarelessSource$Settings", "CarelessSource", "CarelessSource$FailingTask"];

pub(crate) struct Pod {
    pub(crate) dir: TempDir,
    pub(crate) work: WorkDir,
}

impl Pod {
    /// Downloads plugins with these names and classes.
    pub(crate) async fn with_plugins(contents: &[(&str, &[&str])]) -> Self {
        let mut entries = Vec::new();
        for (name, classes) in contents {
            let jar = jar(classes);
            let checksum = hex::encode(ring::digest::digest(&ring::digest::SHA256, &jar));
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let url = format!("http://{}", listener.local_addr().unwrap());
            tokio::spawn(
                axum::serve(listener, Router::new().fallback(move || async { jar })).into_future(),
            );
            entries.push(
                serde_json::from_value(json!({"name": name, "url": url, "sha256": checksum}))
                    .unwrap(),
            );
        }
        let dir = TempDir::new().unwrap();
        test_install::java_connect::link_kafka_home(dir.path()).unwrap();
        let work = WorkDir::create(&dir.path().join("work dir")).unwrap();
        plugins::install(&entries, &dir.path().join("cache"), &work).await.unwrap();
        Self { dir, work }
    }

    pub(crate) fn command(&self, mode: &str) -> Command {
        let mut command = Command::new("sh");
        command.arg(self.work.script()).arg(mode).kill_on_drop(true);
        command.env("KAFKA_HOME", self.dir.path()).env("KAFKA_HEAP_OPTS", "-Xmx512m");
        command.env("KAFKA_OPTS", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC");
        command
    }
}

fn jar(classes: &[&str]) -> Vec<u8> {
    let source = include_str!("CarelessSource.java");
    let class_path = test_install::java_program(
        "CarelessSource",
        source,
        &["org.apache.kafka:connect-api:4.3.1"],
    )
    .unwrap();
    let (dir, _) = class_path.split_once(':').unwrap();
    let mut jar = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let mut add = |name: &str, content: &[u8]| {
        jar.start_file(name, SimpleFileOptions::default()).unwrap();
        jar.write_all(content).unwrap();
    };
    add("META-INF/services/org.apache.kafka.connect.source.SourceConnector", b"CarelessSource");
    for class in classes {
        add(&format!("{class}.class"), &std::fs::read(format!("{dir}/{class}.class")).unwrap());
    }
    jar.finish().unwrap().into_inner()
}
