//! `kubectl vltava console`.

use std::io::Write as _;
use std::os::unix::process::CommandExt as _;

use anyhow::{Context as _, Result, ensure};
use crds::cluster::console::PORT;

use super::kubectl::{CANNOT_RUN, Kubectl, name};

pub(super) fn run(kubectl: &Kubectl, cluster: Option<&str>, port: u16) -> Result<()> {
    let cluster = kubectl.cluster(cluster)?;
    let name = name(&cluster);
    let status = &cluster["status"]["console"];
    ensure!(
        cluster["spec"]["console"].is_object(),
        "Cluster {name} has no console; add `console: {{}}` to its spec"
    );
    let spec = &cluster["spec"]["console"];
    // The identity provider returns users to the public URL, so a tunnel cannot log in.
    if let Some(url) = spec["publicUrl"].as_str()
        && spec["singleSignOn"].is_object()
        && status["url"].is_string()
    {
        return Ok(writeln!(std::io::stdout(), "Open {url}")?);
    }
    let message = status["message"].as_str().unwrap_or("waiting for the operator");
    // A running console is useful even while its status is waiting for the brokers.
    let pod = format!("pod/{name}-console-0");
    let unready = format!("the console of Cluster {name} is not running: {message}");
    ensure!(
        kubectl.get(&[&pod]).context(unready.clone())?["status"]["phase"] == "Running",
        unready
    );

    let login = if status["url"].is_string() { " and log in with a User's password" } else { "" };
    writeln!(std::io::stdout(), "Open http://localhost:{port}{login}")?;
    // Replace this process, so that no signal can leave the tunnel open.
    Err(kubectl.command(&["port-forward", &pod, &format!("{port}:{PORT}")]).exec())
        .context(CANNOT_RUN)
}
