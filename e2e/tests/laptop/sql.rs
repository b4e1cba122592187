//! The SQL example equals its query, also after a restart and an edit.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::project::Project;

fn records(project: &Project, file: &str) -> Result<Vec<Value>> {
    let text = fs::read_to_string(project.path(file))?;
    Ok(text.lines().map(serde_json::from_str).collect::<Result<_, _>>()?)
}

/// Computes the view from the input files, over the orders of at least `min_cents`.
fn expected_rows(project: &Project, min_cents: u64) -> Result<BTreeSet<String>> {
    let mut regions = BTreeMap::new();
    for customer in records(project, "customers.jsonl")? {
        let region = customer["region"].as_str().context("a customer has no region")?;
        regions.insert(customer["id"].to_string(), region.to_owned());
    }
    let mut amounts = BTreeMap::<_, Vec<u64>>::new();
    for order in records(project, "orders.jsonl")? {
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

/// Runs the pipeline, and checks the last line of each region.
fn run_and_check(project: &Project, min_cents: u64) -> Result<()> {
    let output = project.run_once()?;
    let text = fs::read_to_string(project.path("revenue.csv"))?;
    let lines = text.lines().filter_map(|line| Some((line.split_once(',')?.0, line.to_owned())));
    let found: BTreeSet<_> = BTreeMap::from_iter(lines).into_values().collect();
    let expected = expected_rows(project, min_cents)?;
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
