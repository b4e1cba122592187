//! Runs `kubectl` and reads its JSON output.

use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::Value;

use crate::commands::kubectl::Connection;

/// The qualified name, because other operators also define a kind named Cluster.
pub(super) const CLUSTERS: &str = "clusters.vltava.dev";
pub(super) const MANAGED_SELECTOR: &str = "--selector=app.kubernetes.io/managed-by=vltava-operator";
/// Flux removes the fields of every manager whose name begins with `kubectl`.
pub(super) const FIELD_MANAGER: &str = "--field-manager=vltava";
pub(super) const CANNOT_RUN: &str = "cannot run kubectl; check that it is on the PATH";

pub(super) struct Kubectl(Connection);

impl Kubectl {
    pub(super) fn new(connection: Connection) -> Self {
        Self(connection)
    }

    pub(super) fn with_namespace(&self, namespace: &str) -> Self {
        Self(Connection { namespace: Some(namespace.to_owned()), ..self.0.clone() })
    }

    pub(super) fn command(&self, args: &[&str]) -> Command {
        let Connection { namespace, context, kubeconfig } = &self.0;
        let mut command = Command::new("kubectl");
        // A credential plugin may prompt.
        command.args(args).stdin(Stdio::inherit());
        for (flag, value) in
            [("namespace", namespace), ("context", context), ("kubeconfig", kubeconfig)]
        {
            command.args(value.as_ref().map(|value| format!("--{flag}={value}")));
        }
        command
    }

    /// Runs a command whose output and warnings the user sees.
    pub(super) fn run(&self, args: &[&str]) -> Result<()> {
        let status = self.command(args).status().context(CANNOT_RUN)?;
        ensure!(status.success(), "kubectl {} failed", args.join(" "));
        Ok(())
    }

    /// Returns a command's standard output.
    pub(super) fn output(&self, args: &[&str]) -> Result<String> {
        let output = self.command(args).output().context(CANNOT_RUN)?;
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "kubectl {}: {}", args.join(" "), error.trim());
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    pub(super) fn get(&self, args: &[&str]) -> Result<Value> {
        let output = self.output(&[&["get"], args, &["--output=json"]].concat())?;
        serde_json::from_str(&output).context("the output of kubectl get is not JSON")
    }

    /// Returns the named Cluster, or else the only one in the namespace.
    pub(super) fn cluster(&self, cluster: Option<&str>) -> Result<Value> {
        if let Some(cluster) = cluster {
            return self.get(&[CLUSTERS, cluster]);
        }
        match items(&self.get(&[CLUSTERS])?["items"]) {
            [cluster] => Ok(cluster.clone()),
            [] => bail!("the namespace has no Cluster; select another with --namespace"),
            all => bail!(
                "specify one of the Clusters: {}",
                Vec::from_iter(all.iter().map(name)).join(", ")
            ),
        }
    }
}

/// Returns a string field, or an empty string if it is absent.
pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns an array field, or no items if it is absent.
pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

pub(super) fn name(object: &Value) -> &str {
    text(&object["metadata"]["name"])
}
