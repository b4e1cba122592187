//! Helpers to manage a Cluster and its broker pods.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::kubectl::{Namespace, Pod, condition};
use crate::{process, vltava, wait};

const DEADLINE: Duration = Duration::from_secs(400);
/// Exit code of a plan that would change something.
const CHANGES: i32 = 3;
/// The log line for broker registration, which includes the rack.
const REGISTERED: &str = " registered with the controller broker_epoch=";
/// Kills immediately, like a node failure.
const FORCE_DELETE: [&str; 2] = ["--grace-period=0", "--force"];

/// A handle to a Cluster.
#[derive(Debug, Clone, Copy)]
pub struct Brokers<'a> {
    namespace: &'a Namespace,
    name: &'a str,
}

impl<'a> Brokers<'a> {
    /// Creates a handle. The Cluster need not exist yet.
    pub fn of(namespace: &'a Namespace, name: &'a str) -> Self {
        Self { namespace, name }
    }

    /// Returns the Cluster's name.
    pub fn name(&self) -> &'a str {
        self.name
    }

    /// Applies the Cluster. `config` holds YAML entries such as `num.partitions: '2'`.
    pub fn apply(&self, replicas: usize, remove: &[i32], config: &[&str]) -> Result<()> {
        self.apply_with(replicas, remove, config, &[])
    }

    /// Like `apply`, with extra `spec.brokers` fields such as `maxUnavailable: 2`.
    pub fn apply_with(
        &self,
        replicas: usize,
        remove: &[i32],
        config: &[&str],
        fields: &[&str],
    ) -> Result<()> {
        self.namespace.apply(&self.yaml(replicas, remove, config, fields)).map(drop)
    }

    fn yaml(&self, replicas: usize, remove: &[i32], config: &[&str], fields: &[&str]) -> String {
        let mut yaml = format!(
            "apiVersion: vltava.dev/v1alpha1\n\
             kind: Cluster\n\
             metadata: {{name: {}}}\n\
             spec:\n\
             \x20 brokers:\n\
             \x20   replicas: {replicas}\n\
             \x20   removeIds: {remove:?}\n\
             \x20   storage: {{size: 1Gi}}\n",
            self.name
        );
        for field in fields {
            yaml.push_str(&format!("    {field}\n"));
        }
        yaml.push_str("  config:\n    broker.session.timeout.ms: '6000'\n");
        for line in config {
            yaml.push_str(&format!("    {line}\n"));
        }
        yaml
    }

    /// Returns the output of `vltava plan --kubernetes`. Fails if there are no changes.
    pub fn plan(&self, replicas: usize, remove: &[i32], config: &[&str]) -> Result<String> {
        let mut file = tempfile::Builder::new().suffix(".yaml").tempfile()?;
        file.write_all(self.yaml(replicas, remove, config, &[]).as_bytes())?;
        let mut command = vltava::command(["plan", "--kubernetes", "--namespace"])?;
        command.arg(self.namespace.name()).arg("-f").arg(file.path());
        let finished = process::try_run(&mut command, "")?;
        ensure!(finished.status.code() == Some(CHANGES), "{finished:?}");
        Ok(finished.stdout)
    }

    /// Runs `kubectl scale`.
    pub fn scale(&self, replicas: usize) -> Result<()> {
        let replicas = format!("--replicas={replicas}");
        self.namespace.kubectl(&["scale", "cluster", self.name, &replicas], "").map(drop)
    }

    /// Returns the broker pods, sorted by name.
    pub fn pods(&self) -> Result<Vec<Pod>> {
        self.namespace.pods("broker")
    }

    /// Returns a broker's pod name.
    pub fn pod_name(&self, id: i32) -> String {
        format!("{}-{id}-0", self.name)
    }

    /// Returns the zone of each pod whose node has one.
    pub fn zones(&self) -> Result<BTreeMap<String, String>> {
        let mut zones = BTreeMap::new();
        for (node, pods) in self.nodes()? {
            let node = self.namespace.object(&format!("node/{node}"))?;
            let zone = node["metadata"]["labels"]["topology.kubernetes.io/zone"].as_str();
            zones.extend(pods.into_iter().filter_map(|pod| Some((pod, zone?.to_owned()))));
        }
        Ok(zones)
    }

    /// Returns the last registered rack of each pod that has one.
    pub fn racks(&self) -> Result<BTreeMap<String, String>> {
        let mut racks = BTreeMap::new();
        for pod in self.pods()? {
            let log = self.namespace.kubectl(&["logs", &pod.name], "")?;
            let mut registered = log.lines().rev().filter_map(|line| line.split_once(REGISTERED));
            let (_, fields) =
                registered.next().with_context(|| format!("{} never did", pod.name))?;
            let rack = fields.split_once(" rack=\"").and_then(|(_, rest)| rest.split_once('"'));
            racks.extend(rack.map(|(rack, _)| (pod.name, rack.to_owned())));
        }
        Ok(racks)
    }

    /// Returns the pods on each node.
    pub fn nodes(&self) -> Result<BTreeMap<String, Vec<String>>> {
        let mut nodes: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for pod in self.pods()? {
            let object = self.namespace.object(&format!("pod/{}", pod.name))?;
            let node = object["spec"]["nodeName"].as_str().context("a pod without a node")?;
            nodes.entry(node.to_owned()).or_default().push(pod.name);
        }
        Ok(nodes)
    }

    /// Returns the reason and message of the `Ready` condition.
    pub fn ready_condition(&self) -> Result<(String, String)> {
        let object = self.namespace.object(&format!("cluster/{}", self.name))?;
        let ready = condition(&object, "Ready").context("it has no condition Ready")?;
        let text = |field: &str| ready[field].as_str().unwrap_or_default().to_owned();
        Ok((text("reason"), text("message")))
    }

    /// Waits until `Ready` has this reason and its message contains `part`.
    pub fn wait_for_reason(&self, reason: &str, part: &str) -> Result<String> {
        wait::until(&format!("the reason {reason}, {part:?}"), DEADLINE, || {
            let (found, message) = self.ready_condition()?;
            ensure!(found == reason && message.contains(part), "it says {found}: {message}");
            Ok(message)
        })
    }

    /// Waits until the Cluster is Ready with this many brokers and no operation in progress.
    pub fn wait_until_ready(&self, brokers: usize) -> Result<()> {
        wait::until(&format!("{brokers} brokers, Ready"), DEADLINE, || {
            self.namespace.is_ready(&format!("cluster/{}", self.name))?;
            let names: Vec<String> = self.pods()?.into_iter().map(|pod| pod.name).collect();
            ensure!(names.len() == brokers, "there are {names:?}");
            // The status may not reflect a recent kill yet.
            for name in names {
                let ready = condition(&self.pod(&name)?, "Ready").map(|of| of["status"] == "True");
                ensure!(ready == Some(true), "{name} is not ready");
            }
            Ok(())
        })
    }

    /// Kills a pod as soon as it exists.
    pub fn kill(&self, pod: &str) -> Result<()> {
        let delete = [&["delete", "pod", pod][..], &FORCE_DELETE].concat();
        wait::until(&format!("pod {pod}"), DEADLINE, || self.namespace.kubectl(&delete, ""))
            .map(drop)
    }

    /// Kills a pod and waits until its replacement takes over the volume.
    pub fn replace(&self, pod: &str) -> Result<()> {
        let uid = |pods: &[Pod]| pods.iter().find(|p| p.name == pod).map(|p| p.uid.clone());
        let old = uid(&self.pods()?).context("no such pod")?;
        self.kill(pod)?;
        wait::until("another pod in its place", DEADLINE, || {
            let new = uid(&self.pods()?).context("none yet")?;
            ensure!(new != old, "the old one is still there");
            Ok(())
        })
    }

    /// Returns a pod as JSON.
    pub fn pod(&self, name: &str) -> Result<Value> {
        self.namespace.object(&format!("pod/{name}"))
    }
}
