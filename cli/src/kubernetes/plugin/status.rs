//! `kubectl vltava status`: each resource under the one that it depends on.

use std::io::{self, Write};
use std::time::Duration;

use anyhow::{Result, ensure};
use crds::cluster::DAMAGED;
use crds::cluster::archive::ARCHIVING;
use crds::cluster::standby::{CREDENTIALS_READY, STANDBY_CURRENT};
use health::resource::{node_set_health, ready_resource_health};
use health::{Health, data_problem};
use k8s_openapi::jiff::Timestamp;
use serde_json::Value;

use super::kubectl::{Kubectl, items, name, text};
use super::liveness::Liveness;
use super::standby::with_age;
use crate::output::{self, Table};

/// Above this number, a Cluster's ready Backups, Topics or Users are counted instead of listed.
const MAX_LISTED: usize = 10;
const READY: &str = "Ready";
const WAITING: &str = "Waiting";
const UNKNOWN: &str = "Unknown";

pub(super) fn run(kubectl: &Kubectl, cluster: Option<&str>, all: bool) -> Result<()> {
    let list = kubectl.get(&[crds::CATEGORY])?;
    let liveness = Liveness::read(kubectl);
    let mut roots = tree(items(&list["items"]), &liveness, all);
    if let Some(cluster) = cluster {
        roots.retain(|root| root.label == format!("Cluster/{cluster}"));
    }
    let missing =
        cluster.map_or_else(|| "Vltava resources".to_owned(), |it| format!("Cluster {it}"));
    ensure!(!roots.is_empty(), "the namespace has no {missing}; select another with --namespace");
    let mut out = output::stdout();
    print(&roots, &liveness, &mut out)?;
    Ok(out.flush()?)
}

/// Arranges resources by their references. One whose parent is missing becomes a root.
pub(super) fn tree(objects: &[Value], liveness: &Liveness, all: bool) -> Vec<Node> {
    let mut nodes: Vec<_> =
        objects.iter().map(|it| (parent(it), Node::resource(it, liveness))).collect();
    nodes.sort_by(|a, b| a.1.label.cmp(&b.1.label));
    for kind in ["Connect", "SchemaRegistry", "Cluster", "RemoteCluster"] {
        for label in objects.iter().filter(|it| it["kind"] == kind).map(label) {
            // A `clusterRef` names either kind.
            let referenced = label.strip_prefix("Remote").unwrap_or(&label);
            let children =
                nodes.extract_if(.., |(parent, _)| parent.as_deref() == Some(referenced));
            let mut children: Vec<_> = children.map(|(_, child)| child).collect();
            if let Some((_, node)) = nodes.iter_mut().find(|(_, node)| node.label == label) {
                if node.has_outage {
                    children.iter_mut().for_each(Node::invalidate);
                }
                if !all {
                    summarize(&mut children, READY);
                    summarize(&mut children, UNKNOWN);
                }
                node.children.extend(children);
            }
        }
    }
    nodes.into_iter().map(|(_, node)| node).collect()
}

pub(super) fn print(roots: &[Node], liveness: &Liveness, out: &mut impl Write) -> io::Result<()> {
    let mut table = Table::new(["RESOURCE", "STATE", "LAG", "DETAILS"]);
    for root in roots {
        root.add_rows(&mut table, "", "");
    }
    table.print(out)?;
    match &liveness.stale {
        Some(reason) => writeln!(out, "\nThe details may be out of date: {reason}"),
        None => Ok(()),
    }
}

fn summarize(nodes: &mut Vec<Node>, state: &'static str) {
    for kind in ["Backup", "Topic", "User"] {
        let is_collapsible = |node: &Node| node.state == state && node.label.starts_with(kind);
        let count = nodes.iter().filter(|node| is_collapsible(node)).count();
        if count > MAX_LISTED {
            nodes.retain(|node| !is_collapsible(node));
            nodes.push(Node::new(format!("{count} {kind}s"), state, "list them with --all"));
        }
    }
}

fn label(object: &Value) -> String {
    format!("{}/{}", text(&object["kind"]), name(object))
}

/// Returns the label of the resource in the same namespace that `object` depends on.
fn parent(object: &Value) -> Option<String> {
    let spec = &object["spec"];
    if object["kind"] == "Connector" {
        let dedicated = crds::connector::resource::workers_name(name(object));
        return Some(format!(
            "Connect/{}",
            spec["connectRef"]["name"].as_str().unwrap_or(&dedicated)
        ));
    }
    if let Some(registry) = spec["registryRef"]["name"].as_str() {
        return Some(format!("SchemaRegistry/{registry}"));
    }
    if object["kind"] == "RemoteCluster" {
        return None;
    }
    let cluster = spec["clusterRef"]["name"].as_str()?;
    let namespace = &spec["clusterRef"]["namespace"];
    (namespace.is_null() || *namespace == object["metadata"]["namespace"])
        .then(|| format!("Cluster/{cluster}"))
}

/// Returns a resource's state and its explanation.
fn state(object: &Value) -> (&'static str, String) {
    let metadata = &object["metadata"];
    let status = &object["status"];
    let condition = |kind: &str| {
        items(&status["conditions"]).iter().find(|it| it["type"] == kind).unwrap_or(&Value::Null)
    };
    let ready = condition("Ready");
    let cause = format!("{}: {}", text(&ready["reason"]), text(&ready["message"]));
    if !metadata["deletionTimestamp"].is_null() {
        ("Deleting", cause)
    } else if condition("Paused")["status"] == "True" {
        ("Paused", text(&condition("Paused")["message"]).to_owned())
    } else if status["observedGeneration"] != metadata["generation"] {
        (WAITING, "the operator has not processed the latest spec".to_owned())
    } else if ready["status"] == "True" {
        (READY, text(&ready["message"]).to_owned())
    } else if condition("Stalled")["status"] == "True" {
        ("Stalled", cause)
    } else {
        (WAITING, cause)
    }
}

fn state_name(health: Health) -> &'static str {
    match health {
        Health::Healthy => READY,
        Health::Unknown => UNKNOWN,
        Health::Degraded => "Degraded",
        Health::Failing => "Failing",
    }
}

pub(super) struct Node {
    label: String,
    state: &'static str,
    lag: String,
    details: String,
    /// Whether this is a Cluster that has lost at least half of its brokers or controllers.
    has_outage: bool,
    children: Vec<Node>,
}

impl Node {
    fn new(label: String, state: &'static str, details: &str) -> Self {
        Self {
            label,
            state,
            lag: String::new(),
            details: details.to_owned(),
            has_outage: false,
            children: Vec::new(),
        }
    }

    fn resource(object: &Value, liveness: &Liveness) -> Self {
        let ((state, details), status) = (state(object), &object["status"]);
        let mut node = Self::new(label(object), state, &details);
        if let lag @ Value::Object(_) = &status["consumerLag"] {
            node.lag = format!("{} ({}s)", lag["records"], lag["seconds"]);
        }
        if object["kind"] == "Cluster" {
            node.add_nodes(status, liveness);
            node.add_components(status);
            node.add_archive(status);
            node.add_standby(status);
            node.add_damage(status);
        }
        if liveness.stale.is_some() {
            node.invalidate();
        } else if node.state == READY && !matches!(text(&status["state"]), "PAUSED" | "STOPPED") {
            let lag = Duration::from_secs(status["consumerLag"]["seconds"].as_u64().unwrap_or(0));
            node.state = state_name(ready_resource_health(&details, lag));
        }
        node.add_data_problems(status);
        node
    }

    fn add_data_problems(&mut self, status: &Value) {
        let mut conditions = items(&status["conditions"]).iter();
        let Some(found) = conditions.find(|it| it["type"] == data_problem::CONDITION) else {
            return;
        };
        let state = state_name(Health::Degraded);
        if self.state == READY {
            self.state = state;
        }
        self.children.push(Self::new("data".to_owned(), state, text(&found["message"])));
    }

    /// Withdraws the claims of readiness in this tree.
    fn invalidate(&mut self) {
        if self.state == READY {
            self.state = UNKNOWN;
        }
        self.children.iter_mut().for_each(Self::invalidate);
    }

    /// Adds the brokers and controllers. Their pods are more current than the Cluster's status.
    fn add_nodes(&mut self, status: &Value, liveness: &Liveness) {
        let mut health = Health::Healthy;
        let mut down = Vec::new();
        for (role, field) in [("broker", "brokers"), ("controller", "controllers")] {
            let nodes = items(&status[field]);
            let down_before = down.len();
            for node in nodes {
                let label = format!("{role} {}", node["id"]);
                let is_down = liveness.is_pod_down(text(&node["pod"]));
                let state = match node["ready"] == true {
                    _ if items(&status["scaling"]["removing"]).contains(&node["id"]) => "Draining",
                    true if is_down => "Down",
                    true => READY,
                    false => WAITING,
                };
                let details =
                    ["pod", "zone", "waitingFor"].into_iter().filter_map(|key| node[key].as_str());
                down.extend(is_down.then(|| label.clone()));
                self.children.push(Self::new(label, state, &Vec::from_iter(details).join(", ")));
            }
            health = health.max(node_set_health(nodes.len(), down.len() - down_before));
        }
        self.has_outage = health == Health::Failing;
        if self.state == READY && !down.is_empty() {
            self.state = state_name(health);
            self.details = format!("not ready: {}", down.join(", "));
        }
    }

    fn add_components(&mut self, status: &Value) {
        let state = |part: &Value| if part["ready"] == true { READY } else { WAITING };
        for (field, label) in [
            ("canary", "canary"),
            ("console", "console"),
            ("restProxy", "REST proxy"),
            ("sql", "SQL endpoint"),
        ] {
            if let Some(part) = status.get(field) {
                self.children.push(Self::new(
                    label.to_owned(),
                    state(part),
                    text(&part["message"]),
                ));
            }
        }
    }

    fn add_archive(&mut self, status: &Value) {
        let point = status["archive"]["newestRestorePoint"].as_str();
        let point = point.map(|time| format!("newest restore point {time}"));
        self.add_condition(status, ARCHIVING, "archive", point);
    }

    fn add_standby(&mut self, status: &Value) {
        let point = with_age(&status["standby"]["restorePoint"], Timestamp::now());
        let point = point.map(|time| format!("a failover keeps the records up to {time}"));
        self.add_condition(status, STANDBY_CURRENT, "standby", point);
        self.add_condition(status, CREDENTIALS_READY, "credentials", None);
    }

    /// Adds a row for a condition, if it exists. Its message follows `details` unless it is true.
    fn add_condition(&mut self, status: &Value, kind: &str, label: &str, details: Option<String>) {
        let Some(condition) = items(&status["conditions"]).iter().find(|it| it["type"] == kind)
        else {
            return;
        };
        let state = match text(&condition["status"]) {
            "True" if !self.has_outage => READY,
            "False" => state_name(Health::Failing),
            _ => UNKNOWN,
        };
        let problem =
            (condition["status"] != "True").then(|| text(&condition["message"]).to_owned());
        let details: Vec<_> = details.into_iter().chain(problem).collect();
        self.children.push(Self::new(label.to_owned(), state, &details.join("; ")));
    }

    fn add_damage(&mut self, status: &Value) {
        if let Some(damage) = items(&status["conditions"]).iter().find(|it| it["type"] == DAMAGED) {
            let state = state_name(Health::Failing);
            self.children.push(Self::new("damage".to_owned(), state, text(&damage["message"])));
        }
    }

    fn add_rows(&self, table: &mut Table, branch: &str, indent: &str) {
        let label = format!("{branch}{}", self.label);
        table.row([label, self.state.to_owned(), self.lag.clone(), self.details.clone()]);
        for (index, child) in self.children.iter().enumerate() {
            let (branch, line) = if index + 1 == self.children.len() {
                ("└─", "  ")
            } else {
                ("├─", "│ ")
            };
            child.add_rows(table, &format!("{indent}{branch} "), &format!("{indent}{line} "));
        }
    }
}
