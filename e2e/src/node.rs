//! Node faults via `cluster/node.sh`: power loss, wiped directories, killed or frozen processes,
//! and API server outages. Also adds a zone using labels.

use std::net::IpAddr;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::kubectl::{condition, kubectl, repository};
use crate::{process, wait};

/// Allows a restarted node to start all its pods.
const RESTART_DEADLINE: Duration = Duration::from_secs(180);
/// The control plane gives a silent node 40 s before it calls it NotReady
/// (`node-monitor-grace-period`, 50 s in newer releases).
const NOT_READY_DEADLINE: Duration = Duration::from_secs(120);

fn script(action: &str, node: &str) -> Result<()> {
    script_with(&[action, node]).map(drop)
}

fn script_with(arguments: &[&str]) -> Result<String> {
    let mut command = Command::new(repository("e2e/cluster/node.sh"));
    process::run(command.args(arguments), "")
}

/// Empties a directory on a node.
pub fn empty_dir(node: &str, dir: &str) -> Result<()> {
    script_with(&["empty-folder", node, dir]).map(drop)
}

/// Sends SIGKILL to the process of a pod, which is given as JSON. Deleting the pod would send
/// SIGTERM first.
pub fn kill_process(pod: &Value) -> Result<()> {
    signal("kill", pod)
}

/// Sends SIGSTOP to a pod's process. As with a lost node, it goes silent, its connections stay
/// open, and it is not restarted.
pub fn freeze_process(pod: &Value) -> Result<()> {
    signal("freeze", pod)
}

fn signal(action: &str, pod: &Value) -> Result<()> {
    let node = pod["spec"]["nodeName"].as_str().context("the pod has no node")?;
    let container = pod["status"]["containerStatuses"][0]["containerID"].as_str();
    let container = container.context("the pod has no container")?;
    script_with(&[action, node, container.trim_start_matches("containerd://")]).map(drop)
}

/// Lets pods connect to this machine, and returns its address on the nodes' network.
pub fn connect_pods_to_host() -> Result<IpAddr> {
    let mut address = String::new();
    for node in kubectl(["get", "nodes", "--output", "name"], "")?.lines() {
        address = script_with(&["reach-host", node.trim_start_matches("node/")])?;
    }
    address.trim().parse().with_context(|| format!("the nodes' gateway is `{address}`"))
}

/// Adds an address to a node, like a load balancer speaker, and returns it.
pub fn add_address(node: &str, last_byte: u8) -> Result<IpAddr> {
    Ok(script_with(&["add-address", node, &last_byte.to_string()])?.trim().parse()?)
}

/// Returns a command that runs a host program in a node's network namespace, where Services are
/// reachable.
pub fn in_network(node: &str, program: &str) -> Command {
    let mut command = Command::new(repository("e2e/cluster/node.sh"));
    command.args(["in-network", node, program]);
    command
}

/// Returns the control plane node's name.
pub fn control_plane() -> Result<String> {
    let selector = "node-role.kubernetes.io/control-plane";
    let names = kubectl(["get", "nodes", "--selector", selector, "--output", "name"], "")?;
    let node = names.trim().trim_start_matches("node/").to_owned();
    ensure!(!node.is_empty() && !node.contains('\n'), "not one control plane: {names}");
    Ok(node)
}

/// Makes the control plane node a schedulable extra zone. Dropping reverts this for future pods.
#[derive(Debug)]
pub struct ThirdZone {
    node: String,
}

impl ThirdZone {
    const TAINT: &str = "node-role.kubernetes.io/control-plane";
    const LABEL: &str = "topology.kubernetes.io/zone";

    /// Adds the zone under `name`.
    pub fn open(name: &str) -> Result<Self> {
        let zone = Self { node: control_plane()? };
        let label = format!("{}={name}", Self::LABEL);
        kubectl(["label", "node", &zone.node, "--overwrite", &label], "")?;
        kubectl(["taint", "node", &zone.node, &format!("{}-", Self::TAINT)], "")?;
        Ok(zone)
    }
}

impl Drop for ThirdZone {
    fn drop(&mut self) {
        let taint = format!("{}=:NoSchedule", Self::TAINT);
        let closed = kubectl(["taint", "node", &self.node, "--overwrite", &taint], "")
            .and_then(|_| kubectl(["label", "node", &self.node, &format!("{}-", Self::LABEL)], ""));
        if let Err(error) = closed {
            eprintln!("{} remains a zone: {error:#}", self.node);
        }
    }
}

fn ready(node: &str) -> Result<bool> {
    let text = kubectl(["get", "node", node, "--output", "json"], "")?;
    let node: Value = serde_json::from_str(&text)?;
    Ok(condition(&node, "Ready").context("a node without the condition Ready")?["status"] == "True")
}

/// A powered-off node, powered on again on drop.
#[derive(Debug)]
pub struct Off {
    node: String,
    is_off: bool,
}

impl Off {
    /// Powers off the node.
    pub fn switch(node: &str) -> Result<Self> {
        script("off", node)?;
        Ok(Self { node: node.to_owned(), is_off: true })
    }

    /// Waits until the node is NotReady.
    pub fn wait_until_not_ready(&self) -> Result<()> {
        wait::until("the node to be NotReady", NOT_READY_DEADLINE, || {
            ensure!(!ready(&self.node)?, "it is still Ready");
            Ok(())
        })
    }

    /// Powers on the node and waits until it is Ready.
    pub fn switch_on(mut self) -> Result<()> {
        self.is_off = false;
        script("on", &self.node)?;
        wait::until("the node to be Ready", RESTART_DEADLINE, || {
            ensure!(ready(&self.node)?, "it is NotReady");
            Ok(())
        })
    }
}

impl Drop for Off {
    fn drop(&mut self) {
        if self.is_off
            && let Err(error) = script("on", &self.node)
        {
            eprintln!("{} could not be switched on again: {error:#}", self.node);
        }
    }
}

/// An outage of the cluster's only API server, ended on drop.
#[derive(Debug)]
pub struct ApiOutage {
    node: String,
    is_unavailable: bool,
}

impl ApiOutage {
    /// Stops the API server and waits until it is unreachable.
    pub fn begin() -> Result<Self> {
        let node = control_plane()?;
        script("api-away", &node)?;
        let away = Self { node, is_unavailable: true };
        wait::until("the API server to be away", RESTART_DEADLINE, || {
            ensure!(!responds(), "it answers");
            Ok(())
        })?;
        Ok(away)
    }

    /// Restarts the API server and waits until it is ready.
    pub fn end(mut self) -> Result<()> {
        self.is_unavailable = false;
        script("api-back", &self.node)?;
        wait::until("the API server to be back", RESTART_DEADLINE, || {
            ensure!(responds(), "it does not answer");
            Ok(())
        })
    }
}

impl Drop for ApiOutage {
    fn drop(&mut self) {
        if self.is_unavailable
            && let Err(error) = script("api-back", &self.node)
        {
            eprintln!("the API server could not be started again: {error:#}");
        }
    }
}

fn responds() -> bool {
    kubectl(["get", "--raw", "/readyz", "--request-timeout=3s"], "").is_ok()
}
