//! The least that any broker must do, as a process of its own: how far a broker is from it is how far it is from what the machine can do.
//!
//! A produce request is received and decoded, the CRC of each batch is checked, it gets its offsets and goes to the page cache, and the
//! client gets an answer. A fetch finds its batches and leaves by `sendfile`. There is one replica, one file a partition, one client in a
//! group; nothing survives a restart. What a real broker does beyond that (duplicates, transactions, replicas, recovery, limits) costs
//! something, and the distance to the floor says how much.
//!
//! | file | what it holds |
//! |---|---|
//! | `connection` | reads requests and writes answers, a thread a connection |
//! | `produce_fetch` | the two that are measured |
//! | `others` | the least that Kafka's clients want to know around them |
//! | `log` | a partition |

mod connection;
mod log;
mod others;
mod produce_fetch;

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, Result};
use clap::Parser;
use parking_lot::{Condvar, Mutex};
use protocol::Str;

use log::Log;

/// A server on this host that only receives, checks, writes and sends.
#[derive(Debug, Parser)]
struct Options {
    /// Port on the loopback address.
    #[arg(long)]
    port: u16,
    /// Folder for the partitions' files.
    #[arg(long)]
    data_dir: PathBuf,
}

/// The partitions of a topic.
type Topic = Arc<Vec<Log>>;

/// What all connections share.
#[derive(Debug)]
struct Floor {
    port: u16,
    data_dir: PathBuf,
    topics: Mutex<BTreeMap<Str, Topic>>,
    /// Appends so far: a fetch that finds nothing waits for the next one.
    appends: Mutex<u64>,
    appended: Condvar,
}

impl Floor {
    fn topic(&self, name: &str) -> Option<Topic> {
        self.topics.lock().get(name).cloned()
    }
}

fn main() -> Result<()> {
    let options = Options::parse();
    std::fs::create_dir_all(&options.data_dir).context("failed to make the data folder")?;
    let listener = TcpListener::bind(("127.0.0.1", options.port)).context("failed to listen")?;
    let floor = Arc::new(Floor {
        port: options.port,
        data_dir: options.data_dir,
        topics: Mutex::default(),
        appends: Mutex::default(),
        appended: Condvar::new(),
    });
    for stream in listener.incoming() {
        let (stream, floor) = (stream.context("failed to accept")?, Arc::clone(&floor));
        std::thread::spawn(move || {
            if let Err(error) = connection::serve(&stream, &floor) {
                eprintln!("a connection ended: {error:#}");
            }
        });
    }
    Ok(())
}
