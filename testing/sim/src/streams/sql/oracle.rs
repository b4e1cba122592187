//! Computes each view from all of its input, and compares the committed output with it.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use bytes::Bytes;
use protocol::TopicPartition;
use serde_json::Value;
use sim_platform::{PARTITIONS, cluster};

use super::app::{RESULTS, TOP, View, WINDOW_MS};
use super::input::Input;

/// The values of [`View::columns`].
type Row = Vec<i64>;

#[derive(Debug)]
struct Change {
    key: Option<Bytes>,
    /// `None` for a tombstone.
    row: Option<Row>,
}

/// Checks the output once the app has committed all input, and returns the number of rows.
pub(super) fn check(input: &Input) -> Result<usize, String> {
    let view = input.view;
    let commits = read_commits(view)?;
    let mut found = match view {
        View::Revenue | View::TopOrders => replay(commits, |_| Ok(()))?,
        View::Balances => replay(commits, check_sum_is_zero)?,
        // Keys are ignored, so that a window that is written twice is an error.
        View::Visits => {
            let rows: Option<Vec<Row>> = commits.into_iter().flatten().map(|of| of.row).collect();
            rows.ok_or("an append-only view has a tombstone")?
        }
    };
    let mut expected = match view {
        View::Revenue => revenue(input),
        View::TopOrders => top_orders(input),
        View::Visits => visits(input),
        View::Balances => balances(input),
    };
    found.sort_unstable();
    expected.sort_unstable();
    if found != expected {
        return Err(format!("{:?} are {found:?} instead of {expected:?}", view.columns()));
    }
    Ok(found.len())
}

/// Returns the changes of each committed transaction, in commit order.
fn read_commits(view: View) -> Result<Vec<Vec<Change>>, String> {
    let mut commits = BTreeMap::<_, Vec<_>>::new();
    for partition in 0..PARTITIONS {
        let id = TopicPartition::new(RESULTS, partition);
        for record in cluster(|cluster| cluster.read(&id, 0)) {
            let commit = cluster(|cluster| cluster.commit_number(&id, record.offset));
            let commit = commit.ok_or("a result is not part of a committed transaction")?;
            let row = record.value.map(|value| parse_row(view, &value)).transpose()?;
            commits.entry(commit).or_default().push(Change { key: record.key, row });
        }
    }
    Ok(commits.into_values().collect())
}

fn parse_row(view: View, value: &[u8]) -> Result<Row, String> {
    let fields: Value =
        serde_json::from_slice(value).map_err(|error| format!("a result is not JSON: {error}"))?;
    let row: Option<Row> = view.columns().iter().map(|name| fields[*name].as_i64()).collect();
    row.ok_or_else(|| format!("the result {fields} lacks an integer column"))
}

/// Returns the last row of each key. Calls `check_commit` with the rows after each commit.
fn replay(
    commits: Vec<Vec<Change>>,
    check_commit: impl Fn(&[Row]) -> Result<(), String>,
) -> Result<Vec<Row>, String> {
    let mut table = BTreeMap::<Option<Bytes>, Option<Row>>::new();
    let mut rows = Vec::new();
    for changes in commits {
        table.extend(changes.into_iter().map(|change| (change.key, change.row)));
        rows = table.values().flatten().cloned().collect();
        check_commit(&rows)?;
    }
    Ok(rows)
}

fn check_sum_is_zero(balances: &[Row]) -> Result<(), String> {
    match balances.iter().map(|row| row[1]).sum::<i64>() {
        0 => Ok(()),
        sum => Err(format!("after a commit, the balances {balances:?} sum to {sum}")),
    }
}

fn group<K: Ord, V>(pairs: impl Iterator<Item = (K, V)>) -> BTreeMap<K, Vec<V>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for (key, value) in pairs {
        groups.entry(key).or_default().push(value);
    }
    groups
}

fn revenue(input: &Input) -> Vec<Row> {
    let orders = input.orders.values();
    let joined = orders.filter_map(|of| Some((*input.regions.get(&of.customer)?, of.amount)));
    let mut rows = Vec::new();
    for (region, amounts) in group(joined) {
        let largest = amounts.iter().copied().max().unwrap_or_default();
        rows.push(vec![region, amounts.len() as i64, amounts.iter().sum(), largest]);
    }
    rows
}

fn top_orders(input: &Input) -> Vec<Row> {
    let orders = input.orders.iter().map(|(id, of)| (of.customer, (Reverse(of.amount), *id)));
    let mut rows = Vec::new();
    for (customer, mut ranked) in group(orders) {
        ranked.sort_unstable();
        for (place, (Reverse(amount), id)) in (1..).zip(ranked).take(TOP) {
            rows.push(vec![customer, place, id, amount]);
        }
    }
    rows
}

/// Returns the closed windows, which the time of their first click identifies.
fn visits(input: &Input) -> Vec<Row> {
    let clicks = input.clicks.iter().map(|of| ((of.page, of.time_ms / WINDOW_MS), of.time_ms));
    let mut rows = Vec::new();
    for ((page, window), times_ms) in group(clicks) {
        if (window + 1) * WINDOW_MS <= input.watermark_ms() {
            let first_ms = times_ms.iter().copied().min().unwrap_or_default();
            rows.push(vec![page, times_ms.len() as i64, first_ms]);
        }
    }
    rows
}

fn balances(input: &Input) -> Vec<Row> {
    let transfers = input.transfers.iter();
    let entries = transfers.flat_map(|of| [(of.payee, of.amount), (of.payer, -of.amount)]);
    let accounts = group(entries).into_iter();
    accounts.map(|(account, amounts)| vec![account, amounts.iter().sum()]).collect()
}
