//! The commands of `docs/guides/migrate/from-kafka.md`, against Apache Kafka under load.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::vltava::{self, Server};
use e2e::{process, wait};

use crate::java::Java;

const PAGE: &str = include_str!("../../../../docs/guides/migrate/from-kafka.md");
const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clients/migrate");
const DEADLINE: Duration = Duration::from_secs(120);
const SETTINGS: [&str; 8] = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
    "group.initial.rebalance.delay.ms=0",
    "offsets.topic.num.partitions=1",
    "offsets.topic.replication.factor=1",
    "transaction.state.log.num.partitions=1",
    "log.cleaner.backoff.ms=200",
    "log.cleaner.dedupe.buffer.size=2097152",
];

fn start_kafka(java: &Java, dir: &Path) -> Result<(Server, SocketAddr)> {
    let (address, controller) = (vltava::free_address()?, vltava::free_address()?);
    let properties = format!(
        "process.roles=broker,controller
node.id=1
log.dirs={}
listeners=PLAINTEXT://{address},CONTROLLER://{controller}
controller.listener.names=CONTROLLER
controller.quorum.voters=1@{controller}
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
{}
",
        dir.join("kafka").display(),
        SETTINGS.join("\n")
    );
    let file = dir.join("server.properties");
    std::fs::write(&file, properties)?;
    let mut format = java.program("kafka.tools.StorageTool");
    process::run(format.args(["format", "-t", "bWlncmF0ZS10ZXN0LWlkMQ", "-c"]).arg(&file), "")?;
    let mut command = java.program("kafka.Kafka");
    command.arg(&file).env("JAVA_TOOL_OPTIONS", "-Dlog4j2.level=INFO");
    Ok((
        Server::start(command, &dir.join("kafka.log"))?.wait_for_log("Kafka Server started")?,
        address,
    ))
}

/// Returns the guide's command for a step, with a shorter quiet period.
fn step(name: &str, dir: &Path) -> Result<Command> {
    let start = format!("vltava migrate {name} ");
    let line = PAGE
        .lines()
        .map(str::trim)
        .find(|line| line.starts_with(&start))
        .context("not in the guide")?;
    let mut command = vltava::command(line.split(' ').skip(1))?;
    command.args(["--quiet-period", "2"]).current_dir(dir);
    Ok(command)
}

/// Waits until the log reports progress twice with different figures.
fn until_copying(copy: &Server) -> Result<()> {
    wait::until("progress", DEADLINE, || {
        let log = copy.log();
        ensure!(log.matches("Copied ").count() >= 2, "{log}");
        Ok(())
    })
}

fn resume(java: &Java, address: SocketAddr) -> Result<Vec<String>> {
    let output = process::run(java.program("Shop").args(["resume", &address.to_string()]), "")?;
    Ok(output.lines().filter_map(|line| line.strip_prefix("> ")).map(str::to_owned).collect())
}

#[test]
fn java_consumers_resume_at_the_same_offsets_after_a_migration_under_load() -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let dir = temporary.path();
    let java = Java::from_environment()?.with_sources(SOURCES, dir)?;
    let target = vltava::free_address()?;
    let _vltava = vltava::broker_with(dir, target, &SETTINGS)?;
    let (_kafka, source) = start_kafka(&java, dir)?;
    for (file, address) in [("kafka.properties", source), ("vltava.properties", target)] {
        std::fs::write(dir.join(file), format!("bootstrap.servers={address}\n"))?;
    }
    let (stop, mut shop) = (dir.join("stop"), java.program("Shop"));
    shop.args(["run", &source.to_string()]).arg(&stop);
    let shop = Server::start(shop, &dir.join("shop.log"))?.wait_for_log("under load")?;

    let killed = Server::start(step("copy", dir)?, &dir.join("killed.log"))?;
    until_copying(&killed)?;
    killed.kill()?;
    let copy = Server::start(step("copy", dir)?, &dir.join("copy.log"))?;
    until_copying(&copy)?;
    let under_load = process::run(&mut step("verify", dir)?, "")?;
    let early = process::try_run(&mut step("finish", dir)?, "")?;
    let is_rejected = early.stderr.contains("group billing has members on the source");
    ensure!(!early.status.success() && is_rejected, "{early:?}");

    std::fs::write(stop, "")?;
    wait::until("the application to stop", DEADLINE, || {
        ensure!(shop.log().contains("stopped"), "{}", shop.log());
        Ok(())
    })?;
    let copy = copy.wait_for_log("Ready to cut over")?;
    let log = copy.log();
    copy.terminate()?;
    for omitted in ["SCRAM password of user pat", "config internal.segment.bytes of topic payments"]
    {
        ensure!(log.contains(&format!("Not copied: {omitted}")), "{log}");
    }
    let at_rest = process::run(&mut step("verify", dir)?, "")?;
    ensure!(at_rest.contains(" 0 offsets are not copied"), "{at_rest}");
    let finished = process::run(&mut step("finish", dir)?, "")?;

    let (on_vltava, on_kafka) = (resume(&java, target)?, resume(&java, source)?);
    let difference = on_kafka.iter().zip(&on_vltava).find(|(kafka, vltava)| kafka != vltava);
    ensure!(difference.is_none() && on_kafka.len() == on_vltava.len(), "{difference:?}");
    for (start, count) in [("committed ", 5), ("next ", 7), ("acl ", 1), ("start events-0 7", 1)] {
        let found = on_vltava.iter().filter(|line| line.starts_with(start)).count();
        ensure!(found == count, "{found} lines start with {start:?}");
    }
    for topic in ["_schemas", "events", "payments", "state"] {
        ensure!(on_vltava.iter().any(|line| line.starts_with(&format!("record {topic}-"))));
    }
    eprintln!("{log}{under_load}{at_rest}{finished}{} identical lines", on_vltava.len());
    Ok(())
}
