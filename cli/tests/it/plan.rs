//! `vltava plan` against a running platform.

use crate::process::{Process, run_ok, vltava};

#[test]
fn reports_changes_in_output_and_exit_code_without_applying() {
    let up = Process::up(["--ephemeral"]);
    let kafka = up.bootstrap();
    let dir = tempfile::tempdir().expect("create a temporary directory");
    let file = dir.path().join("topics.yaml");
    let plan = |spec: &str| {
        let text = format!(
            "apiVersion: vltava.dev/v1alpha1\nkind: Topic\nmetadata: {{name: lines}}\nspec:\n  clusterRef: {{name: local}}\n{spec}"
        );
        std::fs::write(&file, text).expect("a file");
        let path = dir.path().to_str().expect("a path");
        let output = vltava(&["plan", "-f", path, "-b", &kafka]);
        (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
    };

    let (code, output) = plan("  partitions: 3\n");
    assert_eq!(code, Some(3), "{output}");
    assert!(output.starts_with("+ Topic/lines\n    partitions: 3\n"), "{output}");
    let topics = run_ok(&["topic", "list", "-b", &kafka], "");
    assert!(!topics.contains("lines"), "{topics}");

    run_ok(&["topic", "create", "lines", "-p", "3", "-b", &kafka], "");
    let (code, output) = plan("  partitions: 3\n");
    assert_eq!((code, output.contains("1 unchanged")), (Some(0), true), "{output}");

    let (code, output) = plan("  partitions: 4\n  config: {retention.ms: 1000}\n");
    assert_eq!(code, Some(3), "{output}");
    assert!(output.contains("partitions: 3 -> 4"), "{output}");
    let described = run_ok(&["topic", "describe", "lines", "-b", &kafka], "");
    assert!(!described.contains("retention.ms"), "{described}");

    let (code, output) = plan("  partitions: 3\n  replicas: 3\n");
    assert_eq!(code, Some(4), "{output}");
    assert!(output.contains("topics.yaml:7: 3 replicas need as many brokers"), "{output}");
    let unreachable = vltava(&["plan", "-f", "no-such-dir", "-b", &kafka]);
    assert_eq!(unreachable.status.code(), Some(1));
}
