//! Renaming a Topic by deleting and recreating the object, as GitOps tools do, keeps its records in
//! either order.

use std::time::Duration;

use anyhow::{Result, ensure};
use e2e::scenario::Scenario;
use e2e::wait;

use crate::operator;

const DEADLINE: Duration = Duration::from_secs(120);

#[test]
fn renaming_topic_object_keeps_records() -> Result<()> {
    operator::installed()?;
    // The load writes to this topic throughout.
    Scenario::run("renamed", 3, |scenario| {
        apply(scenario, "first")?;
        let id = ready(scenario, "first")?;
        scenario.step("the next object comes first", || {
            apply(scenario, "second")?;
            delete(scenario, "first")?;
            gone(scenario, "first")
        })?;
        ensure!(ready(scenario, "second")? == id, "it is another topic");
        scenario.step("the next object comes a moment later", || {
            delete(scenario, "second")?;
            std::thread::sleep(Duration::from_secs(5));
            apply(scenario, "third")?;
            gone(scenario, "second")
        })?;
        ensure!(ready(scenario, "third")? == id, "it is another topic");
        Ok(())
    })
}

fn apply(scenario: &Scenario<'_>, name: &str) -> Result<()> {
    let object = format!(
        "apiVersion: vltava.dev/v1alpha1\n\
         kind: Topic\n\
         metadata: {{name: {name}}}\n\
         spec: {{clusterRef: {{name: renamed}}, topicName: checked, partitions: 6, deletionPolicy: delete}}\n"
    );
    scenario.namespace.apply(&object).map(drop)
}

fn delete(scenario: &Scenario<'_>, name: &str) -> Result<()> {
    scenario.namespace.kubectl(&["delete", "topic", name, "--wait=false"], "").map(drop)
}

fn gone(scenario: &Scenario<'_>, name: &str) -> Result<()> {
    wait::until(&format!("object {name} to be gone"), DEADLINE, || {
        let found = ["get", "topic", name, "--ignore-not-found", "--output", "name"];
        let found = scenario.namespace.kubectl(&found, "")?;
        ensure!(found.is_empty(), "it is still there");
        Ok(())
    })
}

/// Waits until the object is Ready and returns its topic ID.
fn ready(scenario: &Scenario<'_>, name: &str) -> Result<String> {
    let name = format!("topic/{name}");
    wait::until(&format!("{name} to be Ready"), DEADLINE, || {
        scenario.namespace.is_ready(&name)?;
        let object = scenario.namespace.object(&name)?;
        Ok(object["status"]["topicId"].as_str().unwrap_or_default().to_owned())
    })
}
