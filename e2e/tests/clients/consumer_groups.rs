//! KIP-848 group members share a topic, and Kafka's tools describe the group.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::vltava::{self, Server};
use e2e::wait;

use crate::client::{self, Client, create_topic, from_lines};
use crate::java::{Java, Tools};
use crate::kcat::Kcat;
use crate::three_brokers::ThreeBrokers;

const DEADLINE: Duration = Duration::from_secs(90);
const PARTITIONS: usize = 3;
const GROUP: &str = "team";

#[test]
fn members_share_topic_and_fail_over() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let (server, broker) = vltava::broker(dir.path())?;
    share(dir.path(), broker).with_context(|| server.log())
}

#[test]
fn members_share_a_topic_of_three_brokers() -> Result<()> {
    let cluster = ThreeBrokers::start()?;
    share(cluster.dir.path(), cluster.address).with_context(|| cluster.server.log())
}

fn share(dir: &std::path::Path, broker: SocketAddr) -> Result<()> {
    create_topic(broker, "work")?;
    let tools = Tools::from_environment(broker)?;
    let first = member(broker, &dir.join("first.log"))?;
    let second = member(broker, &dir.join("second.log"))?;
    wait::until("two members with all partitions", DEADLINE, || {
        let members = describe(&tools, "--members")?;
        ensure!(members.matches("console-consumer").count() == 2, "{members}");
        // Read the last column.
        let counts: Vec<usize> = members
            .lines()
            .filter(|line| line.starts_with(GROUP))
            .filter_map(|line| line.split_whitespace().last()?.parse().ok())
            .collect();
        ensure!(counts.iter().sum::<usize>() == PARTITIONS && !counts.contains(&0), "{members}");
        Ok(())
    })?;
    let state = describe(&tools, "--state")?;
    ensure!(state.contains("Stable") && state.contains("uniform"), "{state}");

    let written = client::records("early", 200);
    Kcat.produce(broker, "work", "none", &written)?;
    let read = |server: &Server| from_lines(&server.log()).len();
    wait::until("all records in the one or the other", DEADLINE, || {
        let found = read(&first) + read(&second);
        ensure!(found == written.len(), "{found} of {}", written.len());
        Ok(())
    })?;
    second.terminate().ok();
    let before = read(&first);
    Kcat.produce(broker, "work", "none", &written)?;
    wait::until("all later records in the first member", DEADLINE, || {
        let found = read(&first) - before;
        ensure!(found == written.len(), "{found} of {}", written.len());
        Ok(())
    })
}

fn describe(tools: &Tools, what: &str) -> Result<String> {
    tools.run("consumer.group.ConsumerGroupCommand", &["--describe", "--group", GROUP, what])
}

fn member(broker: SocketAddr, log: &std::path::Path) -> Result<Server> {
    let class = "org.apache.kafka.tools.consumer.ConsoleConsumer";
    let mut command = Java::from_environment()?.program(class);
    command.args(["--bootstrap-server", &broker.to_string(), "--topic", "work", "--group", GROUP]);
    command.args(["--formatter-property", "print.key=true", "--from-beginning"]);
    command.args(["--command-property", "group.protocol=consumer"]);
    Server::start(command, log)
}
