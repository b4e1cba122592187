//! The load by the crate `client`: the harness runs itself in the clients' namespace, once for each
//! part.

mod copier;
mod overwriter;
mod readers;
mod rights;
mod rights_check;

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
pub(crate) enum Part {
    /// Copies the load in transactions, until standard input ends
    Copy,
    /// Writes to the compacted topic without transactions, until standard input ends
    Overwrite,
    /// Reads what copiers have committed, until standard input ends
    Follow,
    /// The same of all records, those of aborted transactions too: a control
    FollowUncommitted,
    /// Reads all that copiers have committed once, and the offsets of their group
    Read,
    /// Grants and revokes rights until standard input ends, then checks what each broker has
    Grant,
}

impl Part {
    /// As an argument of our own command line.
    pub(crate) fn argument(self) -> String {
        self.to_possible_value().map_or_else(String::new, |value| value.get_name().to_owned())
    }
}

/// Runs one part.
pub(crate) fn run(part: Part, name: &str, bootstrap: &str) -> Result<()> {
    // Where the harness looks when a client ends by itself.
    tracing_subscriber::fmt().with_writer(std::io::stderr).with_ansi(false).init();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let mut config = ClientConfig::new(bootstrap).with_client_id(name);
        config.request_timeout_ms = REQUEST_TIMEOUT_MS;
        config.connect_timeout_ms = 2_000;
        config.retry_timeout_ms = DELIVERY_TIMEOUT_MS;
        let client = Client::new(config);
        match part {
            Part::Copy => copier::run(&client, name, end_of_input()).await,
            Part::Overwrite => overwriter::run(&client, name, end_of_input()).await,
            Part::Follow => readers::follow(&client, true, end_of_input()).await,
            Part::FollowUncommitted => readers::follow(&client, false, end_of_input()).await,
            Part::Grant => rights::run(&client, end_of_input()).await,
            Part::Read => readers::read(&client).await,
        }
    })
}

/// The harness ends the load by closing our input.
fn end_of_input() -> CancellationToken {
    let ended = CancellationToken::new();
    let token = ended.clone();
    std::thread::spawn(move || {
        // An error is as good as the end.
        std::io::stdin().read_to_end(&mut Vec::new()).ok();
        token.cancel();
    });
    ended
}

/// Writes a line for the checker, with the time since the first one: nobody compares it with
/// another process's.
fn line(fields: &[&dyn Display]) {
    static FIRST: LazyLock<Instant> = LazyLock::new(Instant::now);
    let mut text = String::new();
    for field in fields {
        // Writing to a String cannot fail.
        let _ = write!(text, "{field}\t");
    }
    println!("{text}{}", FIRST.elapsed().as_nanos());
}

/// Takes note of an error that a client goes on after.
fn trouble(error: &dyn Display) {
    line(&[&"N", &error.to_string().replace(['\t', '\n'], " ")]);
}
