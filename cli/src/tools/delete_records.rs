//! `kafka-delete-records`.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, ensure};
use clap::Args;
use client::{Admin, TopicPartition};
use serde::Deserialize;

use super::cluster::BrokerOptions;
use super::json_file;
use super::print::{self, outln};
use crate::offsets::{self, Offsets};

/// Kafka's tool to delete the records before an offset
#[derive(Debug, Args)]
pub(crate) struct Options {
    #[command(flatten)]
    brokers: BrokerOptions,
    /// JSON file with a list "partitions" of "topic", "partition" and "offset" (-1 for all records)
    #[arg(long, value_name = "FILE")]
    offset_json_file: PathBuf,
}

#[derive(Deserialize)]
struct Entry {
    topic: String,
    partition: i32,
    offset: i64,
}

pub(super) async fn run(options: &Options) -> anyhow::Result<ExitCode> {
    let mut offsets = Offsets::new();
    for entry in json_file::read::<Entry>(&options.offset_json_file, "partitions")? {
        let id = TopicPartition::new(entry.topic, entry.partition);
        ensure!(
            offsets.insert(id.clone(), entry.offset).is_none(),
            "--offset-json-file lists {id} twice"
        );
    }
    let admin = options.brokers.admin()?;
    // An unreachable cluster fails once, instead of once per partition.
    admin.describe_cluster().await?;
    outln!("Executing records delete operation\nRecords delete operation completed:")?;
    for (id, offset) in offsets {
        match delete(&admin, &id, offset).await {
            Ok(start) => outln!("partition: {id}\tlow_watermark: {start}")?,
            Err(error) => outln!("partition: {id}\terror: {}", print::message(error.root_cause()))?,
        }
    }
    Ok(ExitCode::SUCCESS)
}

async fn delete(admin: &Admin, id: &TopicPartition, offset: i64) -> anyhow::Result<i64> {
    // The client would wait for a missing partition to be created.
    let existing = offsets::partitions(admin, &[id.topic.to_string()]).await?;
    ensure!(existing.contains_key(id), "The partition does not exist.");
    let mut results = admin.delete_records(&[(id.clone(), offset)]).await?;
    Ok(results.pop().context("the response lacks the partition")?.1?)
}
