//! Python clients: kafka-python, an independent implementation, and confluent-kafka (librdkafka)
//! with the new consumer protocol. `$KAFKA_PYTHON` and `$LIBRDKAFKA_PYTHON` name their
//! interpreters.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::process::Command;

use anyhow::{Context, Result};
use e2e::process;

use crate::client::{Client, Record, from_lines, to_lines};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clients/");

pub(crate) struct Python {
    name: &'static str,
    script: &'static str,
    interpreter: OsString,
}

impl Python {
    pub(crate) fn all() -> Result<[Self; 2]> {
        Ok([
            Self::from_environment("python", "kafka_python.py", "KAFKA_PYTHON")?,
            Self::from_environment("librdkafka", "librdkafka.py", "LIBRDKAFKA_PYTHON")?,
        ])
    }

    fn from_environment(name: &'static str, script: &'static str, variable: &str) -> Result<Self> {
        let interpreter = std::env::var_os(variable)
            .with_context(|| format!("{variable} names no Python: run `cargo xtask test`"))?;
        Ok(Self { name, script, interpreter })
    }

    fn run(&self, arguments: &[&str], input: &str) -> Result<String> {
        let script = format!("{SCRIPTS}{}", self.script);
        process::run(Command::new(&self.interpreter).arg(script).args(arguments), input)
    }

    /// Copies `count` records between topics and commits offsets transactionally, aborting some
    /// attempts.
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

impl Client for Python {
    fn name(&self) -> &'static str {
        self.name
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
