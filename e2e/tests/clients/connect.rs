//! Kafka Connect's exactly-once source writes each line once in distributed mode, despite a killed
//! worker.

use std::fs::File;
use std::io::Write as _;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::vltava::{self, Server};
use e2e::{process, wait};

use crate::java::Java;
use crate::three_brokers::ThreeBrokers;

const DEADLINE: Duration = Duration::from_secs(120);
const LINES: usize = 300;

#[test]
fn file_source_is_exactly_once_with_two_workers() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let (server, broker) = vltava::broker(dir.path())?;
    writes_each_line_once(dir.path(), broker).with_context(|| server.log())
}

#[test]
fn file_source_is_exactly_once_with_two_workers_and_three_brokers() -> Result<()> {
    let cluster = ThreeBrokers::start()?;
    writes_each_line_once(cluster.dir.path(), cluster.address).with_context(|| cluster.server.log())
}

fn writes_each_line_once(dir: &Path, broker: SocketAddr) -> Result<()> {
    let workers = [worker(dir, broker, "a")?, worker(dir, broker, "b")?];
    let input = dir.join("input.txt");
    append(&input, 0)?;
    let config = serde_json::json!({
        "connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector",
        "tasks.max": "1", "file": input, "topic": "lines", "exactly.once.support": "required",
        "value.converter": "org.apache.kafka.connect.storage.StringConverter",
        "transaction.boundary": "poll",
    });
    wait::until("the connector to be taken", DEADLINE, || {
        put(workers[1].rest, "/connectors/file/config", &config.to_string())
    })
    .with_context(|| workers[1].server.log())?;
    has_written(broker, LINES).with_context(|| workers[1].server.log())?;

    // Kill whichever worker runs the task. The other remains.
    let task = wait::until("the task to run", DEADLINE, || {
        let status = process::run(&mut curl(workers[0].rest, "/connectors/file/status"), "")?;
        let status: serde_json::Value = serde_json::from_str(&status)?;
        let task = &status["tasks"][0];
        ensure!(task["state"] == "RUNNING", "{status}");
        Ok(task["worker_id"].as_str().unwrap_or_default().to_owned())
    })?;
    let [a, b] = workers;
    let (runs, stays) = if task == a.rest.to_string() { (a, b) } else { (b, a) };
    append(&input, 1)?;
    runs.server.kill()?;
    append(&input, 2)?;
    has_written(broker, 3 * LINES).with_context(|| stays.server.log())
}

struct Worker {
    server: Server,
    rest: SocketAddr,
}

fn worker(dir: &Path, broker: SocketAddr, name: &str) -> Result<Worker> {
    let rest = vltava::free_address()?;
    let settings = format!(
        "bootstrap.servers={broker}\ngroup.id=connect\nlisteners=http://{rest}\n\
         rest.advertised.host.name={}\nrest.advertised.port={}\n\
         key.converter=org.apache.kafka.connect.json.JsonConverter\n\
         value.converter=org.apache.kafka.connect.json.JsonConverter\n\
         config.storage.topic=configs\noffset.storage.topic=offsets\nstatus.storage.topic=statuses\n\
         config.storage.replication.factor=-1\noffset.storage.replication.factor=-1\n\
         status.storage.replication.factor=-1\noffset.storage.partitions=2\nstatus.storage.partitions=1\n\
         exactly.once.source.support=enabled\nsession.timeout.ms=10000\nheartbeat.interval.ms=2000\n\
         scheduled.rebalance.max.delay.ms=0\n",
        rest.ip(),
        rest.port()
    );
    let file = dir.join(format!("worker-{name}.properties"));
    std::fs::write(&file, settings)?;
    let mut command = Java::from_variable("CONNECT_CLASSPATH")?
        .program("org.apache.kafka.connect.cli.ConnectDistributed");
    command.arg(file);
    let server = Server::start(command, &dir.join(format!("worker-{name}.log")))?;
    Ok(Worker { server: server.listens_on(rest)?, rest })
}

fn append(file: &Path, round: usize) -> Result<()> {
    let text: String = (0..LINES).map(|line| format!("line {}\n", round * LINES + line)).collect();
    let mut file = File::options().create(true).append(true).open(file)?;
    Ok(file.write_all(text.as_bytes())?)
}

fn curl(rest: SocketAddr, path: &str) -> Command {
    let mut command = Command::new("curl");
    command.args(["--silent", "--show-error", "--fail-with-body", &format!("http://{rest}{path}")]);
    command
}

fn put(rest: SocketAddr, path: &str, body: &str) -> Result<()> {
    let mut command = curl(rest, path);
    command.args(["-X", "PUT", "-H", "Content-Type: application/json", "--data", body]);
    process::run(&mut command, "").map(drop)
}

/// Waits for `count` lines and checks that each appears once, in order.
fn has_written(broker: SocketAddr, count: usize) -> Result<()> {
    wait::until(&format!("{count} lines"), DEADLINE, || {
        let mut command = crate::kcat::command(broker);
        command.args(["-C", "-t", "lines", "-o", "beginning", "-e", "-q", "-f", "%s\n"]);
        command.args(["-X", "isolation.level=read_committed"]);
        let text = process::run(&mut command, "")?;
        let found: Vec<&str> = text.lines().collect();
        ensure!(found.len() >= count, "{} lines", found.len());
        let expected: Vec<String> = (0..count).map(|line| format!("line {line}")).collect();
        Ok(found == expected)
    })
    .and_then(|same| {
        ensure!(same, "the lines in the topic are not those of the file");
        Ok(())
    })
}
