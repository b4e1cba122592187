//! A minimal sink that copies a partition's values to OpenSearch or S3. It commits no offsets and
//! exits on the first error.
//!
//! When finished, it prints `done` and keeps running so that its CPU time and memory can be read.
#![allow(clippy::print_stdout)] // a command line tool

mod s3;
mod search;

use std::time::Duration;

use anyhow::{Context, Result};
use clap::{Parser, Subcommand};
use client::{
    AutoOffsetReset, Client, ClientConfig, Consumer, ConsumerConfig, ConsumerRecord, TopicPartition,
};

/// The same allocator as the worker.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[derive(Debug, Parser)]
struct Options {
    bootstrap: String,
    topic: String,
    records: u64,
    /// Whether each value is parsed and re-serialized. Also the index or directory name.
    #[arg(value_parser = ["parse", "copy"])]
    mode: String,
    #[command(subcommand)]
    target: Target,
}

#[derive(Debug, Subcommand)]
enum Target {
    Search { url: String },
    S3 { url: String, file_records: u64 },
}

/// The first records of a topic's partition 0.
struct Input {
    consumer: Consumer,
    polled: std::vec::IntoIter<ConsumerRecord>,
    left: u64,
    parses: bool,
}

impl Input {
    /// Builds the next body: the output of `head`, the value and a newline for each record. Returns
    /// `None` at end of input.
    async fn body(
        &mut self,
        most: u64,
        head: impl Fn(&mut Vec<u8>, &ConsumerRecord) -> Result<()>,
    ) -> Result<Option<Vec<u8>>> {
        let (mut body, end) = (Vec::new(), self.left.saturating_sub(most));
        while self.left > end {
            let Some(record) = self.polled.next() else {
                self.polled = self.consumer.poll(Duration::from_secs(1)).await?.into_iter();
                continue;
            };
            head(&mut body, &record)?;
            let value = record.value.context("a record has no value")?;
            if self.parses {
                serde_json::to_writer(
                    &mut body,
                    &serde_json::from_slice::<serde_json::Value>(&value)?,
                )?;
            } else {
                body.extend_from_slice(&value);
            }
            body.push(b'\n');
            self.left -= 1;
        }
        Ok(Some(body).filter(|body| !body.is_empty()))
    }
}

#[tokio::main]
async fn main() -> Result<()> {
    let Options { bootstrap, topic, records, mode, target } = Options::parse();
    let config =
        ConsumerConfig { auto_offset_reset: AutoOffsetReset::Earliest, ..Default::default() };
    let consumer = Consumer::new(&Client::new(ClientConfig::new(&bootstrap)), config);
    consumer.assign(vec![TopicPartition::new(topic.clone(), 0)]);
    let input =
        Input { consumer, polled: Default::default(), left: records, parses: mode == "parse" };
    let http = transport::http::plain().build()?;
    match target {
        Target::Search { url } => search::write(input, http, &url, &mode).await?,
        Target::S3 { url, file_records } => {
            let prefix = format!("{mode}/{topic}/partition=0/{topic}+0+");
            s3::write(input, http, &url, (&prefix, file_records)).await?;
        }
    }
    println!("done");
    std::future::pending().await
}
