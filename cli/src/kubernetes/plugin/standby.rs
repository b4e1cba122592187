//! `kubectl vltava standby`: edits `spec.standby`, and waits for the operator.

use std::io::{self, Write, stdout};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use crds::cluster::standby::{CREDENTIALS_READY, STANDBY_CURRENT};
use k8s_openapi::jiff::Timestamp;
use serde_json::{Value, json};

use super::kubectl::{CLUSTERS, FIELD_MANAGER, Kubectl, items, name, text};
use crate::commands::kubectl::{PromoteArgs, RoleArgs, StandbyAction};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) fn run(kubectl: &Kubectl, action: &StandbyAction) -> Result<()> {
    match action {
        StandbyAction::Status { cluster } => {
            Ok(print_status(&read(kubectl, cluster.as_deref())?, Timestamp::now(), &mut stdout())?)
        }
        StandbyAction::Demote(args) => demote(kubectl, args),
        StandbyAction::Promote(args) => promote(kubectl, args),
    }
}

fn read(kubectl: &Kubectl, cluster: Option<&str>) -> Result<Value> {
    let cluster = kubectl.cluster(cluster)?;
    ensure!(
        cluster["spec"]["standby"].is_object(),
        "Cluster {} has no spec.standby; add it, with the other cluster's archive as its source",
        name(&cluster)
    );
    Ok(cluster)
}

fn demote(kubectl: &Kubectl, args: &RoleArgs) -> Result<()> {
    let cluster = read(kubectl, Some(&args.cluster))?;
    let status = &cluster["status"]["standby"];
    ensure!(
        matches!(text(&status["role"]), "Demoting" | "Standby") || status["mayDemote"] == true,
        "Cluster {0} is not a confirmed primary: run `kubectl vltava standby promote {0}` first",
        args.cluster
    );
    patch(kubectl, &cluster, &json!({"promote": false, "force": null, "allowPartial": null}))?;
    wait(kubectl, args, |status| status["role"] == "Standby")?;
    Ok(writeln!(
        stdout(),
        "Cluster {} is a standby. Set spec.standby.promote to false in its manifest, and promote the \
         other cluster.",
        args.cluster
    )?)
}

fn promote(kubectl: &Kubectl, args: &PromoteArgs) -> Result<()> {
    let PromoteArgs { role: target, force, allow_partial } = args;
    let mut out = stdout();
    let cluster = read(kubectl, Some(&target.cluster))?;
    let was_primary = cluster["status"]["standby"]["role"] == "Primary";
    if let Some(problem) =
        condition(&cluster, CREDENTIALS_READY).filter(|it| it["status"] == "False")
    {
        writeln!(out, "Warning: {}", text(&problem["message"]))?;
    }
    let unforced = json!({"promote": true, "force": null, "allowPartial": null});
    let is_promoting = cluster["status"]["standby"]["role"] == "Promoting";
    let is_failover = *force && !was_primary;
    if is_failover && !is_promoting {
        print_risk(&cluster["status"]["standby"], *allow_partial, Timestamp::now(), &mut out)?;
        let number = &cluster["status"]["standby"]["nextPromotion"];
        ensure!(
            number.is_i64(),
            "Cluster {} is not a standby with a restore point, or has an old spec.standby.force; see `kubectl vltava standby status`",
            target.cluster
        );
        let forced = json!({"promote": true, "force": number, "allowPartial": allow_partial});
        patch(kubectl, &cluster, &forced)?;
    } else if !is_promoting {
        patch(kubectl, &cluster, &unforced)?;
    }
    let cluster =
        wait(kubectl, target, |it| it["role"] == "Primary" && it["demotionStartTime"].is_null())?;
    writeln!(out, "Cluster {} is the primary.", target.cluster)?;
    let promotion = &cluster["status"]["standby"]["lastPromotion"];
    if !was_primary && let Some(loss) = promotion["possibleLoss"].as_str() {
        writeln!(out, "Possible loss: {loss}")?;
    }
    if is_failover {
        patch(kubectl, &cluster, &unforced)?;
    }
    Ok(writeln!(out, "Set spec.standby.promote to true in its manifest, and restart the clients.")?)
}

/// Changes fields of `spec.standby`.
fn patch(kubectl: &Kubectl, cluster: &Value, fields: &Value) -> Result<()> {
    let patch = json!({"spec": {"standby": fields}}).to_string();
    kubectl.run(&[
        "patch",
        CLUSTERS,
        name(cluster),
        FIELD_MANAGER,
        "--type=merge",
        "--patch",
        &patch,
    ])
}

/// Prints the progress until `status.standby` of the latest spec satisfies `is_done`.
fn wait(kubectl: &Kubectl, args: &RoleArgs, is_done: impl Fn(&Value) -> bool) -> Result<Value> {
    let started = Instant::now();
    let mut printed = String::new();
    loop {
        let cluster = kubectl.get(&[CLUSTERS, &args.cluster]).context(
            "cannot follow the change, which continues; see `kubectl vltava standby status`",
        )?;
        let status = &cluster["status"]["standby"];
        let message = if condition(&cluster, "Paused").is_some() {
            "reconciliation is paused"
        } else if cluster["status"]["observedGeneration"] != cluster["metadata"]["generation"] {
            "waiting for the operator"
        } else if condition(&cluster, STANDBY_CURRENT).is_some_and(|it| it["reason"] == "NoReport")
        {
            "the brokers have not reported their role"
        } else if is_done(status) && status["changeRequested"] != true {
            return Ok(cluster);
        } else {
            text(&status["message"])
        };
        if started.elapsed().as_secs() >= args.timeout {
            bail!(
                "Cluster {} has not changed its role within {} s: {message}. The request stays in \
                 spec.standby; see `kubectl vltava standby status`",
                args.cluster,
                args.timeout
            );
        }
        if message != printed {
            writeln!(stdout(), "{message}")?;
            message.clone_into(&mut printed);
        }
        thread::sleep(POLL_INTERVAL);
    }
}

fn condition<'a>(cluster: &'a Value, kind: &str) -> Option<&'a Value> {
    items(&cluster["status"]["conditions"]).iter().find(|it| it["type"] == kind)
}

/// Formats a time with its age.
pub(super) fn with_age(time: &Value, now: Timestamp) -> Option<String> {
    let time: Timestamp = time.as_str()?.parse().ok()?;
    Some(format!("{time} ({}s old)", now.duration_since(time).as_secs().max(0)))
}

fn print_status(cluster: &Value, now: Timestamp, out: &mut impl Write) -> io::Result<()> {
    let status = &cluster["status"]["standby"];
    let promotion = &status["lastPromotion"];
    let string = |value: &Value| value.as_str().map(str::to_owned);
    let message = |kind| string(&condition(cluster, kind)?["message"]);
    let partial = status["partialReason"].as_str().and_then(|cause| {
        Some(format!("{}: {cause}", with_age(&status["newestRestorePoint"], now)?))
    });
    for (label, value) in [
        ("Role", Some(status["role"].as_str().unwrap_or("not reported").to_owned())),
        ("State", string(&status["message"])),
        ("Standby", message(STANDBY_CURRENT)),
        ("Restore point", with_age(&status["restorePoint"], now)),
        ("Partial point", partial),
        ("Credentials", message(CREDENTIALS_READY)),
        ("Last promotion", string(&promotion["time"])),
        ("Possible loss", string(&promotion["possibleLoss"])),
    ] {
        if let Some(value) = value {
            writeln!(out, "{:<16}{value}", format!("{label}:"))?;
        }
    }
    print_lagging_topics(status, now, out)
}

fn print_lagging_topics(status: &Value, now: Timestamp, out: &mut impl Write) -> io::Result<()> {
    let topics = items(&status["laggingTopics"]);
    if topics.is_empty() {
        return Ok(());
    }
    writeln!(out, "The partial point has these topics only up to an earlier time:")?;
    for topic in topics {
        let time = with_age(&topic["restorePoint"], now);
        writeln!(out, "  {}  {}", text(&topic["name"]), time.as_deref().unwrap_or("unknown"))?;
    }
    match status["laggingTopicCount"].as_u64().unwrap_or(0).saturating_sub(topics.len() as u64) {
        0 => Ok(()),
        more => writeln!(out, "  and {more} more"),
    }
}

/// Describes what a failover may lose.
fn print_risk(
    status: &Value,
    allows_partial: bool,
    now: Timestamp,
    out: &mut impl Write,
) -> io::Result<()> {
    let field = if allows_partial { "newestRestorePoint" } else { "restorePoint" };
    match with_age(&status[field], now) {
        Some(time) => writeln!(out, "The failover may lose everything written after {time}.")?,
        None => writeln!(out, "The standby has reported no restore point for this failover.")?,
    }
    if allows_partial {
        print_lagging_topics(status, now, out)?;
    } else if status["partialReason"].is_string()
        && let Some(time) = with_age(&status["newestRestorePoint"], now)
    {
        writeln!(out, "It does not use the partial point of {time}, which needs --allow-partial.")?;
    }
    Ok(())
}
