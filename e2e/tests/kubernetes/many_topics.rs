//! Promise: 10,000 Topics become ready, and the operator stays within the chart's limit of memory. It prints what they cost.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use e2e::kubectl::{Namespace, kubectl};
use e2e::wait;
use serde_json::{Value, json};

use crate::operator;

const TOPICS: usize = 10_000;
/// Topics that one kubectl applies, one after the other.
const SHARE: usize = 500;
const DEADLINE: Duration = Duration::from_secs(900);
const CLUSTER: &str = "
apiVersion: vltava.dev/v1alpha1
kind: Cluster
metadata: {name: demo}
spec:
  brokers: {replicas: 1, storage: {size: 2Gi}, resources: {limits: {memory: 2Gi}, requests: {memory: 256Mi}}}
";

#[test]
fn ten_thousand_topics_become_ready() -> Result<()> {
    operator::installed()?;
    Namespace::run("many-topics", |namespace| {
        namespace.apply(CLUSTER)?;
        namespace.wait_until_ready()?;
        let (operators, leader) = (operator::pods()?, operator::leader()?);
        let before = wait::until("a first measurement", DEADLINE, || memory(&leader))?;
        let begun = Instant::now();
        apply(namespace)?;
        let applied = begun.elapsed();
        let mut peak = before;
        wait::until("all Topics to be ready", DEADLINE, || {
            peak = peak.max(memory(&leader)?);
            let ready = ready_topics(&leader)?;
            ensure!(ready >= TOPICS, "{ready} are");
            Ok(())
        })?;
        let ready = begun.elapsed();
        // The kubelet measures every ten seconds or so.
        std::thread::sleep(Duration::from_secs(20));
        peak = peak.max(memory(&leader)?);
        eprintln!(
            "{TOPICS} Topics: applied after {} s, ready after at most {} s; the operator had {} MiB before, and at most {} MiB",
            applied.as_secs(),
            ready.as_secs(),
            before >> 20,
            peak >> 20
        );
        ensure!(operator::pods()? == operators, "an operator was restarted");
        let column = r#"jsonpath={.items[*].status.conditions[?(@.type=="Ready")].status}"#;
        let states = namespace.kubectl(&["get", "topics.vltava.dev", "--output", column], "")?;
        let ready = states.split(' ').filter(|state| state.trim() == "True").count();
        ensure!(ready == TOPICS, "{ready} Topics say that they are ready");
        Ok(())
    })
}

/// By `kubectl apply`, which gives each object its copy in an annotation.
fn apply(namespace: &Namespace) -> Result<()> {
    let topic = |number: usize| {
        let spec = json!({"clusterRef": {"name": "demo"}, "config": {"retention.ms": "86400000"}});
        let metadata = json!({"name": format!("topic-{number}")});
        json!({"apiVersion": "vltava.dev/v1alpha1", "kind": "Topic", "metadata": metadata, "spec": spec})
    };
    let apply_share = |first: usize| {
        let items: Vec<Value> = (first..first + SHARE).map(topic).collect();
        let list = json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string();
        namespace.kubectl(&["apply", "--validate=false", "--filename", "-"], &list).map(drop)
    };
    std::thread::scope(|scope| {
        let shares = (0..TOPICS).step_by(SHARE);
        let running: Vec<_> = shares.map(|first| scope.spawn(move || apply_share(first))).collect();
        running.into_iter().try_for_each(|share| share.join().ok().context("a panic")?)
    })
}

/// As the operator counts them, every ten seconds: to list them again and again would slow the API server down.
fn ready_topics(leader: &str) -> Result<usize> {
    let path =
        format!("/api/v1/namespaces/{}/pods/{leader}:8080/proxy/metrics", operator::NAMESPACE);
    let metrics = kubectl(["get", "--raw", &path], "")?;
    let name = r#"vltava_operator_objects{kind="Topic",state="ready"} "#;
    Ok(metrics.lines().find_map(|line| line.strip_prefix(name)).context("no count")?.parse()?)
}

/// The working set of an operator in bytes, as its kubelet has last measured it.
fn memory(name: &str) -> Result<u64> {
    let pods = operator::objects()?;
    let pod = pods.iter().find(|pod| pod["metadata"]["name"] == name).context("no such pod")?;
    let node = pod["spec"]["nodeName"].as_str().context("it has no node")?;
    let path = format!("/api/v1/nodes/{node}/proxy/stats/summary?only_cpu_and_memory=true");
    let summary: Value = serde_json::from_str(&kubectl(["get", "--raw", &path], "")?)?;
    let mut measured = summary["pods"].as_array().into_iter().flatten();
    let pod = measured.find(|pod| pod["podRef"]["name"] == name).context("it is not measured")?;
    pod["memory"]["workingSetBytes"].as_u64().context("its memory is not measured")
}
