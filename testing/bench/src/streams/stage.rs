//! Shared fixtures: the broker, the input topics and the warm JVM.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result};
use client::ProducerRecord;

use super::input::Input;
use super::job::{Guarantee, Job, System};
use super::options::Options;
use super::programs::Programs;
use super::topics::Topics;
use super::worker::{Sample, Worker};
use crate::server::free_ports;

/// Age of the first record, chosen so that no timestamp is in the future.
const INPUT_AGE: Duration = Duration::from_secs(12 * 60 * 60);

pub(super) struct Stage<'a> {
    pub(super) options: &'a Options,
    pub(super) topics: Topics,
    programs: &'a Programs,
    folder: &'a Path,
    bootstrap: &'a str,
    /// The idle JVM. It is discarded after a failed job.
    pub(super) jvm: Option<Worker>,
    filled: BTreeSet<String>,
    jobs: u32,
}

impl<'a> Stage<'a> {
    pub(super) fn new(
        programs: &'a Programs,
        options: &'a Options,
        folder: &'a Path,
        bootstrap: &'a str,
    ) -> Result<Self> {
        let topics = Topics::connect(bootstrap)?;
        let filled = BTreeSet::new();
        Ok(Self { options, topics, programs, folder, bootstrap, jvm: None, filled, jobs: 0 })
    }

    /// Fills topics with `records` records in total and returns their prefix.
    pub(super) fn filled(&mut self, input: Input, records: u64) -> Result<String> {
        let name = format!("{input:?}-{records}");
        if self.filled.contains(&name) {
            return Ok(name);
        }
        for topic in input.topics() {
            self.topics.create(&format!("{name}-{topic}"), &[])?;
        }
        let first_minute =
            (SystemTime::now() - INPUT_AGE).duration_since(UNIX_EPOCH)?.as_secs() / 60;
        let events = input.events(first_minute as i64 * 60_000).take(records as usize);
        self.topics.fill(events.map(|event| ProducerRecord {
            key: event.key,
            timestamp_ms: Some(event.timestamp_ms),
            ..ProducerRecord::new(format!("{name}-{}", event.topic), event.value)
        }))?;
        self.filled.insert(name.clone());
        Ok(name)
    }

    /// Creates a job with a unique id and an empty output topic.
    pub(super) fn job(
        &mut self,
        app: &'static str,
        guarantee: Guarantee,
        input: &str,
    ) -> Result<Job> {
        self.jobs += 1;
        let id = format!("job-{}", self.jobs);
        let (output, folder) = (format!("{id}-results"), self.folder.join(&id));
        self.topics.create(&output, &[])?;
        let (input, bootstrap) = (input.to_owned(), self.bootstrap.to_owned());
        Ok(Job { app, guarantee, id, input, output, bootstrap, folder, kafka_settings: "" })
    }

    /// Starts the job, gives `watch` its worker and a sample from before the start, stops the job
    /// and deletes its state.
    pub(super) fn run<T>(
        &mut self,
        system: System,
        job: &Job,
        watch: impl FnOnce(&Topics, &Worker, Sample) -> Result<T>,
    ) -> Result<T> {
        std::fs::create_dir_all(&job.folder)?;
        let outcome = match system {
            System::Kafka => self.run_kafka(job, watch),
            System::Rust | System::Declared => self.run_ours(system, job, watch),
        };
        std::fs::remove_dir_all(&job.folder).ok();
        outcome.context(system.name())
    }

    fn run_kafka<T>(
        &mut self,
        job: &Job,
        watch: impl FnOnce(&Topics, &Worker, Sample) -> Result<T>,
    ) -> Result<T> {
        let jvm = match self.jvm.take() {
            Some(jvm) => jvm,
            None => {
                let (port, log) = (free_port()?, self.folder.join("jvm.out"));
                Worker::spawn(self.programs.jvm(port, &log)?, port, &log, None)?
            }
        };
        jvm.reset_peak()?;
        let before = jvm.sample()?;
        let watched = jvm
            .send("POST", "/start", &job.properties())
            .and_then(|_| watch(&self.topics, &jvm, before))
            .inspect_err(|_| jvm.show_log())?;
        // If the app does not stop, the JVM is killed and the measurement remains valid.
        self.jvm = jvm.send("POST", "/stop", "").is_ok().then_some(jvm);
        Ok(watched)
    }

    fn run_ours<T>(
        &self,
        system: System,
        job: &Job,
        watch: impl FnOnce(&Topics, &Worker, Sample) -> Result<T>,
    ) -> Result<T> {
        let (log, pid_file) = (job.folder.join("worker.out"), job.folder.join("pid"));
        let (port, wrapper) = (free_port()?, self.options.wrapper(job.app));
        let command = self.programs.ours((system, job), &wrapper, port, (&log, &pid_file))?;
        let worker = Worker::spawn(command, port, &log, Some(&pid_file))?;
        let before = Sample { cpu_seconds: 0.0, at: worker.spawned };
        let watched = watch(&self.topics, &worker, before).inspect_err(|_| worker.show_log())?;
        worker.stop()?;
        Ok(watched)
    }
}

fn free_port() -> Result<u16> {
    free_ports(1)?.pop().context("no port")
}
