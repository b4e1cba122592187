//! Writes the task configs and statuses that the state machine emits.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::{Producer, ProducerRecord};
use protocol::Str;
use tokio::sync::mpsc;

use super::Message;
use crate::herder::cluster::Forward;
use crate::herder::config_record::ConfigRecord;
use crate::herder::machine::{Epoch, Event};
use crate::herder::outbox::Outbox;
use crate::herder::service::Started;
use crate::kafka::TopicLog;

/// Backoff before regenerating task configs after a failed write.
const WRITE_BACKOFF: Duration = Duration::from_secs(1);

/// Pending task config writes, by connector.
pub(super) type ConfigOutbox = Outbox<String, (Epoch, Vec<ConfigRecord>)>;
/// Pending status writes, by record key.
pub(super) type StatusOutbox = Outbox<String, Option<String>>;

/// Writes task configs, requesting reconfiguration on failure.
pub(super) async fn write_configs(
    outbox: Arc<ConfigOutbox>,
    log: TopicLog,
    worker: Option<Arc<Started>>,
    events: mpsc::Sender<Message>,
) {
    while let Some(configs) = outbox.take().await {
        for (name, (epoch, records)) in configs {
            let written = match &worker {
                Some(worker) if !worker.machine.lock().has_run(&name, epoch) => continue,
                Some(worker) => {
                    let configs = records.into_iter().filter_map(ConfigRecord::into_task_config);
                    worker.put_task_configs(&name, configs.collect(), Forward::Twice).await
                }
                None => {
                    let encoded = records.iter().map(ConfigRecord::encode).collect();
                    log.write(encoded).await.map_err(Into::into)
                }
            };
            if let Err(error) = written {
                tracing::warn!(connector = %name, %error, "cannot write the task configurations; trying again");
                tokio::time::sleep(WRITE_BACKOFF).await;
                let retry = Event::ReconfigurationRequested { name, epoch };
                if events.send(Message::Event(retry)).await.is_err() {
                    return;
                }
            }
        }
    }
}

/// Writes statuses. Failed writes are dropped and superseded by the next change.
pub(super) async fn write_statuses(outbox: Arc<StatusOutbox>, producer: Producer, topic: Str) {
    while let Some(statuses) = outbox.take().await {
        let mut deliveries = Vec::with_capacity(statuses.len());
        for (key, value) in statuses {
            let record = ProducerRecord {
                topic: topic.clone(),
                key: Some(Bytes::from(key)),
                value: value.map(Bytes::from),
                ..ProducerRecord::default()
            };
            match producer.send(record).await {
                Ok(delivery) => deliveries.push(delivery),
                Err(error) => tracing::warn!(%topic, %error, "cannot write a status"),
            }
        }
        for delivery in deliveries {
            if let Err(error) = delivery.await {
                tracing::warn!(%topic, %error, "cannot write a status");
            }
        }
    }
}
