//! Every SchemaRegistry instance accepts schemas, which survive the deletion of all pods.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::Namespace;
use e2e::wait;
use serde_json::{Value, json};

use crate::operator;

const MANUAL: &str = include_str!("../../../docs/guides/connect/schema-registry.md");
const DEADLINE: Duration = Duration::from_secs(120);
const CLUSTER: &str = "
apiVersion: vltava.dev/v1alpha1
kind: Cluster
metadata: {name: demo}
spec:
  brokers: {replicas: 1, storage: {size: 1Gi}}
";

#[test]
fn schemas_survive_deletion_of_all_pods() -> Result<()> {
    operator::installed()?;
    Namespace::run("schema-registry", |namespace| {
        let (_, rest) = MANUAL.split_once("```yaml\n").context("the manual has no object")?;
        let (registry, _) = rest.split_once("```").context("its YAML has no end")?;
        namespace.apply(&format!("{CLUSTER}---\n{registry}"))?;
        namespace.wait_until_ready()?;
        let pods = namespace.pods("registry")?;
        ensure!(pods.len() == 2, "{pods:?}");

        // The follower forwards its request to the leader's advertised address.
        let mut registered = Vec::new();
        for (pod, schema) in pods.iter().zip(["string", "long"]) {
            let path = format!("8081/subjects/{schema}/versions");
            let body = json!({"schema": json!(schema).to_string()}).to_string();
            let register = || namespace.request(&pod.name, "POST", &path, &body);
            let response = wait::until(&path, DEADLINE, register)?;
            registered.push((serde_json::from_str::<Value>(&response)?["id"].clone(), schema));
        }

        // It returns when these pods are gone, so only new ones can answer.
        namespace.kubectl(&["delete", "pod", &pods[0].name, &pods[1].name], "")?;
        for (id, schema) in registered {
            let path = format!("8081/schemas/ids/{id}/schema");
            let found = wait::until(&path, DEADLINE, || {
                namespace.request(&pods[0].name, "GET", &path, "")
            })?;
            ensure!(serde_json::from_str::<Value>(&found)? == schema, "{id} is {found}");
        }

        let patch = r#"{"spec": {"config": {"kafkastore.topic": "other"}}}"#;
        let patch = ["patch", "schemaregistry/demo", "--type=merge", "--patch", patch];
        let rejection = namespace.rejected(&patch, "")?;
        ensure!(rejection.contains("kafkastore.topic cannot be changed"), "{rejection}");
        Ok(())
    })
}
