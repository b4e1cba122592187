//! Kafka's Java share consumer and share group tools work against three brokers.

mod differential;

use anyhow::{Result, ensure};
use e2e::{process, vltava};

use crate::java::{Java, Tools};
use crate::three_brokers::ThreeBrokers;

const WORKERS: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clients/queues/ShareWorkers.java");

/// Runs a tool and checks that its output contains `expected`, ignoring column widths.
fn expect(tools: &Tools, class: &str, args: &str, expected: &str) -> Result<()> {
    let output = tools.run(class, &Vec::from_iter(args.split(' ')))?;
    let words = Vec::from_iter(output.split_whitespace()).join(" ");
    ensure!(words.contains(expected), "{class} {args} did not print {expected:?}:\n{output}");
    Ok(())
}

#[test]
fn java_clients_consume_and_administer_a_queue() -> Result<()> {
    let cluster = ThreeBrokers::start()?;
    let broker = cluster.address.to_string();
    let tools = Tools::from_environment(cluster.address)?;
    let share_groups = |args: &str, expected: &str| {
        let args = format!("--group workers {args}");
        expect(&tools, "consumer.group.ShareGroupCommand", &args, expected)
    };
    expect(&tools, "TopicCommand", "--create --topic jobs --partitions 1", "Created")?;
    let mut produce = vltava::command(["produce", "jobs", "--bootstrap", &broker])?;
    process::run(&mut produce, "ACCEPT\nRELEASE\nREJECT\n")?;
    let rewind = "--reset-offsets --topic jobs --to-earliest --execute";
    share_groups(rewind, "workers jobs 0 0")?;

    let mut workers = Java::from_environment()?.program(WORKERS);
    let output = process::run(workers.args([&broker, "jobs", "workers", "4"]), "")?;
    let mut deliveries = Vec::from_iter(output.lines());
    deliveries.sort_unstable();
    ensure!(deliveries == ["ACCEPT 1", "REJECT 1", "RELEASE 1", "RELEASE 2"], "{output}");
    share_groups("--describe --offsets", "workers jobs 0 3 0")?;
    expect(&tools, "GroupsCommand", "--list", "workers Share share")?;

    share_groups(rewind, "workers jobs 0 0")?;
    let consume = "--topic jobs --group workers --max-messages 3";
    expect(&tools, "consumer.ConsoleShareConsumer", consume, "ACCEPT RELEASE REJECT")?;
    share_groups("--describe --state", "Empty 0")?;
    share_groups("--delete-offsets --topic jobs", "jobs Successful")?;
    share_groups("--delete", "was successful")
}
