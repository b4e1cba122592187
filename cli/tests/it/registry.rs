//! A SchemaRegistry under `vltava up`, in a build with the feature `registry` and in one without.

use crate::process::{Example, vltava};

#[test]
fn registry_runs_or_error_gives_build_command() {
    let example = Example::copy("orders");
    let file = example.path("cluster.yaml").display().to_string();
    let ports = ["--kafka-port=0", "--connect-port=0", "--registry-port=0"];
    let output = vltava(&[&["up", "--once", "--ephemeral", "-f", &file], &ports[..]].concat());
    let stderr = String::from_utf8_lossy(&output.stderr);
    let (code, text) = if cfg!(feature = "registry") {
        (0, "SchemaRegistry/demo Ready: REST at http://127.0.0.1:")
    } else {
        (1, "--bin vltava --features=registry`")
    };
    assert_eq!(output.status.code(), Some(code), "{stderr}");
    assert!(stderr.contains(text), "{stderr}");
}
