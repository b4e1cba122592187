//! The SQL example equals its query, also after a restart, an edit, SIGKILL and a recovery.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;
use std::{fs, thread};

use anyhow::{Context, Result, ensure};
use e2e::kubectl::repository;
use e2e::wait;
use serde_json::{Value, json};

use crate::project::Project;

const KILLS: u64 = 4;
/// The parts of the input that are appended between a start and the next kill.
const PARTS_PER_KILL: u64 = 8;
const ORDERS_PER_PART: u64 = 300;
const MOVES_PER_PART: u64 = 20;
const CUSTOMERS: u64 = 200;
const REGIONS: u64 = 7;
const DEADLINE: Duration = Duration::from_secs(60);

/// Writes the topic `orders` to a file. It has duplicates, since a killed source rereads uncommitted
/// lines, and the view must count each of them once.
const ORDERS_SINK: &str = "
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata:
  name: write-orders
spec:
  connectRef:
    name: demo
  class: FileStreamSink
  config:
    topics: orders
    file: written.jsonl
    key.converter: org.apache.kafka.connect.storage.StringConverter
    value.converter: org.apache.kafka.connect.storage.StringConverter
";

const BACKUP: &str = "
apiVersion: vltava.dev/v1alpha1
kind: Backup
metadata: {name: early}
spec: {clusterRef: {name: demo}}
";

fn records(project: &Project, file: &str) -> Result<Vec<Value>> {
    let text = fs::read_to_string(project.path(file))?;
    Ok(text.lines().map(serde_json::from_str).collect::<Result<_, _>>()?)
}

/// Computes the view over the orders of at least `min_cents` in the file `orders`.
fn expected_rows(project: &Project, orders: &str, min_cents: u64) -> Result<BTreeSet<String>> {
    let mut regions = BTreeMap::new();
    for customer in records(project, "customers.jsonl")? {
        let region = customer["region"].as_str().context("a customer has no region")?;
        regions.insert(customer["id"].to_string(), region.to_owned());
    }
    let mut amounts = BTreeMap::<_, Vec<u64>>::new();
    for order in records(project, orders)? {
        let amount = order["amount"].as_f64().context("an order has no amount")?;
        let cents = (amount * 100.0).round() as u64;
        if let Some(region) = regions.get(&order["customer_id"].to_string())
            && cents >= min_cents
        {
            amounts.entry(region).or_default().push(cents);
        }
    }
    let rows = amounts.into_iter().map(|(region, cents)| {
        let total: u64 = cents.iter().sum();
        format!("{region},{},{}.{:02}", cents.len(), total / 100, total % 100)
    });
    Ok(rows.collect())
}

fn run_and_check(project: &Project, min_cents: u64) -> Result<()> {
    run_and_compare(project, "orders.jsonl", min_cents)
}

/// Runs the pipeline, and compares the last line of each region with [`expected_rows`].
fn run_and_compare(project: &Project, orders: &str, min_cents: u64) -> Result<()> {
    let output = project.run_once()?;
    let text = fs::read_to_string(project.path("revenue.csv"))?;
    let lines = text.lines().filter_map(|line| Some((line.split_once(',')?.0, line.to_owned())));
    let found: BTreeSet<_> = BTreeMap::from_iter(lines).into_values().collect();
    let expected = expected_rows(project, orders, min_cents)?;
    ensure!(found == expected, "expected {expected:?}, found {found:?}\n{output}");
    Ok(())
}

#[test]
fn revenue_follows_new_orders_and_moved_customers() -> Result<()> {
    let project = Project::copy_of("sql")?;
    run_and_check(&project, 0)?;
    project.append("orders.jsonl", "{\"id\": 9, \"customer_id\": 4, \"amount\": 1.05}\n")?;
    project.append("customers.jsonl", "{\"id\": 1, \"region\": \"Silesia\"}\n")?;
    run_and_check(&project, 0)
}

#[test]
fn edited_view_is_rebuilt_from_its_input() -> Result<()> {
    let project = Project::copy_of("sql")?;
    run_and_check(&project, 0)?;
    let app = fs::read_to_string(project.path("app.yaml"))?;
    fs::write(project.path("app.yaml"), app.replace("GROUP BY", "WHERE o.amount >= 10 GROUP BY"))?;
    run_and_check(&project, 1000)
}

/// Appends orders, and adds or moves customers. Some orders precede their customer.
fn append_part(project: &Project, part: u64) -> Result<()> {
    let mut orders = String::new();
    for id in part * ORDERS_PER_PART..(part + 1) * ORDERS_PER_PART {
        let amount = (id % 997 + 1) as f64 / 4.0;
        let order = json!({"id": id, "customer_id": id * 31 % CUSTOMERS, "amount": amount});
        orders += &format!("{order}\n");
    }
    project.append("orders.jsonl", &orders)?;
    let mut customers = String::new();
    for change in part * MOVES_PER_PART..(part + 1) * MOVES_PER_PART {
        let region = format!("region-{}", change % REGIONS);
        customers += &format!("{}\n", json!({"id": change % CUSTOMERS, "region": region}));
    }
    project.append("customers.jsonl", &customers)
}

#[test]
fn revenue_is_correct_after_repeated_kills() -> Result<()> {
    let project = Project::copy_of("sql")?;
    fs::write(project.path("orders-sink.yaml"), ORDERS_SINK)?;
    // Every region keeps customers, so that none ends with a tombstone.
    fs::write(project.path("customers.jsonl"), "")?;
    for round in 0..KILLS {
        let first_part = round * PARTS_PER_KILL;
        append_part(&project, first_part)?;
        let before = project.size("revenue.csv");
        let mut server = project.start()?;
        wait::until("the first results of this round", DEADLINE, || {
            ensure!(server.runs(), "it ended:\n{}", server.log());
            ensure!(project.size("revenue.csv") > before, "nothing was written");
            Ok(())
        })?;
        // Input keeps arriving, so that the kill interrupts work, at another point in each round.
        for part in first_part + 1..first_part + PARTS_PER_KILL {
            append_part(&project, part)?;
            thread::sleep(Duration::from_millis(60 + 25 * round));
        }
        ensure!(server.runs(), "it ended:\n{}", server.log());
        server.kill()?;
    }
    run_and_compare(&project, "written.jsonl", 0)?;
    let written = project.lines("written.jsonl")?;
    for order in project.lines("orders.jsonl")?.keys() {
        ensure!(written.contains_key(order), "lost: {order}");
    }
    Ok(())
}

/// Adds `fields` to the spec of the example's Cluster.
fn set_cluster(project: &Project, fields: &[&str]) -> Result<()> {
    let original = fs::read_to_string(repository("examples/sql/cluster.yaml"))?;
    let spec = format!("spec:\n  {}\n", fields.join("\n  "));
    Ok(fs::write(project.path("cluster.yaml"), original.replacen("spec:\n", &spec, 1))?)
}

#[test]
fn revenue_is_correct_after_recovery_from_a_backup() -> Result<()> {
    let project = Project::copy_of("sql")?;
    let run_parts = |mut parts: Range<u64>| {
        parts.try_for_each(|part| append_part(&project, part))?;
        run_and_check(&project, 0)
    };
    set_cluster(&project, &["archive: {url: first, interval: 1s}"])?;
    fs::write(project.path("customers.jsonl"), "")?;
    // These parts add all customers, so every later one retracts orders that are in the backup.
    let backed_up = CUSTOMERS / MOVES_PER_PART;
    run_parts(0..backed_up)?;
    fs::write(project.path("backup.yaml"), BACKUP)?;
    project.run_once()?;
    run_parts(backed_up..backed_up + 2)?;

    fs::remove_dir_all(project.path("data"))?;
    // Earlier lines must not stand in for missing results.
    fs::remove_file(project.path("revenue.csv"))?;
    let recovery = "bootstrap: {recovery: {source: {url: first}, recoveryTarget: {backup: early}}}";
    set_cluster(&project, &["archive: {url: second, interval: 1s}", recovery])?;
    // The sources read the lines after the backup again.
    project.start()?.wait_for_log("recovery: restored to")?.terminate()?;
    run_parts(backed_up + 2..backed_up + 4)
}
