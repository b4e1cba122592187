//! Runs the documented commands against the proxy of `vltava up`.

use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use e2e::process;
use e2e::vltava::{self, Server};

const PAGE: &str = include_str!("../../../../../docs/guides/connect/rest-proxy.md");
const REGISTRY: &str = include_str!("../../../../../examples/orders/cluster.yaml");

fn up(dir: &Path, more: &[&str]) -> Result<Server> {
    let mut command =
        vltava::command(["up", "--kafka-port=0", "--connect-port=0", "--registry-port=0"])?;
    command.args(more).current_dir(dir);
    Server::start(command, &dir.join("up.log"))
}

#[test]
fn documented_commands_print_documented_output() -> Result<()> {
    let dir = tempfile::tempdir()?;
    std::fs::write(dir.path().join("cluster.yaml"), REGISTRY)?;
    let up = up(dir.path(), &["--rest-port=0", "-f", "cluster.yaml"])?
        .wait_for_log("SchemaRegistry/demo Ready")?;
    let log = up.log();
    let url = log
        .lines()
        .find_map(|line| line.strip_prefix("REST proxy "))
        .with_context(|| log.clone())?;
    let script = PAGE
        .split("```sh")
        .nth(1)
        .and_then(|rest| rest.split("```").next())
        .context("no example")?;
    let script = script.replace("http://127.0.0.1:8082", url);
    let printed =
        process::run(Command::new("bash").args(["-ec", &script]).env("no_proxy", "*"), "")?;
    for expected in script.lines().filter_map(|line| line.strip_prefix("# → ")) {
        ensure!(printed.contains(expected), "{expected} is not in {printed}");
    }
    ensure!(!printed.contains("\"message\""), "{printed}");
    up.terminate()
}

#[test]
fn up_continues_when_default_port_is_in_use() -> Result<()> {
    // If binding fails, the port is already in use.
    let _taken = TcpListener::bind("127.0.0.1:8082");
    let dir = tempfile::tempdir()?;
    up(dir.path(), &[])?.wait_for_log("no REST proxy: 127.0.0.1:8082 is taken")?.terminate()
}
