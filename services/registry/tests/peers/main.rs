//! Compatibility tests with Confluent's Python client and Apache Avro's checker.
//!
//! `LIBRDKAFKA_PYTHON` names a Python that has `confluent-kafka[avro,json,protobuf]` and `avro`.

#[path = "../it/support.rs"]
mod support;

use support::Cluster;

/// Runs a script in this directory against a new registry and returns its output.
async fn python(script: &str) -> String {
    let python = std::env::var("LIBRDKAFKA_PYTHON").expect(
        "LIBRDKAFKA_PYTHON must name a Python with confluent-kafka[avro,json,protobuf] and avro",
    );
    let cluster = Cluster::start().await;
    let (_registry, api) = cluster.registry().await;
    let mut command = tokio::process::Command::new(python);
    // Without -B, Python writes bytecode caches into the repository.
    command.arg("-B");
    command.arg(format!("{}/tests/peers/{script}", env!("CARGO_MANIFEST_DIR"))).arg(&api.url);
    let output = command.env("no_proxy", "127.0.0.1").kill_on_drop(true).output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[tokio::test]
async fn interoperates_with_confluent_serdes() {
    assert_eq!(python("serializers.py").await, "avro\njson\nprotobuf\nadministration\n");
}

#[tokio::test]
async fn compatibility_matches_apache_avro() {
    let output = python("avro_compatibility.py").await;
    let counts: Vec<u32> = output.split_whitespace().map(|count| count.parse().unwrap()).collect();
    assert!(counts.len() == 2 && counts.iter().all(|count| *count >= 200), "yes and no: {output}");
}
