//! `vltava canary`.

use std::process::Command;

use rustix::process::Signal;

use crate::process::{Example, Process, run_ok};

#[test]
fn probes_the_cluster_of_the_manual() {
    let page = include_str!("../../../docs/guides/operate/canary.md");
    let yaml = page.split("```").find_map(|block| block.strip_prefix("yaml")).unwrap();
    let example = Example::copy("wordcount");
    example.write("canary.yaml", yaml);
    let up = Process::up(["--ephemeral", "-f", example.path("canary.yaml").to_str().unwrap()]);
    up.wait_for("run `vltava canary`");

    let mut command = Command::new(env!("CARGO_BIN_EXE_vltava"));
    command.args(["canary", "-b", &up.bootstrap(), "--listen=127.0.0.1:0", "--interval-ms=100"]);
    let canary = Process::spawn(command);
    let line = canary.wait_for("the canary serves");
    let url = format!("http://{}/metrics", line.rsplit_once('=').unwrap().1);
    example.wait_until(&canary, "successful probe", |_| {
        run_ok(&["http", &url], "").contains(r#"vltava_canary_available{broker="0"} 1"#)
    });
    // The operator grants access to this name.
    run_ok(&["topic", "describe", crds::cluster::canary::TOPIC, "-b", &up.bootstrap()], "");
    canary.signal(Signal::TERM);
    assert!(canary.wait().0.success());
}
