//! Load generation with Kafka's performance tools, and a custom program for the remaining
//! workloads.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, bail, ensure};

use crate::rows::{Load, PARTITIONS, Row};
use crate::server::Cluster;

/// Produces transactional and keyed records.
const LOAD: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/drivers/Load.java");
/// Produces the rows of a table.
const ROWS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/drivers/Rows.java");

#[derive(Debug)]
pub(crate) struct Tools {
    class_path: String,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Cost {
    pub(crate) records: u64,
    /// CPU seconds of the broker processes, user and system.
    pub(crate) cpu_seconds: f64,
    /// Includes the tool's startup time.
    pub(crate) wall_seconds: f64,
    pub(crate) p99_ms: Option<f64>,
    /// Records per second, as reported by the producer tool.
    pub(crate) rate: Option<f64>,
    /// Whether all records were sent or read. The tool exits successfully either way.
    pub(crate) is_complete: bool,
}

#[derive(Debug)]
pub(crate) struct Running {
    class: &'static str,
    child: Child,
}

impl Running {
    /// Waits for the tool to exit and returns its output.
    pub(crate) fn output(self) -> Result<String> {
        let output = self.child.wait_with_output().context("failed to wait for java")?;
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        if !output.status.success() {
            bail!("{} failed: {text}{}", self.class, String::from_utf8_lossy(&output.stderr));
        }
        Ok(text)
    }
}

impl Tools {
    /// Compiles our own program into `folder`.
    pub(crate) fn new(lib: &Path, folder: &Path) -> Result<Self> {
        ensure!(lib.is_dir(), "{} is no folder", lib.display());
        let (jars, classes) = (format!("{}/*", lib.display()), folder.join("classes"));
        let compiled =
            Command::new("javac").args(["-cp", &jars, LOAD, ROWS, "-d"]).arg(&classes).status();
        let compiled = compiled.context("no javac: install a JDK (default-jdk-headless)")?;
        ensure!(compiled.success(), "{LOAD} or {ROWS} does not compile");
        Ok(Self { class_path: format!("{}:{jars}", classes.display()) })
    }

    /// The command of `drivers/Rows.java`, without its arguments.
    pub(crate) fn rows(&self, jdbc_driver: &Path) -> Command {
        let class_path = format!("{}:{}", self.class_path, jdbc_driver.display());
        let mut command = Command::new("java");
        command.args(["-Xmx512m", "-cp", &class_path, "Rows"]);
        command
    }

    pub(crate) fn start(&self, class: &'static str, arguments: &[String]) -> Result<Running> {
        let child = Command::new("java")
            .args(["-Xmx512m", "-cp", &self.class_path, class])
            .args(arguments)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .context("failed to run java")?;
        Ok(Running { class, child })
    }

    fn run(&self, class: &'static str, arguments: &[String]) -> Result<String> {
        self.start(class, arguments)?.output()
    }

    /// Creates a topic with a replica on each broker, if it does not exist.
    pub(crate) fn create_topic(
        &self,
        cluster: &Cluster,
        topic: &str,
        partitions: u32,
    ) -> Result<()> {
        let arguments = format!(
            "--bootstrap-server {} --create --if-not-exists --topic {topic} --partitions {partitions} \
             --replication-factor {}",
            cluster.bootstrap,
            cluster.servers.len()
        );
        self.run("org.apache.kafka.tools.TopicCommand", &words(&arguments)).map(drop)
    }

    /// Starts a producer limited to `throughput` records per second.
    pub(crate) fn produce(
        &self,
        cluster: &Cluster,
        what: (&str, u64, u32),
        throughput: i64,
        settings: &[&str],
    ) -> Result<Running> {
        self.produce_to(&plain(cluster), what, throughput, settings)
    }

    fn produce_to(
        &self,
        brokers: &[String],
        (topic, records, record_bytes): (&str, u64, u32),
        throughput: i64,
        settings: &[&str],
    ) -> Result<Running> {
        let mut arguments = words(&format!(
            "--topic {topic} --num-records {records} --record-size {record_bytes} \
             --throughput {throughput} --command-property"
        ));
        arguments.extend(settings.iter().map(|setting| (*setting).to_owned()));
        self.start("org.apache.kafka.tools.ProducerPerformance", &[brokers, &arguments].concat())
    }

    /// Starts the custom producer. `number` is the transaction size in `transactions` mode and the
    /// key count in `keys` mode.
    pub(crate) fn load(
        &self,
        what: &str,
        cluster: &Cluster,
        (topic, records, record_bytes): (&str, u64, u32),
        number: u64,
    ) -> Result<Running> {
        let bootstrap = &cluster.bootstrap;
        let line = format!("{what} {bootstrap} {topic} {records} {record_bytes} {number}");
        self.start("Load", &words(&line))
    }
}

pub(crate) fn words(text: &str) -> Vec<String> {
    text.split_whitespace().map(str::to_owned).collect()
}

/// Returns the tool arguments for the plaintext listeners.
fn plain(cluster: &Cluster) -> Vec<String> {
    words(&format!("--bootstrap-server {}", cluster.bootstrap))
}

/// Runs one row against brokers that are already warm.
pub(crate) fn run(row: &Row, cluster: &Cluster, tools: &Tools) -> Result<Cost> {
    tools.create_topic(cluster, row.topic, PARTITIONS)?;
    run_on(row, (row.topic, &plain(cluster)), cluster, tools)
}

/// Runs a row on an existing topic. `brokers` holds the connection arguments; transactions always
/// use plaintext.
pub(crate) fn run_on(
    row: &Row,
    (topic, brokers): (&str, &[String]),
    cluster: &Cluster,
    tools: &Tools,
) -> Result<Cost> {
    let what = (topic, row.records, row.record_bytes);
    let (cpu, started) = (cluster.cpu_seconds()?, Instant::now());
    let output = match row.load {
        Load::Produce { settings, throughput } => {
            tools.produce_to(brokers, what, throughput, settings)?.output()?
        }
        Load::Transactions { records_each } => {
            tools.load("transactions", cluster, what, records_each)?.output()?
        }
        Load::Consume { isolation, .. } => {
            let arguments = format!(
                "--topic {topic} --num-records {} --timeout 60000 \
                 --command-property isolation.level={isolation}",
                row.records
            );
            let arguments = [brokers, &words(&arguments)].concat();
            tools.run("org.apache.kafka.tools.ConsumerPerformance", &arguments)?
        }
    };
    Ok(Cost {
        records: row.records,
        cpu_seconds: (cluster.cpu_seconds()? - cpu).max(0.01),
        wall_seconds: started.elapsed().as_secs_f64(),
        p99_ms: before(&output, " ms 99th"),
        rate: before(&output, " records/sec"),
        is_complete: match row.load {
            Load::Consume { .. } => !output.contains("Exiting before consuming"),
            _ => before(&output, " records sent") == Some(row.records as f64),
        },
    })
}

/// Parses the number before `unit` in a producer's summary line.
pub(crate) fn before(output: &str, unit: &str) -> Option<f64> {
    // Only the summary has percentiles.
    let line = output.lines().rev().find(|line| line.contains("ms 99th"))?;
    line.split(unit).next()?.split_whitespace().last()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_figures_from_summary_line() {
        let output = "100 records sent, 20.0 records/sec (0.02 MB/sec), 1.1 ms avg latency, 9.0 ms max latency.\n\
                      500 records sent, 99.5 records/sec (0.10 MB/sec), 1.0 ms avg latency, 9.00 ms max latency, \
                      1 ms 50th, 3 ms 95th, 7 ms 99th, 9 ms 99.9th.\n";
        assert_eq!(before(output, " ms 99th"), Some(7.0));
        assert_eq!(before(output, " records/sec"), Some(99.5));
        assert_eq!(before("nothing", " ms 99th"), None);
    }
}
