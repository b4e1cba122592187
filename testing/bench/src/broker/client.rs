//! Controls Kafka's Java client in `drivers/Client.java`.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Context, Result};

use crate::harness::{Environment, Process, free_port};

const SOURCES: [(&str, &str); 2] = [
    ("Client.java", include_str!("../../drivers/Client.java")),
    ("ShareClient.java", include_str!("../../drivers/ShareClient.java")),
];
const TIMEOUT: Duration = Duration::from_secs(600);

/// A JVM that serves all rounds of all contenders, so that none of them pays for its startup.
pub(crate) struct Client {
    process: Process,
    port: u16,
}

impl Client {
    pub(crate) fn start(environment: &Environment) -> Result<Self> {
        let classes = environment.compile_java(&SOURCES, &[])?;
        let port = free_port()?;
        let mut java = environment.java(&[&classes])?;
        java.args(["-Xms768m", "-Xmx768m", "-XX:+AlwaysPreTouch", "Client", &port.to_string()]);
        Ok(Self { process: Process::spawn(&mut java, &classes.join("output"))?, port })
    }

    /// Connects the producers and consumers. Of two properties with one key, the last applies.
    pub(crate) fn open(&self, properties: &[String]) -> Result<Session> {
        let connect = || Ok(TcpStream::connect(("127.0.0.1", self.port))?);
        let stream = self.process.until("the Java client", connect)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        let mut session = Session(BufReader::new(stream));
        session.call(&properties.join("\t"))?;
        Ok(session)
    }
}

pub(crate) struct Session(BufReader<TcpStream>);

impl Session {
    /// Runs a command and returns its result.
    pub(crate) fn call(&mut self, command: &str) -> Result<String> {
        self.0.get_mut().write_all(format!("{command}\n").as_bytes())?;
        let mut reply = String::new();
        self.0.read_line(&mut reply).with_context(|| format!("no reply to `{command}`"))?;
        let result = reply.strip_prefix("ok").map(|result| result.trim().to_owned());
        result.with_context(|| format!("the Java client failed in `{command}`: {}", reply.trim()))
    }
}
