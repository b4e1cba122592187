//! `kubectl vltava restart` and `drain`.

use std::io::{Write as _, stdout};

use anyhow::{Context as _, Result, bail, ensure};
use crds::cluster::Brokers;
use crds::connector::details::RESTART;
use k8s_openapi::jiff::Timestamp;
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::kubectl::{CLUSTERS, FIELD_MANAGER, Kubectl, items, text};
use crate::commands::kubectl::DrainArgs;

const PROGRESS_HINT: &str = "Follow the progress with `kubectl vltava status`.";

pub(super) fn restart(kubectl: &Kubectl, resource: &str) -> Result<()> {
    let (kind, name) = resource.split_once('/').unwrap_or((CLUSTERS, resource));
    let kind = format!("{}.{}", kind.split('.').next().unwrap_or(kind), crds::GROUP);
    let object = kubectl.get(&[&kind, name])?;
    match text(&object["kind"]) {
        "Cluster" | "Connector" => {
            let annotation = format!("{RESTART}={}", Timestamp::now());
            kubectl.run(&["annotate", &kind, name, "--overwrite", &annotation, FIELD_MANAGER])?;
        }
        "Connect" | "SchemaRegistry" | "StreamsApp" => {
            let selector = text(&object["status"]["selector"]);
            ensure!(
                !selector.is_empty(),
                "{resource} has no pods yet; see `kubectl vltava status`"
            );
            kubectl.run(&["rollout", "restart", "statefulset", "--selector", selector])?;
        }
        other => bail!("a {other} cannot be restarted, because it runs no process"),
    }
    Ok(writeln!(stdout(), "Restart requested. {PROGRESS_HINT}")?)
}

pub(super) fn drain(kubectl: &Kubectl, args: &DrainArgs) -> Result<()> {
    let cluster = kubectl.get(&[CLUSTERS, &args.cluster])?;
    let Some(Brokers { replicas, remove_ids, .. }) = brokers_after_drain(&cluster, args)? else {
        return Ok(writeln!(
            stdout(),
            "Broker {} is already in removeIds. {PROGRESS_HINT}",
            args.broker
        )?);
    };
    // The test fails if the spec has changed since it was read.
    let patch = json!([
        {"op": "test", "path": "/metadata/generation", "value": cluster["metadata"]["generation"]},
        {"op": "add", "path": "/spec/brokers/replicas", "value": replicas},
        {"op": "add", "path": "/spec/brokers/removeIds", "value": remove_ids},
    ]);
    let dry_run = if args.dry_run { "--dry-run=server" } else { "--dry-run=none" };
    kubectl.run(&[
        "patch",
        CLUSTERS,
        &args.cluster,
        dry_run,
        FIELD_MANAGER,
        "--type=json",
        "--patch",
        &patch.to_string(),
    ])?;
    writeln!(stdout(), "spec.brokers: {{replicas: {replicas}, removeIds: {remove_ids:?}}}")?;
    if !args.dry_run {
        writeln!(stdout(), "Make the same change in your manifest. {PROGRESS_HINT}")?;
    }
    Ok(())
}

/// Returns the new `spec.brokers`, or `None` if the broker's removal is already requested.
fn brokers_after_drain(cluster: &Value, args: &DrainArgs) -> Result<Option<Brokers>> {
    let DrainArgs { cluster: name, broker, .. } = args;
    let mut brokers = Brokers::deserialize(&cluster["spec"]["brokers"])
        .with_context(|| format!("cannot read spec.brokers of Cluster {name}"))?;
    if brokers.remove_ids.contains(broker) {
        return Ok(None);
    }
    let ids: Vec<_> =
        items(&cluster["status"]["brokers"]).iter().filter_map(|it| it["id"].as_i64()).collect();
    ensure!(
        ids.contains(&i64::from(*broker)),
        "Cluster {name} has no broker {broker}; its brokers are {ids:?}"
    );
    // Reducing the count again would remove a second broker.
    ensure!(
        !items(&cluster["status"]["scaling"]["removing"]).contains(&json!(broker)),
        "broker {broker} of Cluster {name} is already being drained by a scale-down"
    );
    let is_member = |pool: &&Value| items(&pool["nodeIds"]).contains(&json!(broker));
    let pool = items(&cluster["status"]["pools"]).iter().find(is_member);
    if let (Some(pool), true) = (pool, args.scale_down) {
        let pool = text(&pool["name"]);
        bail!(
            "broker {broker} is in pool {pool}: add it to spec.brokers.removeIds and decrease the \
             pool's replicas in one edit"
        );
    }
    brokers.remove_ids.push(*broker);
    brokers.replicas -= i32::from(args.scale_down);
    ensure!(
        brokers.replicas > 0 || !items(&cluster["spec"]["pools"]).is_empty(),
        "Cluster {name} needs one broker; omit --scale-down to replace it"
    );
    Ok(Some(brokers))
}
