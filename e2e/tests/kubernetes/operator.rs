//! Installs the operator's chart once for all tests.

pub(crate) mod fail_points;

use std::process::Command;
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use e2e::kubectl::{Pod, kubectl, repository};
use e2e::{process, wait};
use serde_json::Value;

pub(crate) const NAMESPACE: &str = "vltava-system";

const DEADLINE: Duration = Duration::from_secs(150);

/// The README's command, which finds the chart's default image in the project's kind cluster.
pub(crate) const IN_README: &str =
    "helm install vltava charts/vltava --namespace vltava-system --create-namespace";

/// Installs as in the README, then switches to the image under test.
pub(crate) fn installed() -> Result<()> {
    static RESULT: OnceLock<Result<(), String>> = OnceLock::new();
    let result = RESULT.get_or_init(|| {
        install_as_documented().and_then(|()| install(&[])).map_err(|error| format!("{error:#}"))
    });
    result.clone().map_err(|error| anyhow!(error))
}

fn install_as_documented() -> Result<()> {
    let readme = std::fs::read_to_string(repository("README.md"))?;
    ensure!(readme.contains(&format!("\n$ {IN_README}\n")), "the README installs it otherwise");
    let releases = ["list", "--short", "--namespace", NAMESPACE];
    if process::run(Command::new("helm").args(releases), "")?.lines().any(|name| name == "vltava") {
        return Ok(());
    }
    let words: Vec<&str> = IN_README.split(' ').collect();
    process::run(Command::new(words[0]).args(&words[1..]).current_dir(repository("")), "")?;
    in_namespace(&["rollout", "status", "deployment/vltava", "--timeout", "150s"])?;
    Ok(())
}

/// `helm upgrade --install`, which waits until the operator is ready.
fn install(more: &[&str]) -> Result<()> {
    let image = std::env::var("VLTAVA_IMAGE")
        .context("VLTAVA_IMAGE names no image: run `cargo xtask test --all`")?;
    let (repository_of_image, tag) = image.rsplit_once(':').context("the image has no tag")?;
    let mut command = Command::new("helm");
    command.args(["upgrade", "--install", "vltava"]).arg(repository("charts/vltava"));
    command.args(["--namespace", NAMESPACE, "--create-namespace", "--wait", "--timeout", "150s"]);
    command.args(["--set", &format!("image.repository={repository_of_image},image.tag={tag}")]);
    process::run(command.args(more), "")?;
    // Previous pods may still be terminating.
    wait::until("only operators that stay", DEADLINE, || {
        let going = |pod: &Value| !pod["metadata"]["deletionTimestamp"].is_null();
        ensure!(!objects()?.iter().any(going), "one of before is still there");
        Ok(())
    })
}

fn in_namespace(arguments: &[&str]) -> Result<String> {
    kubectl(["--namespace", NAMESPACE].iter().chain(arguments), "")
}

/// The operators' pods as JSON: one leads, the others stand by.
pub(crate) fn objects() -> Result<Vec<Value>> {
    let text = in_namespace(&["get", "pods", "--output", "json"])?;
    let list: Value = serde_json::from_str(&text)?;
    list["items"].as_array().cloned().context("no list")
}

/// The operators' pods, sorted by name.
pub(crate) fn pods() -> Result<Vec<Pod>> {
    let mut pods: Vec<Pod> = objects()?.iter().map(e2e::kubectl::pod).collect();
    pods.sort();
    Ok(pods)
}

pub(crate) fn leader() -> Result<String> {
    let field = "jsonpath={.spec.holderIdentity}";
    in_namespace(&["get", "lease", "vltava-operator", "--output", field])
}

/// Restarts the operator with trace logging.
pub(crate) fn log_everything() -> Result<()> {
    install(&["--set", "log=trace"])
}

/// Upgrades to the chart and image under test, with default values.
pub(crate) fn upgrade() -> Result<()> {
    install(&[])
}

pub(crate) fn default_image() -> Result<String> {
    let chart = std::fs::read_to_string(repository("charts/vltava/Chart.yaml"))?;
    let version = chart.lines().find_map(|line| line.strip_prefix("appVersion:"));
    Ok(format!("vltava:{}", version.context("the chart has no appVersion")?.trim()))
}
