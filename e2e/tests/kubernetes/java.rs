//! Apache Kafka's Connect workers and a Java Streams application, as the manual describes them, on
//! one broker with TLS and ACLs.

mod access;
mod app;
mod connectors;
mod systems;

use std::process::Command;
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use e2e::kubectl::{Namespace, is_ready, repository};
use e2e::wait;
use serde_json::Value;

use crate::operator;

const IMAGE: &str = "localhost/vltava-java:1";
/// Covers several starts of a JVM on a busy machine.
const DEADLINE: Duration = Duration::from_mins(10);
const POLL_INTERVAL: Duration = Duration::from_secs(3);

/// Runs a test with the Cluster and the Topics of `examples/java-app`.
fn run(name: &str, test: impl FnOnce(&Namespace) -> Result<()>) -> Result<()> {
    static LOADED: OnceLock<Result<(), String>> = OnceLock::new();
    let loaded = LOADED.get_or_init(|| load_image().map_err(|error| format!("{error:#}")));
    loaded.clone().map_err(|error| anyhow!(error))?;
    operator::installed()?;
    Namespace::run(name, |namespace| {
        namespace.apply_dir(&repository("examples/java-app/cluster.yaml"))?;
        test(namespace)
    })
}

fn load_image() -> Result<()> {
    let jars =
        std::env::var("CONNECT_CLASSPATH").context("CONNECT_CLASSPATH must name Kafka's jars")?;
    let mut script = Command::new(repository("e2e/cluster/load-java.sh"));
    let status = script.args([IMAGE, jars.trim_end_matches("/*")]).status()?;
    ensure!(status.success(), "load-java.sh failed with {status}");
    Ok(())
}

/// Returns the YAML samples of a page of the manual.
fn samples<const N: usize>(page: &str) -> Result<[Value; N]> {
    let text = std::fs::read_to_string(repository(page))?;
    let blocks = text.split("```").filter_map(|block| block.strip_prefix("yaml\n"));
    let all = blocks.map(serde_saphyr::from_str).collect::<Result<Vec<Value>, _>>()?;
    all.try_into().map_err(|_| anyhow!("{page} does not have {N} samples"))
}

/// Polls slowly, which leaves the CPU to the JVMs.
fn wait_for(what: &str, mut probe: impl FnMut() -> Result<()>) -> Result<()> {
    eprintln!("waiting for {what}");
    wait::until(what, DEADLINE, || probe().inspect_err(|_| std::thread::sleep(POLL_INTERVAL)))
}

fn wait_until_ready(namespace: &Namespace) -> Result<()> {
    wait_for("all objects to be ready", || namespace.objects()?.iter().try_for_each(is_ready))
}

fn patch(namespace: &Namespace, object: &str, spec: &Value) -> Result<()> {
    let patch = format!(r#"{{"spec": {spec}}}"#);
    namespace.kubectl(&["patch", object, "--type=merge", "--patch", &patch], "").map(drop)
}

/// Renews the certificate of a resource's workers, and repeats `write` until all have restarted.
fn renew_certificate(
    namespace: &Namespace,
    (name, component): (&str, &str),
    mut write: impl FnMut() -> Result<()>,
) -> Result<()> {
    let before = namespace.pods(component)?;
    let user = format!("users.vltava.dev/{name}-{component}");
    namespace.kubectl(&["annotate", &user, "vltava.dev/rotate=1"], "")?;
    wait_for("a restart with the new certificate", || {
        write()?;
        let pods = namespace.pods(component)?;
        ensure!(pods.iter().all(|pod| before.iter().all(|old| old.uid != pod.uid)), "{pods:?}");
        Ok(())
    })?;
    wait_until_ready(namespace)
}
