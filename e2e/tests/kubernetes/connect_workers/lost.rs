//! A worker is lost: it does not leave its group, and it does not come back.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use e2e::kubectl::Namespace;
use e2e::{node, wait};
use serde_json::Value;

use super::{CONNECTORS, WORKERS, written};

/// The group waits 10 s for a silent worker. Kafka's would wait five minutes more.
const MOVE_DEADLINE: Duration = Duration::from_secs(60);

/// Loses a pod, which is given as JSON and has a task, and waits until all tasks run on the others. Its node must be cordoned.
pub(super) fn tasks_move_from(namespace: &Namespace, pod: &Value) -> Result<()> {
    let name = pod["metadata"]["name"].as_str().context("the pod has no name")?;
    // A process that is killed would be started again in its pod. A frozen one does not see the SIGTERM of the deletion.
    node::freeze_process(pod)?;
    let lost = Instant::now();
    namespace
        .kubectl(&["delete", "pod", name, "--grace-period=0", "--force", "--wait=false"], "")?;
    // A worker is asked, because the status of a Connector is up to 10 s old.
    wait::until(&format!("the tasks of {name} to run elsewhere"), MOVE_DEADLINE, || {
        let all = get(namespace, "connectors?expand=status")?;
        for connector in CONNECTORS {
            let task = &all[connector]["status"]["tasks"][0];
            let worker = task["worker_id"].as_str().with_context(|| all.to_string())?;
            ensure!(task["state"] == "RUNNING" && !worker.starts_with(name), "{connector}: {task}");
        }
        Ok(())
    })?;
    eprintln!(
        "the tasks of the lost {name} ran elsewhere after {:.1} s",
        lost.elapsed().as_secs_f64()
    );

    // If the lost worker had the sink and had not committed, the successor has to read the line again.
    wait::until("the sink to have the line or its offset", MOVE_DEADLINE, || {
        if written(namespace) == 0 {
            let offsets = get(namespace, "connectors/out/offsets")?;
            ensure!(offsets.to_string().contains("kafka_offset"), "{offsets}");
        }
        Ok(())
    })
}

/// An answer of the first worker's REST API.
fn get(namespace: &Namespace, path: &str) -> Result<Value> {
    let url = format!("https://localhost:8083/{path}");
    let get = ["exec", WORKERS[0], "--", "/vltava", "http", "--max-time=3", &url];
    Ok(serde_json::from_str(&namespace.kubectl(&get, "")?)?)
}
