//! Writes to the compacted topic: a copier in its transactions, and an overwriter without any, for
//! clusters that have none.

use anyhow::Result;
use client::{Client, Producer, ProducerConfig, ProducerRecord};
use tokio_util::sync::CancellationToken;

use super::{PAUSE, line, log_error};
use crate::copies::{LATEST, Ranges, overwritten};
use crate::load::DELIVERY_TIMEOUT_MS;

/// Value padding that makes the topic grow.
const PADDING: usize = 1000;

/// Returns the updates for round `number`.
pub(super) fn records(name: &str, number: u64) -> impl Iterator<Item = ProducerRecord> {
    overwritten(number).map(move |(key, deleted)| {
        let value = format!("{number}:{}", "x".repeat(PADDING));
        let record = ProducerRecord::new(LATEST, value).with_key(format!("{name}/{key}"));
        if deleted { ProducerRecord { value: None, ..record } } else { record }
    })
}

/// Writes until `stop`; its lines are those of a copier that copies nothing.
pub(super) async fn run(client: &Client, name: &str, stop: CancellationToken) -> Result<()> {
    let config = ProducerConfig { delivery_timeout_ms: DELIVERY_TIMEOUT_MS, ..Default::default() };
    let producer = Producer::new(client, config);
    let nothing = Ranges::default();
    let mut number = 0;
    while !stop.is_cancelled() {
        line(&[&"X", &number, &"asked", &nothing]);
        match write(&producer, name, number).await {
            Ok(()) => line(&[&"X", &number, &"committed", &nothing]),
            Err(error) => log_error(&error),
        }
        number += 1;
        stop.run_until_cancelled(tokio::time::sleep(PAUSE)).await;
    }
    line(&[&"E"]);
    Ok(())
}

async fn write(producer: &Producer, name: &str, number: u64) -> Result<(), client::ProduceError> {
    for record in records(name, number) {
        producer.send(record).await?;
    }
    producer.flush().await
}
