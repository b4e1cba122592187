//! An app that counts words, its input and results, and what its workers report.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::{Namespace, repository};
use e2e::text::{self, Counts};
use e2e::wait;
use serde_json::Value;

pub(super) const DEADLINE: Duration = Duration::from_secs(120);
pub(super) const NAME: &str = "word-count";
pub(super) const OBJECT: &str = "streamsapp/word-count";
/// Tasks for `lines` and the repartition topic.
pub(super) const TASKS: usize = 2 * 4;

const PLATFORM: &str = "
apiVersion: vltava.dev/v1alpha1
kind: Cluster
metadata: {name: demo}
spec: {brokers: {replicas: 1, storage: {size: 1Gi}}}
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata: {name: lines}
spec: {clusterRef: {name: demo}, partitions: 4}
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata: {name: word-counts}
spec: {clusterRef: {name: demo}}
";

/// The app of `examples/wordcount`. It has no `replicas`, so applying it leaves the scale alone.
pub(super) fn yaml() -> Result<String> {
    Ok(std::fs::read_to_string(repository("examples/wordcount/app.yaml"))?)
}

pub(super) fn edited(old: &str, new: &str) -> Result<String> {
    let yaml = yaml()?;
    ensure!(yaml.contains(old), "examples/wordcount/app.yaml has no `{old}`");
    Ok(yaml.replace(old, new))
}

/// Starts a broker and one worker.
pub(super) fn start(namespace: &Namespace) -> Result<()> {
    namespace.apply(PLATFORM)?;
    namespace.apply(&yaml()?)?;
    namespace.wait_until_ready()
}

/// Runs the command of the manual that begins with these words.
pub(super) fn run_from_manual(namespace: &Namespace, beginning: &str) -> Result<String> {
    let manual = std::fs::read_to_string(repository("docs/guides/process/kubernetes.md"))?;
    let line = manual.lines().find(|line| line.starts_with(beginning));
    let line = line.with_context(|| format!("the manual has no command `{beginning}`"))?;
    let words: Vec<&str> = line.split(' ').skip(1).map(|word| word.trim_matches('\'')).collect();
    namespace.kubectl(&words, "")
}

fn at_broker(namespace: &Namespace, arguments: &[&str], input: &str) -> Result<String> {
    namespace.kubectl(&[&["exec", "-i", "demo-0-0", "--", "/vltava"], arguments].concat(), input)
}

/// Produces each word with itself as the key, to cover all partitions.
pub(super) fn produce<'a>(
    namespace: &Namespace,
    words: impl IntoIterator<Item = &'a str>,
) -> Result<()> {
    let lines: String = words.into_iter().map(|word| format!("{word}:{word}\n")).collect();
    at_broker(namespace, &["produce", "lines", "--key-separator", ":"], &lines).map(drop)
}

pub(super) fn wait_for_counts(namespace: &Namespace, expected: &Counts) -> Result<()> {
    let consume = "consume word-counts --from-beginning --exit --keys --value-format long";
    let consume: Vec<&str> = consume.split(' ').collect();
    wait::until("the counts", DEADLINE, || {
        let found = text::last_counts(&at_broker(namespace, &consume, "")?)?;
        let difference = text::difference(expected, &found);
        ensure!(difference.is_none(), "{}", difference.unwrap_or_default());
        Ok(())
    })
}

/// Waits until the first `workers` of the app all run, and share its tasks.
pub(super) fn wait_for_state(
    namespace: &Namespace,
    app: &str,
    workers: usize,
    tasks: usize,
) -> Result<()> {
    wait::until(&format!("{workers} workers to have their state"), DEADLINE, || {
        let mut ids = Vec::new();
        for ordinal in 0..workers {
            ids.extend(running_tasks(namespace, &format!("{app}-streams-{ordinal}"))?);
        }
        let distinct: BTreeSet<_> = ids.iter().collect();
        ensure!(ids.len() == tasks && distinct.len() == tasks, "they run {ids:?} of {tasks} tasks");
        Ok(())
    })
}

fn running_tasks(namespace: &Namespace, pod: &str) -> Result<Vec<String>> {
    let path = format!("/api/v1/namespaces/{}/pods/{pod}:9644/proxy/status", namespace.name());
    let response = namespace.kubectl(&["get", "--raw", &path, "--request-timeout=5s"], "")?;
    let status: Value = serde_json::from_str(&response).with_context(|| response.clone())?;
    let tasks = status["tasks"].as_array().filter(|tasks| !tasks.is_empty());
    let tasks = tasks.filter(|_| status["state"] == "RUNNING");
    let tasks = tasks.with_context(|| format!("{pod} runs no task: {response}"))?;
    ensure!(tasks.iter().all(|task| task["restoring"] == false), "{pod} restores: {response}");
    Ok(tasks.iter().map(|task| task["id"].to_string()).collect())
}
