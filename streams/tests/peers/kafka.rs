//! Runs cases with Kafka Streams, all in one JVM: a line of JSON in for each, and a line out.

use crate::case::{Case, Results};
use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdout, Command, Stdio};
use tempfile::TempDir;

pub(crate) struct Kafka {
    java: Child,
    responses: Lines<BufReader<ChildStdout>>,
    _state: TempDir,
}

impl Kafka {
    pub(crate) fn start() -> Kafka {
        let classpath = std::env::var("KAFKA_CLASSPATH")
            .expect("KAFKA_CLASSPATH must name Kafka's jars, with kafka-streams-test-utils");
        // The driver syncs its files after every record.
        let state = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
        let mut java = Command::new("java")
            .args(["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", &classpath])
            .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/peers/Topologies.java"))
            .arg(state.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("a JDK must be installed, with `java` on the PATH");
        let responses = BufReader::new(java.stdout.take().unwrap()).lines();
        Kafka { java, responses, _state: state }
    }

    pub(crate) fn run(&mut self, case: &Case) -> Result<Results, String> {
        let line = serde_json::to_string(case).unwrap() + "\n";
        self.java.stdin.as_mut().unwrap().write_all(line.as_bytes()).unwrap();
        let response = self.responses.find_map(|line| {
            line.unwrap().strip_prefix("answer ").map(|json| serde_json::from_str(json).unwrap())
        });
        response.expect("Topologies.java has ended")
    }
}

impl Drop for Kafka {
    /// Waiting closes the JVM's stdin, which makes it exit.
    fn drop(&mut self) {
        self.java.wait().unwrap();
    }
}
