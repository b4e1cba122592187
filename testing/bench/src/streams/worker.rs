//! The process of a worker: Vltava's, Kafka's or Flink's. All serve `GET /status`.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;

use super::job::{Guarantee, Job};
use crate::harness::{Contender, Environment, Meter, Process, Round, free_port, http};
use crate::topics::{Offsets, POLL, Topics};

const JAVA_SOURCES: [(&str, &str); 4] = [
    ("Apps.java", include_str!("../../drivers/streams/Apps.java")),
    ("Json.java", include_str!("../../drivers/streams/Json.java")),
    ("Nexmark.java", include_str!("../../drivers/streams/Nexmark.java")),
    ("Worker.java", include_str!("../../drivers/streams/Worker.java")),
];
const FLINK_SOURCES: [(&str, &str); 1] =
    [("FlinkWorker.java", include_str!("../../drivers/streams/flink/FlinkWorker.java"))];
/// Infrequent, because status requests cost the worker CPU time.
const STATUS_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum System {
    /// Vltava, with the app in Rust.
    Rust,
    /// Like `Rust`, with a record cache of Kafka Streams' default size.
    Cached,
    /// Vltava, with the app in YAML.
    Declared,
    /// Like `Declared`, with a built-in aggregate after the repartition topic.
    Summarized,
    /// Vltava, with the app in SQL.
    Sql,
    Kafka,
    Flink,
}

impl System {
    /// Gives each system a separate clone of `round`.
    pub(super) fn contenders<'a>(
        systems: &[Self],
        round: impl FnMut(Self) -> Result<Round> + Clone + 'a,
    ) -> Vec<Contender<'a>> {
        let contender = |&system| {
            let mut round = round.clone();
            let round = move || round(system);
            match system {
                Self::Rust => Contender::subject("Vltava", round).cold(),
                Self::Cached => Contender::subject("Vltava, cache", round).cold(),
                Self::Declared => Contender::subject("Vltava, YAML", round).cold(),
                Self::Summarized => Contender::subject("Vltava, summarize", round).cold(),
                Self::Sql => Contender::subject("Vltava, SQL", round).cold().averaged(),
                Self::Kafka => Contender::peer("Kafka Streams", round),
                Self::Flink => Contender::peer("Flink SQL", round),
            }
        };
        systems.iter().map(contender).collect()
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Status {
    state: String,
    processed: u64,
    failed: u64,
    restarts: u64,
}

impl Status {
    fn is_healthy(&self) -> bool {
        !self.state.contains("ERROR") && self.failed + self.restarts == 0
    }
}

#[derive(Debug)]
pub(super) struct Worker {
    process: Process,
    address: String,
}

impl Worker {
    /// Starts `drivers/streams/Worker.java` without an app.
    pub(super) fn kafka(environment: &Environment) -> Result<Self> {
        Self::jvm(environment, &JAVA_SOURCES, &["-Xms1G", "-Xmx1G", "Worker"])
    }

    /// Starts `drivers/streams/flink/FlinkWorker.java` without a job. Its state is on the heap.
    pub(super) fn flink(environment: &Environment) -> Result<Self> {
        let log_level = "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn";
        let arguments = ["-Xms4G", "-Xmx4G", log_level, "FlinkWorker"];
        Self::jvm(&environment.for_flink()?, &FLINK_SOURCES, &arguments)
    }

    fn jvm(
        environment: &Environment,
        sources: &[(&str, &str)],
        arguments: &[&str],
    ) -> Result<Self> {
        let classes = environment.compile_java(sources, &[])?;
        let port = free_port()?;
        let mut command = environment.java(&[&classes])?;
        // A killed JVM does not delete the native libraries that it has unpacked.
        command.arg(format!("-Djava.io.tmpdir={}", classes.display()));
        command.args(arguments).arg(port.to_string());
        let process = Process::spawn(&mut command, &classes.join("output"))?;
        let worker = Self { process, address: format!("127.0.0.1:{port}") };
        worker.process.until("the JVM to start", || worker.status())?;
        Ok(worker)
    }

    pub(super) fn vltava(environment: &Environment, system: System, job: &Job) -> Result<Self> {
        let mut command;
        if let Some(yaml) = job.yaml(system)? {
            let file = job.directory.join("app.yaml");
            std::fs::write(&file, yaml)?;
            command = environment.vltava()?;
            command.args(["streams", "--app"]).arg(file);
        } else {
            command = environment.program("streams-worker")?;
            command.args(job.arguments()).args((system == System::Cached).then_some("--cache"));
        }
        let address = format!("127.0.0.1:{}", free_port()?);
        command.args(["--bootstrap", &job.bootstrap, "--admin-listen", &address]);
        command.arg("--state-dir").arg(job.state_dir());
        Ok(Self { process: Process::spawn(&mut command, &job.directory.join("output"))?, address })
    }

    pub(super) fn send(&self, method: &str, path: &str, body: &str) -> Result<String> {
        let (status, response) = http::request(&self.address, method, path, body)?;
        ensure!(status == 200, "{method} {path}: {status} {response}");
        Ok(response)
    }

    fn status(&self) -> Result<Status> {
        Ok(serde_json::from_str(&self.send("GET", "/status", "")?)?)
    }

    fn check_health(&self) -> Result<()> {
        let status = self.status().with_context(|| self.process.log_tail())?;
        ensure!(status.is_healthy(), "the worker failed: {status:?}\n{}", self.process.log_tail());
        Ok(())
    }

    pub(super) fn meter(&self) -> Result<Meter> {
        Meter::start([self.process.pid()])
    }

    /// Waits for the app to run. The meter starts at the last poll before that, so it misses no
    /// record.
    pub(super) fn meter_after_startup(&self) -> Result<Meter> {
        let mut meter = self.meter()?;
        self.process.until("the app to start", || {
            let next = self.meter()?;
            let status = self.status()?;
            if status.state == "RUNNING" || status.processed > 0 || !status.is_healthy() {
                return Ok(());
            }
            meter = next;
            bail!("the worker is {}", status.state)
        })?;
        Ok(meter)
    }

    /// Waits until Flink has finished the job, which includes the commit of its output.
    pub(super) fn wait_until_finished(&self, job: &Job) -> Result<()> {
        let started = Instant::now();
        loop {
            let status: Status = serde_json::from_str(&self.send("GET", "/wait", "")?)?;
            if status.state == "FINISHED" {
                return Ok(());
            }
            ensure!(started.elapsed() < job.timeout, "timed out\n{}", self.process.log_tail());
        }
    }

    /// Waits until the job has committed all records of `inputs` and of its repartition topics.
    pub(super) fn wait_for_commit(
        &self,
        topics: &Topics,
        job: &Job,
        inputs: &[String],
    ) -> Result<()> {
        let mut sources = topics.list(&job.id)?;
        sources.retain(|topic| topic.ends_with("-repartition"));
        sources.extend_from_slice(inputs);
        let started = Instant::now();
        let mut checked = Instant::now();
        let mut previous = None;
        loop {
            let committed = topics.committed(&job.id)?;
            let ends = topics.ends(&sources)?;
            // Two polls must agree, because transaction markers are not written atomically.
            if previous.as_ref() == Some(&ends) {
                return self.check_health();
            }
            previous = is_committed(&committed, &ends, job.guarantee).then_some(ends);
            if checked.elapsed() > STATUS_INTERVAL {
                self.check_health()?;
                checked = Instant::now();
            }
            ensure!(started.elapsed() < job.timeout, "timed out with the offsets {committed:?}");
            std::thread::sleep(POLL);
        }
    }
}

/// Allows for a trailing transaction marker, whose offset need not be committed.
fn is_committed(committed: &Offsets, ends: &Offsets, guarantee: Guarantee) -> bool {
    ends.iter().all(|(id, end)| {
        let has_marker = guarantee == Guarantee::ExactlyOnce && id.topic.ends_with("-repartition");
        committed.get(id).copied().unwrap_or(0) + i64::from(has_marker) >= *end
    })
}
