//! `vltava sql` reads Apache Kafka, and the commands of its guide print the documented output.

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use e2e::kubectl::repository;
use e2e::transcript::{self, Shell};
use e2e::vltava::{self, Server};
use e2e::{process, wait};

use crate::java::Java;

const DEADLINE: Duration = Duration::from_secs(90);

/// Starts one node of Apache Kafka. Also returns its client address.
fn start_kafka(java: &Java, dir: &Path) -> Result<(Server, String)> {
    let port = vltava::free_ports(2)?;
    let address = format!("127.0.0.1:{port}");
    let controller = format!("127.0.0.1:{}", port + 1);
    let properties = format!(
        "node.id=1
process.roles=broker,controller
listeners=PLAINTEXT://{address},CONTROLLER://{controller}
controller.listener.names=CONTROLLER
controller.quorum.voters=1@{controller}
log.dirs={}
log.cleaner.dedupe.buffer.size=2097152
",
        dir.join("data").display()
    );
    let file = dir.join("server.properties");
    std::fs::write(&file, properties)?;
    let mut format = java.program("kafka.tools.StorageTool");
    process::run(format.args(["format", "-t", "c3FsLXF1ZXJpZXMtdGVzdA", "-c"]).arg(&file), "")?;
    let mut command = java.program("kafka.Kafka");
    command.arg(&file).env("JAVA_TOOL_OPTIONS", "-Dlog4j2.level=INFO");
    let server = Server::start(command, &dir.join("kafka.log"))?;
    Ok((server.wait_for_log("Kafka Server started")?, address))
}

#[test]
fn queries_and_follows_a_topic_of_apache_kafka() -> Result<()> {
    let java = Java::from_environment()?;
    let dir = tempfile::tempdir()?;
    let (_kafka, address) = start_kafka(&java, dir.path())?;
    vltava::run(&["topic", "create", "stock", "--partitions", "3", "-b", &address], "")?;
    let produce = |lines: &str| {
        let mut producer = java.program("org.apache.kafka.tools.ConsoleProducer");
        producer.args(["--bootstrap-server", &address, "--topic", "stock"]);
        process::run(producer.args(["--reader-property", "parse.key=true"]), lines)
    };
    let record = |n: u32| format!("k{0}\t{{\"item\": \"k{0}\", \"n\": {n}}}\n", n % 10);
    produce(&(1..=1000).map(record).collect::<String>())?;

    let sql = ["sql", "-b", &address, "--format", "jsonl", "-c"];
    for (statements, expected) in [
        (r"\dt", r#"{"name": "stock", "kind": "source"}"#),
        ("SELECT sum((_value ->> 'n')::int) FROM stock", r#"{"sum": 500500}"#),
        ("SELECT count(*) FROM stock WHERE _key = 'k3'", r#"{"count": 100}"#),
        (
            "SELECT count(*) FROM stock WHERE _timestamp > now() - interval '1 hour'",
            r#"{"count": 1000}"#,
        ),
        (
            "SELECT count(*) FROM stock WHERE _timestamp > now() + interval '1 hour'",
            r#"{"count": 0}"#,
        ),
        (
            "CREATE TABLE stock (item text PRIMARY KEY, n int); SELECT count(*), min(n) FROM stock",
            r#"{"count": 10, "min": 991}"#,
        ),
    ] {
        let output = vltava::run(&[&sql[..], &[statements]].concat(), "")?;
        ensure!(output.trim_end() == expected, "{statements}: {output}");
    }

    let mut subscribe = vltava::command(sql)?;
    subscribe.arg(
        "SUBSCRIBE (SELECT _key FROM stock WHERE _value -> 'n' >= '1000') WITH (snapshot = true)",
    );
    let subscription = Server::start(subscribe, &dir.path().join("subscription.log"))?;
    let subscription = subscription.wait_for_log(r#"{"_change": "insert", "_key": "k0"}"#)?;
    produce(&record(1001))?;
    subscription.wait_for_log(r#"{"_change": "insert", "_key": "k1"}"#).map(drop)
}

#[test]
fn guide_prints_the_documented_output() -> Result<()> {
    let kafka_port = vltava::free_ports(2)?;
    let sql_port = kafka_port + 1;
    let page = std::fs::read_to_string(repository("docs/guides/process/sql-queries.md"))?;
    let page = page.replace(":5433/", &format!(":{sql_port}/"));
    let [init, up, topic, view, subscribe, write, export, psql] = transcript::prompted(&page)?;

    let shell = Shell::new(&format!("export VLTAVA_BOOTSTRAP=127.0.0.1:{kafka_port}"))?;
    shell.run(&init)?;
    let ports = format!("--kafka-port {kafka_port} --sql-port {sql_port} --connect-port 0");
    let url = format!("postgresql://vltava@127.0.0.1:{sql_port}/vltava");
    let _up = shell.spawn(&format!("{} {ports}", up.trim_end()))?.wait_for_log(&url)?;
    shell.run(&write)?;
    for command in [topic, view, export, psql] {
        // The pipeline may still be reading its files.
        wait::until(&command, DEADLINE, || {
            let output = shell.run(&command)?;
            ensure!(page.contains(&format!("$ {command}{output}```")), "it printed:\n{output}");
            Ok(())
        })?;
    }
    shell.spawn(&subscribe)?.wait_for_log(" insert  | Moravia ").map(drop)
}
