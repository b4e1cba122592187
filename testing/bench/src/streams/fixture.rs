//! The broker, the input topics and the warm JVMs that all Streams workloads share.

use std::cell::{Cell, OnceCell};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::Result;
use client::{Compression, ProducerRecord};

use super::flink;
use super::input::Input;
use super::job::{Guarantee, Job};
use super::worker::{System, Worker};
use crate::harness::{Environment, Round};
use crate::topics::Topics;

const PARTITIONS: i32 = 4;
/// Age of the first record, chosen so that no timestamp is in the future.
const INPUT_AGE: Duration = Duration::from_secs(12 * 60 * 60);
/// The default of both systems with transactions. Their other default, 30 s, outlasts a round.
const COMMIT_INTERVAL_MS: u64 = 100;
/// Timeout for processing an input that is not multiplied.
const JOB_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) struct Fixture {
    pub(super) environment: Environment,
    pub(super) topics: Topics,
    /// Timestamp of the first input record, at the start of a window.
    pub(super) first_ms: i64,
    kafka: OnceCell<Worker>,
    flink: OnceCell<Worker>,
    jobs: Cell<u32>,
}

impl Fixture {
    pub(super) fn start(environment: &Environment) -> Result<Self> {
        let first_minute =
            (SystemTime::now() - INPUT_AGE).duration_since(UNIX_EPOCH)?.as_secs() / 60;
        Ok(Self {
            environment: environment.clone(),
            topics: Topics::start(environment, PARTITIONS)?,
            first_ms: first_minute as i64 * 60_000,
            kafka: OnceCell::new(),
            flink: OnceCell::new(),
            jobs: Cell::new(0),
        })
    }

    /// Returns the prefix of topics with `records` records in total, filling them on first use.
    pub(super) fn input(&self, input: Input, records: u64) -> Result<String> {
        let prefix = format!("{records}-{input:?}-input");
        if self.topics.list(&prefix)?.is_empty() {
            for topic in input.topics() {
                self.topics.create(&format!("{prefix}-{topic}"), &[])?;
            }
            let events = input.events(self.first_ms).map(|event| ProducerRecord {
                key: event.key,
                timestamp_ms: Some(event.timestamp_ms),
                ..ProducerRecord::new(format!("{prefix}-{}", event.topic), event.value)
            });
            self.topics.fill(Compression::None, events.take(records as usize))?;
        }
        Ok(prefix)
    }

    /// Creates a job with a unique id and an empty output topic.
    pub(super) fn job(&self, app: &'static str, guarantee: Guarantee, input: &str) -> Result<Job> {
        let id = format!("job-{:05}", self.jobs.replace(self.jobs.get() + 1));
        let output = format!("{id}-results");
        self.topics.create(&output, &[])?;
        Ok(Job {
            app,
            guarantee,
            commit_interval_ms: COMMIT_INTERVAL_MS,
            input: input.to_owned(),
            output,
            bootstrap: self.topics.bootstrap().to_owned(),
            directory: self.environment.directory(&id)?,
            id,
            timeout: JOB_TIMEOUT * self.environment.options.multiply,
            kafka_settings: "",
        })
    }

    /// Returns the JVM in `cell`, and starts it on first use.
    fn jvm<'a>(
        &self,
        cell: &'a OnceCell<Worker>,
        start: fn(&Environment) -> Result<Worker>,
    ) -> Result<&'a Worker> {
        match cell.get() {
            Some(jvm) => Ok(jvm),
            None => start(&self.environment).map(|jvm| cell.get_or_init(|| jvm)),
        }
    }

    /// Runs the job until `measure` returns, and deletes its local state.
    pub(super) fn run(
        &self,
        system: System,
        job: &Job,
        measure: impl FnOnce(&Worker) -> Result<Round>,
    ) -> Result<Round> {
        let round = match system {
            System::Kafka => {
                let jvm = self.jvm(&self.kafka, Worker::kafka)?;
                jvm.send("POST", "/start", &job.properties())?;
                let round = measure(jvm)?;
                jvm.send("POST", "/stop", "")?;
                round
            }
            System::Flink => {
                let jvm = self.jvm(&self.flink, Worker::flink)?;
                jvm.send("POST", "/start", &flink::prepare(job)?)?;
                measure(jvm)?
            }
            _ => measure(&Worker::vltava(&self.environment, system, job)?)?,
        };
        std::fs::remove_dir_all(&job.directory)?;
        Ok(round)
    }
}
