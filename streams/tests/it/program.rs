//! `examples/custom-app`, which is built as an example of this crate.

use crate::reset::{in_time, remove_members};
use crate::support::Cluster;
use broker_testing::examples;
use client::ProducerRecord;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

fn program(cluster: &Cluster, command: &str) -> Command {
    let mut program = Command::new(examples::path("custom_app"));
    program.args([command, "--application-id=app"]).kill_on_drop(true);
    program.arg(format!("--bootstrap={}", cluster.bootstrap()));
    program
}

async fn wait_for_response(url: &str, text: &str) {
    let client = transport::http::plain().build().unwrap();
    loop {
        let response = client.get(url).send().await.unwrap().text().await.unwrap();
        if response.contains(text) {
            return;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn template_accepts_operator_flags_and_can_be_reset() {
    in_time(async {
        let cluster = Cluster::start().await;
        cluster.create(&[("lines", 2), ("anagram-counts", 1)]).await;
        cluster.produce(vec![ProducerRecord::new("lines", "Listen, silent river")]).await;
        let dir = tempfile::tempdir().unwrap();
        let mut command = program(&cluster, "streams");
        command.arg("--state-dir").arg(dir.path());
        command.args(["--admin-listen=127.0.0.1:0", "--query-listen=127.0.0.1:0"]);
        let mut worker = command.stderr(Stdio::piped()).spawn().unwrap();

        let mut log = BufReader::new(worker.stderr.take().unwrap()).lines();
        let mut line = String::new();
        while !line.contains("the Streams worker runs") {
            line = log.next_line().await.unwrap().unwrap_or_else(|| panic!("it ended: {line}"));
        }
        tokio::spawn(async move { while let Ok(Some(_)) = log.next_line().await {} });
        let address = |field| line.split_whitespace().find_map(|w| w.strip_prefix(field)).unwrap();
        wait_for_response(&format!("http://{}/readyz", address("admin=")), "ok\n").await;
        let row = format!("http://{}/stores/counts/keys/eilnst", address("queries="));
        wait_for_response(&row, "\"value\":2").await;

        let failed_reset = program(&cluster, "reset").output().await.unwrap();
        assert!(String::from_utf8_lossy(&failed_reset.stderr).contains("still has members"));
        assert_eq!(failed_reset.status.code(), Some(1));
        let pid = worker.id().unwrap().to_string();
        assert!(
            Command::new("sh")
                .args(["-c", &format!("kill -TERM {pid}")])
                .status()
                .await
                .unwrap()
                .success()
        );
        assert!(worker.wait().await.unwrap().success());
        assert_eq!(cluster.latest("anagram-counts").await.0["eilnst"], 2);

        remove_members(&cluster).await;
        // The dry run must not delete anything it lists.
        for flags in [&["--dry-run"][..], &[]] {
            let output = program(&cluster, "reset").args(flags).output().await.unwrap();
            let listed = String::from_utf8_lossy(&output.stdout);
            assert!(listed.contains("delete app-counts-changelog\n"), "{output:?}");
        }
        cluster.shutdown().await;
    })
    .await;
}

#[test]
fn template_manifest_depends_on_this_crate() {
    let manifest = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/custom-app/Cargo.toml");
    let arguments = ["metadata", "--no-deps", "--offline", "--format-version=1", "--manifest-path"];
    let output =
        std::process::Command::new(env!("CARGO")).args(arguments).arg(manifest).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    let dependencies = metadata["packages"][0]["dependencies"].as_array().unwrap();
    let streams = dependencies.iter().find(|one| one["name"] == "streams").unwrap();
    assert_eq!(streams["path"], env!("CARGO_MANIFEST_DIR"));
}
