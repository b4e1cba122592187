//! Permanent loss of a worker that did not leave its group.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use e2e::kubectl::Namespace;
use e2e::{node, wait};
use serde_json::Value;

use super::{CONNECTORS, WORKERS, written};

/// The group waits 10 s for an unresponsive worker. Kafka Connect would wait another five minutes.
const MOVE_DEADLINE: Duration = Duration::from_secs(60);

/// Simulates the loss of a pod with a task, and waits for failover. Its node must be cordoned.
pub(super) fn tasks_move_from(namespace: &Namespace, pod: &Value) -> Result<()> {
    let name = pod["metadata"]["name"].as_str().context("the pod has no name")?;
    // A killed process would be restarted. A frozen one also ignores the deletion's SIGTERM.
    node::freeze_process(pod)?;
    let lost = Instant::now();
    namespace
        .kubectl(&["delete", "pod", name, "--grace-period=0", "--force", "--wait=false"], "")?;
    // Query a worker, since a Connector's status can be 10 s old.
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

    // If the lost worker ran the sink and had not committed, its successor must reread the line.
    wait::until("the sink to have the line or its offset", MOVE_DEADLINE, || {
        if written(namespace) == 0 {
            let offsets = get(namespace, "connectors/out/offsets")?;
            ensure!(offsets.to_string().contains("kafka_offset"), "{offsets}");
        }
        Ok(())
    })
}

/// Sends a GET to the first worker's REST API.
fn get(namespace: &Namespace, path: &str) -> Result<Value> {
    let url = format!("https://localhost:8083/{path}");
    let get = ["exec", WORKERS[0], "--", "/vltava", "http", "--max-time=3", &url];
    Ok(serde_json::from_str(&namespace.kubectl(&get, "")?)?)
}
