//! The guide to the SQL endpoint works: users read with their own ACLs, an edited view reaches the
//! running pod, and the endpoint is deleted with its field.

use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::Namespace;
use e2e::vltava::{self, Server};
use e2e::{process, wait};
use serde_json::json;

use crate::operator;

const GUIDE: &str = include_str!("../../../docs/guides/operate/sql-endpoint.md");
const GUIDE_QUERY: &str = "SELECT * FROM revenue";
const CLUSTER: &str = "clusters.vltava.dev/demo";
/// Covers the Cluster's resync and the kubelet's update of the ConfigMap.
const DEADLINE: Duration = Duration::from_secs(300);

#[test]
fn endpoint_enforces_user_permissions_and_follows_views() -> Result<()> {
    operator::installed()?;
    Namespace::run("sql-endpoint", |namespace| {
        let [objects] = blocks("yaml")?;
        namespace.apply(objects)?;
        let topic = json!({"apiVersion": "vltava.dev/v1alpha1", "kind": "Topic",
            "metadata": {"name": "orders"}, "spec": {"clusterRef": {"name": "demo"}}});
        namespace.apply(&topic.to_string())?;
        apply_view(namespace, "sum(amount) AS total")?;
        namespace.wait_until_ready()?;
        let orders =
            [2, 3].map(|amount| json!({"region": "Bohemia", "amount": amount}).to_string());
        namespace.exec("broker", &["produce", "orders"], &orders.join("\n"))?;
        wait_for_view(namespace, "Bohemia|5")?;
        let brokers = namespace.pods("broker")?;
        let instances = namespace.pods("sql")?;

        let error = query(namespace, "SELECT * FROM orders").err().context("orders is readable")?;
        ensure!(format!("{error:#}").contains("ERROR:"), "{error:#}");
        let tables =
            "SELECT table_name FROM information_schema.tables WHERE table_schema = $$public$$";
        let tables = query(namespace, tables)?;
        ensure!(tables == "revenue", "{tables}");

        apply_view(namespace, "sum(amount) AS total, count(*) AS orders")?;
        wait_for_view(namespace, "Bohemia|5|2")?;
        ensure!(namespace.pods("sql")? == instances, "the endpoint was restarted");

        let patch = r#"{"spec": {"sql": null}}"#;
        namespace.kubectl(&["patch", CLUSTER, "--type=merge", "--patch", patch], "")?;
        wait::until("the endpoint to be deleted", DEADLINE, || {
            let kinds = "statefulsets,pods,services,networkpolicies,secrets,configmaps";
            let names = namespace.kubectl(&["get", kinds, "--output=name"], "")?;
            ensure!(!names.contains("demo-sql"), "{names}");
            let status = namespace.object(CLUSTER)?["status"].take();
            ensure!(status.get("sql").is_none(), "{status}");
            Ok(())
        })?;
        ensure!(namespace.pods("broker")? == brokers, "a broker was restarted");
        Ok(())
    })
}

/// Returns the guide's code blocks. Fails unless there are `N`, so that none remains untested.
fn blocks<const N: usize>(language: &str) -> Result<[&'static str; N]> {
    let fence = format!("```{language}\n");
    let blocks = GUIDE.split(&fence).skip(1).filter_map(|rest| rest.split("```").next());
    Vec::from_iter(blocks)
        .try_into()
        .ok()
        .with_context(|| format!("expected {N} {language} blocks"))
}

fn apply_view(namespace: &Namespace, aggregates: &str) -> Result<()> {
    let sql = format!(
        "CREATE SOURCE orders (region text, amount int);
         CREATE MATERIALIZED VIEW revenue AS SELECT region, {aggregates} FROM orders GROUP BY region"
    );
    let app = json!({"apiVersion": "vltava.dev/v1alpha1", "kind": "StreamsApp",
        "metadata": {"name": "revenue"}, "spec": {"clusterRef": {"name": "demo"}, "sql": sql}});
    namespace.apply(&app.to_string()).map(drop)
}

fn wait_for_view(namespace: &Namespace, expected: &str) -> Result<()> {
    wait::until("the view", DEADLINE, || {
        let rows = query(namespace, GUIDE_QUERY)?;
        ensure!(rows == expected, "{rows}");
        Ok(())
    })
}

/// Runs the guide's commands with another query. Each call forwards a new port, because kubectl can
/// exit when a client resets its connection.
fn query(namespace: &Namespace, sql: &str) -> Result<String> {
    let [forward, connect] = blocks("sh")?;
    let dir = tempfile::tempdir()?;
    let port = vltava::free_address()?.port().to_string();
    let shell = |script: &str| {
        let kubectl = format!("kubectl --namespace {}", namespace.name());
        let script = script.replace("5433", &port).replace("kubectl", &kubectl);
        let mut command = Command::new("bash");
        command.args(["-ec", &script]).current_dir(dir.path());
        command
    };
    let (wait, forward) = forward.split_once('\n').context("the guide does not wait")?;
    process::run(&mut shell(wait), "")?;
    let _forward = Server::start(shell(&format!("exec {forward}")), &dir.path().join("log"))?
        .wait_for_log("Forwarding from")?;
    let connect = connect.replace(GUIDE_QUERY, sql).replace("psql ", "psql -XAt ");
    Ok(process::run(&mut shell(&connect), "")?.trim().to_owned())
}
