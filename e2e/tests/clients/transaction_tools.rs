//! `kafka-transactions` lists transactions, and finds and aborts hanging ones.

use std::net::SocketAddr;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::{process, wait};

use crate::client::create_topic;
use crate::java::Tools;
use crate::three_brokers::ThreeBrokers;
use crate::transaction_records;

const DEADLINE: Duration = Duration::from_secs(60);
const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clients/open_transaction.py");
const CLASS: &str = "TransactionsCommand";

/// Runs the tools sequentially on one cluster, since each takes a second to start.
#[test]
fn kafka_tools_find_and_abort_transactions() -> Result<()> {
    let cluster = ThreeBrokers::start()?;
    let tools = Tools::from_environment(cluster.address)?;
    let all = || -> Result<()> {
        has_three_brokers(&tools)?;
        create_topic(cluster.address, "t")?;
        open(cluster.address, &tools).context("an open transaction")?;
        hanging(cluster.address, &tools).context("a hanging transaction")?;
        transaction_records::read(cluster.address, cluster.dir.path())
            .context("__transaction_state")
    };
    all().with_context(|| cluster.server.log())
}

/// The first broker may start before the others.
fn has_three_brokers(tools: &Tools) -> Result<()> {
    let create = ["--create", "--topic", "first", "--replica-assignment", "0:1:2"];
    wait::until("three brokers", DEADLINE, || tools.run("TopicCommand", &create)).map(drop)
}

/// Abandons an open transaction. `known` is whether the coordinator knows the partition.
fn leave_open(broker: SocketAddr, id: &str, known: bool) -> Result<()> {
    let python = std::env::var_os("KAFKA_PYTHON").context("KAFKA_PYTHON names no Python")?;
    let known = if known { "known" } else { "unknown" };
    let mut command = Command::new(python);
    command.args([SCRIPT, &broker.to_string(), "t", id, known]);
    process::run(&mut command, "").map(drop)
}

/// Returns the first table row whose `column` has `text`, keyed by column name.
fn row(table: &str, column: &str, text: &str) -> Option<Vec<(String, String)>> {
    let mut lines = table.lines().map(|line| line.split_whitespace().map(str::to_owned));
    let names: Vec<String> = lines.next()?.collect();
    let rows = lines.map(|cells| names.iter().cloned().zip(cells).collect::<Vec<_>>());
    let is_meant = |row: &Vec<(String, String)>| row.iter().any(|(n, v)| n == column && v == text);
    rows.into_iter().find(is_meant)
}

fn cell<'a>(row: &'a [(String, String)], column: &str) -> Result<&'a str> {
    let found = row.iter().find(|(name, _)| name == column);
    found.map(|(_, value)| &**value).with_context(|| format!("no {column} in {row:?}"))
}

/// Returns the start offset of a partition's open transaction on one replica.
fn open_at(tools: &Tools, broker: &str) -> Result<Option<String>> {
    let of = ["describe-producers", "--topic", "t", "--partition", "0", "--broker-id", broker];
    let table = tools.run(CLASS, &of)?;
    let column = "CurrentTransactionStartOffset";
    ensure!(table.contains(column), "{table}");
    let offsets = table.lines().skip(1).filter_map(|line| line.split_whitespace().last());
    Ok(offsets.filter(|offset| *offset != "None").map(str::to_owned).next())
}

fn hanging_transactions(tools: &Tools) -> Result<String> {
    tools.run(CLASS, &["find-hanging", "--topic", "t"])
}

fn state(tools: &Tools, id: &str) -> Result<String> {
    let described = tools.run(CLASS, &["describe", "--transactional-id", id])?;
    let row = row(&described, "TransactionalId", id).with_context(|| described.clone())?;
    cell(&row, "TransactionState").map(str::to_owned)
}

/// A transaction known to its coordinator is not hanging, and an administrator can end it before
/// its timeout.
fn open(broker: SocketAddr, tools: &Tools) -> Result<()> {
    leave_open(broker, "open", true)?;
    let listed = tools.run(CLASS, &["list"])?;
    let listed = row(&listed, "TransactionalId", "open").with_context(|| listed.clone())?;
    ensure!(cell(&listed, "TransactionState")? == "Ongoing", "{listed:?}");
    let described = tools.run(CLASS, &["describe", "--transactional-id", "open"])?;
    ensure!(described.contains("t-0"), "{described}");
    for replica in ["0", "1", "2"] {
        wait::until("the replica to follow", DEADLINE, || {
            ensure!(open_at(tools, replica)?.is_some(), "no transaction is open at {replica}");
            Ok(())
        })?;
    }
    let hanging = hanging_transactions(tools)?;
    ensure!(hanging.lines().count() == 1, "it does not hang:\n{hanging}");

    tools.run(CLASS, &["forceTerminateTransaction", "--transactionalId", "open"])?;
    ensure!(state(tools, "open")? != "Ongoing", "it is still open");
    ensure!(open_at(tools, "0")?.is_none(), "its partition does not know the end");
    Ok(())
}

fn verify_partitions(tools: &Tools, enabled: bool) -> Result<()> {
    let config = format!("transaction.partition.verification.enable={enabled}");
    let of = ["--alter", "--entity-type", "brokers", "--entity-default", "--add-config", &config];
    tools.run("ConfigCommand", &of).map(drop)
}

/// Unless configured otherwise, brokers reject transactional records unknown to the coordinator.
fn hanging(broker: SocketAddr, tools: &Tools) -> Result<()> {
    ensure!(leave_open(broker, "refused", false).is_err(), "the record was taken");
    ensure!(hanging_transactions(tools)?.lines().count() == 1, "the record was taken");
    verify_partitions(tools, false)?;
    wait::until("a transaction that hangs", DEADLINE, || leave_open(broker, "hanging", false))?;

    let found = hanging_transactions(tools)?;
    let hanging = row(&found, "Topic", "t").with_context(|| found.clone())?;
    ensure!(cell(&hanging, "Partition")? == "0", "{found}");
    let offset = cell(&hanging, "StartOffset")?;
    let abort = ["abort", "--topic", "t", "--partition", "0", "--start-offset", offset];
    tools.run(CLASS, &abort)?;
    let found = hanging_transactions(tools)?;
    ensure!(found.lines().count() == 1, "it still hangs:\n{found}");
    verify_partitions(tools, true)
}
