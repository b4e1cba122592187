//! Compatibility tests with Apicurio Registry and Flink's Avro serializers. `cargo xtask registry`
//! installs them and runs these tests.

#[path = "../it/support.rs"]
mod support;

use std::process::Stdio;
use std::time::Duration;

use support::Cluster;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

const TESTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests");
const START_TIMEOUT: Duration = Duration::from_secs(180);

fn installed(variable: &str) -> String {
    std::env::var(variable).unwrap_or_else(|_| panic!("`cargo xtask registry` sets {variable}"))
}

async fn output(command: &mut Command) -> String {
    let output = command.kill_on_drop(true).output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Starts Apicurio on a free port. Returns its process and the URL of its copy of Confluent's API.
async fn apicurio() -> (Child, String) {
    let mut command = Command::new(installed("APICURIO_JAVA"));
    command.args(["-XX:TieredStopAtLevel=1", "-Dquarkus.log.console.json=false"]);
    command.args(["-Dquarkus.http.host=127.0.0.1", "-Dquarkus.http.port=0"]);
    command.args(["-jar", &installed("APICURIO_JAR")]);
    let mut process = command.stdout(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
    let mut log = BufReader::new(process.stdout.take().unwrap()).lines();
    let port = async {
        loop {
            let line = log.next_line().await.unwrap().expect("Apicurio ended before it listened");
            if let Some((_, rest)) = line.split_once("Listening on: http://127.0.0.1:") {
                break rest.chars().take_while(char::is_ascii_digit).collect::<String>();
            }
        }
    };
    let port = tokio::time::timeout(START_TIMEOUT, port).await.expect("Apicurio does not listen");
    // Apicurio would block on a full pipe.
    tokio::spawn(
        async move { tokio::io::copy(&mut log.into_inner(), &mut tokio::io::sink()).await },
    );
    (process, format!("http://127.0.0.1:{port}/apis/ccompat/v6"))
}

#[tokio::test]
async fn compatibility_differs_from_apicurio_only_by_known_rules() {
    let cluster = Cluster::start().await;
    let (_registry, api) = cluster.registry().await;
    let (_apicurio, url) = apicurio().await;
    let mut python = Command::new(installed("LIBRDKAFKA_PYTHON"));
    python.args(["-B", &format!("{TESTS}/java/compatibility.py"), &api.url, &url]);
    let counts = output(python.env("PYTHONPATH", format!("{TESTS}/peers"))).await;
    assert_eq!(counts, include_str!("compatibility.txt"));
}

#[tokio::test]
async fn interoperates_with_flink_serdes() {
    let cluster = Cluster::start().await;
    let (_registry, api) = cluster.registry().await;
    let mut java = Command::new("java");
    java.args(["-cp", &installed("FLINK_CLASSPATH"), &format!("{TESTS}/java/Serializers.java")]);
    assert_eq!(output(java.arg(&api.url)).await, "records\nrefusal\nadministration\n");
}
