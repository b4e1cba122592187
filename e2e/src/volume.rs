//! Helpers to replace or lose a broker's volume.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::brokers::Brokers;
use crate::kubectl::{Namespace, kubectl};
use crate::{node, wait};

const DEADLINE: Duration = Duration::from_secs(240);

/// A broker's PersistentVolumeClaim.
#[derive(Debug, Clone)]
pub struct Claim<'a> {
    namespace: &'a Namespace,
    name: String,
    pod: String,
}

impl<'a> Claim<'a> {
    /// Returns the claim of broker `id`.
    pub fn of(namespace: &'a Namespace, brokers: &Brokers<'_>, id: i32) -> Self {
        let name = format!("data-{}-{id}", brokers.name());
        Self { namespace, name, pod: brokers.pod_name(id) }
    }

    fn object(&self) -> Result<Value> {
        self.namespace.object(&format!("persistentvolumeclaim/{}", self.name))
    }

    /// Returns the claim's UID, which changes when the volume is replaced.
    pub fn uid(&self) -> Result<String> {
        let object = self.object()?;
        Ok(object["metadata"]["uid"].as_str().context("a claim without UID")?.to_owned())
    }

    /// Asks the operator to replace the volume by an empty one.
    pub fn request_replacement(&self) -> Result<()> {
        let annotate = ["annotate", "pvc", &self.name, "vltava.dev/replace-volume=true"];
        self.namespace.kubectl(&annotate, "").map(drop)
    }

    /// Waits until the claim has a UID other than `uid`.
    pub fn wait_for_replacement(&self, uid: &str) -> Result<()> {
        wait::until(&format!("another claim {}", self.name), DEADLINE, || {
            ensure!(self.uid()? != uid, "it is still the old one");
            Ok(())
        })
    }

    /// Simulates permanent disk loss by deleting the PersistentVolume and its data and killing the
    /// broker. The claim becomes `Lost`.
    pub fn lose(&self) -> Result<()> {
        let volume = self.object()?["spec"]["volumeName"].as_str().context("not bound")?.to_owned();
        let (node, dir) = place(&volume)?;
        kubectl(["delete", "pv", &volume, "--wait=false"], "")?;
        // Finalizers would keep a bound volume.
        let keep_nothing = r#"{"metadata":{"finalizers":null}}"#;
        kubectl(["patch", "pv", &volume, "--type=merge", "--patch", keep_nothing], "")?;
        wait::until(&format!("{} to be Lost", self.name), DEADLINE, || {
            let phase = self.object()?["status"]["phase"].clone();
            ensure!(phase == "Lost", "it is {phase}");
            Ok(())
        })?;
        let delete = ["delete", "pod", &self.pod, "--grace-period=0", "--force"];
        self.namespace.kubectl(&delete, "")?;
        wait::until(&format!("{} to find no place", self.pod), DEADLINE, || {
            let pod = self.namespace.object(&format!("pod/{}", self.pod))?;
            ensure!(pod["spec"]["nodeName"].is_null(), "it is on {}", pod["spec"]["nodeName"]);
            Ok(())
        })?;
        node::empty_dir(&node, &dir)
    }
}

/// Returns a volume's node and directory.
fn place(volume: &str) -> Result<(String, String)> {
    let text = kubectl(["get", "pv", volume, "--output", "json"], "")?;
    let object: Value = serde_json::from_str(&text)?;
    let spec = &object["spec"];
    let dir = [&spec["hostPath"]["path"], &spec["local"]["path"]].into_iter();
    let dir =
        dir.filter_map(Value::as_str).next().context("the volume has no node-local directory")?;
    let terms = &spec["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"];
    let node = terms[0]["values"][0].as_str().context("a volume without a node")?;
    Ok((node.to_owned(), dir.to_owned()))
}
