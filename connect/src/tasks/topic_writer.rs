//! Writes the records that a sink task produces, such as a server's responses.

use std::fmt::Display;
use std::time::Duration;

use client::{Client, Producer, ProducerRecord};
use futures_util::future::BoxFuture;
use protocol::Str;

use crate::api::{ConnectError, RawRecord, TopicWriter};
use crate::kafka::TopicSpec;
use crate::settings::reserved::Reserved;

#[derive(Debug)]
pub(super) struct SinkTopicWriter {
    pub(super) producer: Producer,
    pub(super) admin: Client,
    pub(super) reserved: Reserved,
}

impl TopicWriter for SinkTopicWriter {
    fn create<'a>(
        &'a self,
        topic: &'a str,
        partitions: i32,
        replication_factor: i16,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            self.reserved.check_write(topic).map_err(|error| failure(topic, error))?;
            let name = topic.to_owned();
            let spec =
                TopicSpec { name, partitions, replication_factor, configs: Default::default() };
            let created = spec.create_with_retry(&self.admin.admin(), Duration::ZERO).await;
            created.map_err(|error| failure(topic, error))?;
            Ok(())
        })
    }

    fn write<'a>(
        &'a self,
        topic: &'a str,
        records: &'a [RawRecord],
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            self.reserved.check_write(topic).map_err(|error| failure(topic, error))?;
            let mut deliveries = Vec::with_capacity(records.len());
            for record in records {
                let RawRecord { key, value, headers } = record.clone();
                let record = ProducerRecord {
                    topic: Str::copy(topic),
                    key,
                    value,
                    headers,
                    ..Default::default()
                };
                let sent = self.producer.send(record).await;
                deliveries.push(sent.map_err(|error| failure(topic, error))?);
            }
            for delivery in deliveries {
                delivery.await.map_err(|error| failure(topic, error))?;
            }
            Ok(())
        })
    }
}

fn failure(topic: &str, error: impl Display) -> ConnectError {
    ConnectError::fatal(format!("cannot write to the topic {topic}: {error}"))
}
