//! An operator that exits at each of its fail points.

use anyhow::{Context, Result, ensure};
use e2e::kubectl::Pod;

use super::{install, objects, pods};

/// The operator's exit code at a fail point.
const EXIT_CODE: i64 = 86;

/// While this exists, the operator crashes once at each step.
#[derive(Debug)]
pub(crate) struct FailPoints {
    /// The operator's pod, which outlives its container restarts.
    pod: Option<Pod>,
}

impl FailPoints {
    pub(crate) fn install() -> Result<Self> {
        let mut guard = Self { pod: None };
        install(&[
            // Ensure that the crashing operator is the leader.
            "--set",
            "replicas=1",
            "--set-json",
            r#"extraEnv=[{"name":"VLTAVA_FAIL_POINTS","value":"/fail-points"}]"#,
            "--set-json",
            r#"extraVolumes=[{"name":"fail-points","emptyDir":{}}]"#,
            "--set-json",
            r#"extraVolumeMounts=[{"name":"fail-points","mountPath":"/fail-points"}]"#,
        ])?;
        let pods = pods()?;
        ensure!(pods.len() == 1, "not one operator: {pods:?}");
        guard.pod = pods.into_iter().next();
        Ok(guard)
    }

    /// Fails unless the operator crashed exactly once at each of the sorted `steps`, and nowhere
    /// else.
    pub(crate) fn died_at(&self, steps: &[&str]) -> Result<()> {
        let after = objects()?;
        ensure!(after.len() == 1, "{} operators", after.len());
        let container = &after[0]["status"]["containerStatuses"][0];
        let ended = &container["lastState"]["terminated"];
        let died: Vec<&str> =
            ended["message"].as_str().context("it did not say where it died")?.lines().collect();
        eprintln!("the operator died {} times: {}", container["restartCount"], died.join(" "));
        ensure!(ended["exitCode"] == EXIT_CODE, "it ended otherwise: {ended}");
        ensure!(died == steps, "it died at {died:?}");
        let uid = self.pod.as_ref().map(|pod| pod.uid.as_str());
        ensure!(after[0]["metadata"]["uid"].as_str() == uid, "it is another pod");
        ensure!(container["restartCount"] == steps.len(), "restarts: {container}");
        Ok(())
    }

    /// Reinstalls the operator without fail points.
    pub(crate) fn remove(self) -> Result<()> {
        std::mem::forget(self);
        install(&[])
    }
}

impl Drop for FailPoints {
    fn drop(&mut self) {
        if let Err(error) = install(&[]) {
            eprintln!("the operator with fail points is still there: {error:#}");
        }
    }
}
