//! Clients that are libraries. A small program drives each, and they share a command line:
//!
//! ```text
//! produce BROKER TOPIC CODEC
//! consume BROKER TOPIC GROUP COUNT
//! copy BROKER FROM TO GROUP COUNT
//! follow BROKER CA_FILE ISOLATION_LEVEL TOPIC:PARTITION:OFFSET...
//! search BROKER TOPIC TIMESTAMP
//! ```
//!
//! `produce` reads lines of the form `KEY<tab>VALUE`, and `consume` prints them. Only the Python
//! drivers have `copy`, and kafka-python's lacks `follow`. `search` prints the first offset of
//! partition 0 at or after a time. The drivers of librdkafka and the Go clients have it.
//!
//! `follow` reads from the given offsets until SIGTERM, and uses TLS unless `CA_FILE` is empty. Its
//! fetches wait for up to a second. It prints two kinds of lines:
//!
//! - `record TOPIC-PARTITION OFFSET TIMESTAMP KEY VALUE HEADER=VALUE...`. Anything but a short
//!   ASCII word is shown as `null` or `bytes:LENGTH:CRC32`.
//! - `fetches COUNT`, several times a second: the number of fetch requests so far.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::process::Command;

use anyhow::{Context, Result};
use e2e::process;

use crate::client::{CODECS, Client, Record, from_lines, to_lines};

const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clients");

pub(crate) struct Driver {
    name: &'static str,
    program: OsString,
    /// The script, or the client's name if the program drives several.
    first_argument: String,
    codecs: &'static [&'static str],
}

impl Driver {
    pub(crate) fn kafka_python() -> Result<Self> {
        Self::new("kafka-python", "KAFKA_PYTHON", format!("{SOURCES}/kafka_python.py"))
    }

    /// Returns confluent-kafka, which wraps librdkafka and uses the new consumer protocol.
    pub(crate) fn librdkafka() -> Result<Self> {
        Self::new("librdkafka", "LIBRDKAFKA_PYTHON", format!("{SOURCES}/librdkafka.py"))
    }

    /// Returns the drivers that have `search`.
    pub(crate) fn with_search() -> Result<Vec<Self>> {
        let go = |name: &'static str| Self::new(name, "GO_CLIENTS", name.to_owned());
        Ok(vec![Self::librdkafka()?, go("franz-go")?, go("kafka-go")?, go("sarama")?])
    }

    /// Returns the drivers that have `follow`.
    pub(crate) fn with_follow() -> Result<Vec<Self>> {
        let kafkajs = Self::new("kafkajs", "KAFKAJS_NODE", format!("{SOURCES}/kafkajs/driver.ts"))?;
        let mut drivers = Self::with_search()?;
        // The other codecs are third-party plugins.
        drivers.push(Self { codecs: &["none", "gzip"], ..kafkajs });
        Ok(drivers)
    }

    fn new(name: &'static str, variable: &str, first_argument: String) -> Result<Self> {
        let program = std::env::var_os(variable).with_context(|| {
            format!("{variable} names no program: run `cargo xtask test --only clients`")
        })?;
        Ok(Self { name, program, first_argument, codecs: CODECS })
    }

    pub(crate) fn command(&self) -> Command {
        let mut command = Command::new(&self.program);
        command.arg(&self.first_argument);
        command
    }

    fn run(&self, arguments: &[&str], input: &str) -> Result<String> {
        process::run(self.command().args(arguments), input)
    }

    pub(crate) fn search(&self, broker: SocketAddr, topic: &str, timestamp: u64) -> Result<u64> {
        let output =
            self.run(&["search", &broker.to_string(), topic, &timestamp.to_string()], "")?;
        Ok(output.trim().parse()?)
    }

    /// Copies `count` records between topics and commits offsets transactionally. Every third
    /// transaction is aborted and retried.
    pub(crate) fn copy(
        &self,
        broker: SocketAddr,
        (from, to): (&str, &str),
        group: &str,
        count: usize,
    ) -> Result<()> {
        let count = count.to_string();
        self.run(&["copy", &broker.to_string(), from, to, group, &count], "").map(drop)
    }
}

impl Client for Driver {
    fn name(&self) -> &'static str {
        self.name
    }

    fn codecs(&self) -> &'static [&'static str] {
        self.codecs
    }

    fn produce(
        &self,
        broker: SocketAddr,
        topic: &str,
        codec: &str,
        records: &[Record],
    ) -> Result<()> {
        self.run(&["produce", &broker.to_string(), topic, codec], &to_lines(records)).map(drop)
    }

    fn consume(
        &self,
        broker: SocketAddr,
        topic: &str,
        group: &str,
        count: usize,
    ) -> Result<Vec<Record>> {
        let count = count.to_string();
        self.run(&["consume", &broker.to_string(), topic, group, &count], "")
            .map(|text| from_lines(&text))
    }
}
