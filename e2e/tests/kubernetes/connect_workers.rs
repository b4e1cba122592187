//! Connect workers share tasks and take over from lost pods. Also covers dedicated workers and the
//! documented YAML and commands.

mod lost;

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::{Namespace, kubectl};
use e2e::wait;

use crate::node_drain::Uncordon;
use crate::{LINES, operator};

const MANUAL: &str = include_str!("../../../docs/guides/connect/kubernetes.md");
const DEADLINE: Duration = Duration::from_secs(120);
/// The documented sink's output line, and the part that comes from the Secret.
const WRITTEN: &str = "hunter2 one";
const SECRET: &str = "hunter2";
const WORKERS: [&str; 3] = ["demo-connect-0", "demo-connect-1", "demo-connect-2"];
const CONNECTORS: [&str; 3] = ["in", "out", "copy"];

/// Extra objects. With the documented sink, there is one task for each of three workers.
const OBJECTS: &str = "\
apiVersion: vltava.dev/v1alpha1
kind: Cluster
metadata: {name: demo}
spec: {brokers: {replicas: 1, storage: {size: 1Gi}}}
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata: {name: lines}
spec: {clusterRef: {name: demo}, partitions: 1}
---
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata: {name: in}
spec:
  connectRef: {name: demo}
  class: FileStreamSource
  config: {file: lines.txt, topic: lines, value.converter: org.apache.kafka.connect.storage.StringConverter}
---
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata: {name: copy}
spec:
  connectRef: {name: demo}
  class: FileStreamSink
  config: {file: copy.txt, topics: lines, value.converter: org.apache.kafka.connect.storage.StringConverter}
";

#[test]
fn workers_share_tasks_survive_pod_loss_and_scale_down() -> Result<()> {
    operator::installed()?;
    Namespace::run("connect-workers", |namespace| {
        namespace.apply(OBJECTS)?;
        namespace.apply(block("yaml", 0)?)?;
        namespace.wait_until_ready()?;
        // The source may run on any of them.
        for pod in WORKERS {
            let append = ["exec", "-i", pod, "--", "/vltava", "file", "append", LINES];
            namespace.kubectl(&append, "one\n")?;
        }
        wait_for_tasks_on(namespace, &WORKERS)?;
        wait::until("the line", DEADLINE, || is_written_more_than(namespace, 0))?;

        let [first, second, third] = WORKERS;
        let pod = namespace.object(&format!("pod/{third}"))?;
        let node = pod["spec"]["nodeName"].as_str().context("the pod has no node")?;
        // Its volume is on that node, so the pod cannot come back.
        let cordoned = Uncordon(node.to_owned());
        kubectl(["cordon", node], "")?;
        lost::tasks_move_from(namespace, &pod)?;
        wait_for_tasks_on(namespace, &[first, second])?;

        run(namespace, block("sh", 0)?.lines())?;
        drop(cordoned);
        namespace.wait_until_ready()?;
        ensure!(namespace.object("connect/demo")?["status"]["readyReplicas"] == 2);
        let out = namespace.object("connector/out")?;
        ensure!(out["spec"]["tasksMax"] == 2 && out["status"]["taskCount"] == 1, "{out}");

        resets_offsets(namespace)?;
        shows_no_secret(namespace)?;
        runs_connector_on_dedicated_workers(namespace)
    })
}

fn runs_connector_on_dedicated_workers(namespace: &Namespace) -> Result<()> {
    namespace.apply(block("yaml", 1)?)?;
    wait::until("the Connector with workers", DEADLINE, || namespace.is_ready("connector/alone"))?;
    wait::until("the line on its own worker", DEADLINE, || {
        let file = "/var/lib/vltava/files/alone.txt";
        let cat = ["exec", "alone-workers-connect-0", "--", "/vltava", "file", "cat", file];
        let text = namespace.kubectl(&cat, "")?;
        ensure!(text.contains("one"), "it has {text:?}");
        Ok(())
    })?;

    let shared = r#"--patch={"spec":{"workers":null,"connectRef":{"name":"demo"}}}"#;
    let rejection =
        namespace.rejected(&["patch", "connector/alone", "--type=merge", shared], "")?;
    ensure!(rejection.contains("workers cannot be added or removed"), "{rejection}");
    // An equivalent quantity, so that neither the pod nor its volume changes.
    let same_size = r#"--patch={"spec":{"storage":{"size":"1024Mi"}}}"#;
    namespace.kubectl(&["patch", "connect/alone-workers", "--type=merge", same_size], "")?;
    wait::until("the operator to undo an edit of the Connect", DEADLINE, || {
        let storage = &namespace.object("connect/alone-workers")?["spec"]["storage"];
        ensure!(storage["size"] == "1Gi", "{storage}");
        Ok(())
    })?;

    namespace
        .kubectl(&["delete", "connector/alone", "--cascade=foreground", "--wait=false"], "")?;
    wait::until("the Connector and its workers to go", DEADLINE, || {
        let left = namespace.kubectl(&["get", "vltava,statefulsets", "--output=name"], "")?;
        ensure!(!left.contains("/alone"), "{left}");
        Ok(())
    })?;
    namespace.object("persistentvolumeclaim/data-alone-workers-connect-0").map(drop)
}

fn resets_offsets(namespace: &Namespace) -> Result<()> {
    let mut commands = block("sh", 1)?.lines();
    run(namespace, commands.next())?;
    wait::until("the sink's offset", DEADLINE, || {
        let status = &namespace.object("connector/out")?["status"];
        let offsets = status["offsets"].as_str().unwrap_or_default();
        ensure!(offsets.contains("kafka_offset"), "{status}");
        Ok(())
    })?;
    let before = written(namespace);
    run(namespace, commands)?;
    wait::until("the line once more", DEADLINE, || is_written_more_than(namespace, before))
}

fn shows_no_secret(namespace: &Namespace) -> Result<()> {
    let url = "https://localhost:8083/connectors?expand=info&expand=status";
    for command in [
        &["get", "vltava,configmaps,statefulsets,events", "--output=yaml"][..],
        &["logs", "--selector=vltava.dev/connect=demo", "--tail=-1"],
        &["exec", "demo-connect-0", "--", "/vltava", "http", url],
    ] {
        let shown = namespace.kubectl(command, "")?;
        ensure!(!shown.is_empty() && !shown.contains(SECRET), "{command:?}: {shown}");
    }
    Ok(())
}

/// Waits until all tasks run on exactly these pods.
fn wait_for_tasks_on(namespace: &Namespace, pods: &[&str]) -> Result<()> {
    wait::until(&format!("tasks on {pods:?}"), DEADLINE, || {
        let mut found = BTreeSet::new();
        for name in CONNECTORS {
            let task = &namespace.object(&format!("connector/{name}"))?["status"]["tasks"][0];
            ensure!(task["state"] == "RUNNING", "{name}: {task}");
            let pod = task["worker"].as_str().and_then(|worker| worker.split('.').next());
            found.insert(pod.context("a task has no worker")?.to_owned());
        }
        ensure!(found.iter().eq(pods), "they are on {found:?}");
        Ok(())
    })
}

/// Counts the sink's output line across the volumes of all running pods.
fn written(namespace: &Namespace) -> usize {
    let file = "/var/lib/vltava/files/out.txt";
    let cat =
        |pod| namespace.kubectl(&["exec", pod, "--", "/vltava", "file", "cat", file], "").ok();
    WORKERS.into_iter().filter_map(cat).map(|text| text.matches(WRITTEN).count()).sum()
}

fn is_written_more_than(namespace: &Namespace, before: usize) -> Result<()> {
    let now = written(namespace);
    ensure!(now > before, "it is there {now} times");
    Ok(())
}

fn block(language: &str, index: usize) -> Result<&'static str> {
    let fence = format!("```{language}\n");
    let rest =
        MANUAL.split(fence.as_str()).nth(index + 1).context("the manual has no such block")?;
    Ok(rest.split_once("```").context("the block has no end")?.0)
}

/// Runs documented commands. Quoted spaces are not supported.
fn run<'a>(namespace: &Namespace, commands: impl IntoIterator<Item = &'a str>) -> Result<()> {
    for command in commands {
        let command = command.replace('\'', "");
        namespace.kubectl(&command.split(' ').skip(1).collect::<Vec<_>>(), "")?;
    }
    Ok(())
}
