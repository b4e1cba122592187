//! Readers of what copiers write.

use std::collections::BTreeSet;

use anyhow::{Context, Result, bail};
use client::{
    AutoOffsetReset, Client, Consumer, ConsumerConfig, ConsumerRecord, Isolation, Producer,
    ProducerConfig, ProducerRecord, TopicPartition,
};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::{POLL, line, log_error};
use crate::cluster::{PARTITIONS, TOPIC};
use crate::copies::{COPIERS, COPIES, COPIES_PARTITIONS, LATEST};
use crate::load::READ_IDLE;

/// Key of the sentinel record that marks the end of each partition.
const LAST: &str = "last";

/// A reader of all partitions from their beginning.
fn reader(client: &Client, committed: bool) -> Consumer {
    let isolation = if committed { Isolation::ReadCommitted } else { Isolation::ReadUncommitted };
    let config = ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::Earliest,
        isolation,
        ..Default::default()
    };
    let consumer = Consumer::new(client, config);
    consumer.assign(partitions());
    consumer
}

fn partitions() -> Vec<TopicPartition> {
    let copies = (0..COPIES_PARTITIONS).map(|partition| TopicPartition::new(COPIES, partition));
    copies.chain([TopicPartition::new(LATEST, 0)]).collect()
}

/// Reads until `stop`.
pub(super) async fn follow(
    client: &Client,
    committed: bool,
    stop: CancellationToken,
) -> Result<()> {
    let consumer = reader(client, committed);
    while !stop.is_cancelled() {
        match consumer.poll(POLL).await {
            Ok(records) => {
                for record in &records {
                    log_record(record)?;
                }
            }
            Err(error) => log_error(&error),
        }
    }
    line(&[&"E"]);
    Ok(())
}

/// Reads everything once, except for records blocked by an open transaction.
pub(super) async fn read(client: &Client) -> Result<()> {
    // Earlier readers may have left sentinels too.
    let value = std::process::id().to_string();
    write_last(client, &value).await?;
    let consumer = reader(client, true);
    let mut open: BTreeSet<TopicPartition> = partitions().into_iter().collect();
    let mut last_record = Instant::now();
    while !open.is_empty() {
        let records = consumer.poll(POLL).await?;
        if !records.is_empty() {
            last_record = Instant::now();
        } else if last_record.elapsed() > READ_IDLE {
            bail!("nothing more came for {READ_IDLE:?}, but these have more records: {open:?}");
        }
        for record in &records {
            if !log_record(record)? && record.value.as_deref() == Some(value.as_bytes()) {
                open.remove(&record.topic_partition());
            }
        }
    }
    let config = ConsumerConfig { group_id: Some(COPIERS.into()), ..Default::default() };
    let load: Vec<_> = (0..PARTITIONS).map(|id| TopicPartition::new(TOPIC, id)).collect();
    for (partition, offset) in Consumer::new(client, config).committed(&load).await? {
        line(&[&"C", &partition.partition, &offset]);
    }
    line(&[&"E"]);
    Ok(())
}

async fn write_last(client: &Client, value: &str) -> Result<()> {
    let producer = Producer::new(client, ProducerConfig::default());
    for partition in partitions() {
        let mut record = ProducerRecord::new(partition.topic, value.to_owned()).with_key(LAST);
        record.partition = Some(partition.partition);
        producer.send(record).await?;
    }
    Ok(producer.close().await?)
}

/// Logs a record. Returns `false` for a sentinel.
fn log_record(record: &ConsumerRecord) -> Result<bool> {
    let key = record.key.as_deref().map(str::from_utf8).transpose()?;
    if key == Some(LAST) {
        return Ok(false);
    }
    let value = record.value.as_deref().map(str::from_utf8).transpose()?;
    if record.topic == *COPIES {
        let copy = value.context("a copy without a value")?;
        line(&[&"Y", &record.partition, &record.offset, &copy]);
    } else {
        let number = value.and_then(|value| value.split(':').next()).unwrap_or("-");
        line(&[&"Z", &record.offset, &key.context("no key")?, &number]);
    }
    Ok(true)
}
