//! Workloads built on the `client` crate. Each runs as a harness subprocess in the clients'
//! namespace.

mod acls;
mod acls_check;
mod copier;
mod overwriter;
mod readers;

use std::fmt::{Display, Write};
use std::io::Read;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use anyhow::Result;
use clap::ValueEnum;
use client::{Client, ClientConfig};
use tokio_util::sync::CancellationToken;

use crate::load::{DELIVERY_TIMEOUT_MS, REQUEST_TIMEOUT_MS};

const POLL: Duration = Duration::from_millis(200);
/// From the end of a transaction to the beginning of the next one.
const PAUSE: Duration = Duration::from_millis(250);

/// Lines are described in [`crate::history`].
#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum Role {
    /// Copies the load in transactions, until standard input ends
    Copy,
    /// Writes to the compacted topic without transactions, until standard input ends
    Overwrite,
    /// Reads what copiers have committed, until standard input ends
    Follow,
    /// Reads all records, including aborted ones, as a negative control
    FollowUncommitted,
    /// Reads all that copiers have committed once, and the offsets of their group
    Read,
    /// Grants and revokes rights until standard input ends, then checks what each broker has
    Grant,
}

impl Role {
    /// Returns the command-line argument for this part.
    pub(crate) fn argument(self) -> String {
        self.to_possible_value().map_or_else(String::new, |value| value.get_name().to_owned())
    }
}

/// Runs one part.
pub(crate) fn run(part: Role, name: &str, bootstrap: &str) -> Result<()> {
    // The harness reads stderr if a client exits unexpectedly.
    tracing_subscriber::fmt().with_writer(std::io::stderr).with_ansi(false).init();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let mut config = ClientConfig::new(bootstrap).with_client_id(name);
        config.request_timeout_ms = REQUEST_TIMEOUT_MS;
        config.connect_timeout_ms = 2_000;
        config.retry_timeout_ms = DELIVERY_TIMEOUT_MS;
        let client = Client::new(config);
        match part {
            Role::Copy => copier::run(&client, name, end_of_input()).await,
            Role::Overwrite => overwriter::run(&client, name, end_of_input()).await,
            Role::Follow => readers::follow(&client, true, end_of_input()).await,
            Role::FollowUncommitted => readers::follow(&client, false, end_of_input()).await,
            Role::Grant => acls::run(&client, end_of_input()).await,
            Role::Read => readers::read(&client).await,
        }
    })
}

/// The harness ends the load by closing our input.
fn end_of_input() -> CancellationToken {
    let ended = CancellationToken::new();
    let token = ended.clone();
    std::thread::spawn(move || {
        // Treat an error as EOF.
        std::io::stdin().read_to_end(&mut Vec::new()).ok();
        token.cancel();
    });
    ended
}

/// Writes a history line. Its time is relative to the first line and never compared across
/// processes.
fn line(fields: &[&dyn Display]) {
    static FIRST: LazyLock<Instant> = LazyLock::new(Instant::now);
    let mut text = String::new();
    for field in fields {
        // Writing to a String cannot fail.
        let _ = write!(text, "{field}\t");
    }
    println!("{text}{}", FIRST.elapsed().as_nanos());
}

/// Records a non-fatal error.
fn log_error(error: &dyn Display) {
    line(&[&"N", &error.to_string().replace(['\t', '\n'], " ")]);
}
