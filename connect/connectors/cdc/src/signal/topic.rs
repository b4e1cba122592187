//! Reads signals from a Kafka topic. Its offsets are stored with the connector's position.

use std::collections::BTreeMap;
use std::error::Error;
use std::time::Duration;

use client::{
    AutoOffsetReset, Client, ClientConfig, ClientError, ClientSecurity, Consumer, ConsumerConfig,
    Isolation, TopicPartition,
};
use connect_api::config::{Config, ConfigKey, ConfigProblem, ConfigType, with_prefix};
use connect_databases::keys::{Values, choose, optional, text};
use protocol::{ErrorCode, Str};
use serde_json::Value as Json;
use tokio::sync::mpsc;

use super::{InvalidSignal, Signal};
use crate::keys::PREFIX;
use crate::task::{Shared, WarningKind};

const TOPIC: &str = "signal.kafka.topic";
const BOOTSTRAP: &str = "signal.kafka.bootstrap.servers";
const GROUP: &str = "signal.kafka.groupId";
const CONSUMER: &str = "signal.consumer.";

/// The supported security settings. None of them reads a file on the worker.
const SECURITY: [(&str, ConfigType); 7] = [
    ("security.protocol", ConfigType::String),
    ("sasl.mechanism", ConfigType::String),
    ("sasl.jaas.config", ConfigType::Password),
    ("ssl.endpoint.identification.algorithm", ConfigType::String),
    ("ssl.truststore.certificates", ConfigType::Password),
    ("ssl.keystore.certificate.chain", ConfigType::Password),
    ("ssl.keystore.key", ConfigType::Password),
];

const POLL_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_secs(2);

pub(super) fn keys() -> impl Iterator<Item = ConfigKey> {
    let security = SECURITY.map(|(key, type_)| {
        optional(&format!("{CONSUMER}{key}"), type_, "A setting of the signal topic's consumer.")
    });
    let topic = [
        optional(
            TOPIC,
            ConfigType::String,
            "The topic of the `kafka` signal channel, by default `<topic.prefix>-signal`. A signal's key is the `topic.prefix`.",
        ),
        optional(BOOTSTRAP, ConfigType::String, "The brokers that have the signal topic."),
        text(
            GROUP,
            "kafka-signal",
            "Debezium's consumer group. A new connector starts at its offsets.",
        ),
    ];
    topic.into_iter().chain(security)
}

#[derive(Debug)]
pub(crate) struct Options {
    topic: Str,
    group: String,
    client: ClientConfig,
    security: ClientSecurity,
}

impl Options {
    pub(super) fn new(values: &Values, config: &Config) -> Result<Options, ConfigProblem> {
        let client = ClientConfig::new(values.text(BOOTSTRAP).unwrap_or_default())
            .with_client_id("vltava-cdc-signals");
        client.validate().map_err(|error| ConfigProblem::invalid(BOOTSTRAP, error))?;
        let default = || format!("{}-signal", values.text(PREFIX).unwrap_or_default());
        let topic = values.text(TOPIC).map_or_else(default, str::to_owned).into();
        let group = config.get(&format!("{CONSUMER}group.id")).map(|group| group.trim());
        let group = group.or(values.text(GROUP)).unwrap_or_default().to_owned();
        Ok(Options { topic, group, client, security: security(config)? })
    }
}

fn security(config: &Config) -> Result<ClientSecurity, ConfigProblem> {
    let mut keys = with_prefix(config, CONSUMER);
    let prefixed = |key: &str| format!("{CONSUMER}{key}");
    keys.retain(|key, _| ClientSecurity::is_key(key));
    let supported = SECURITY.map(|(key, _)| key);
    if let Some(key) =
        keys.keys().find(|key| !key.ends_with(".type") && !supported.contains(&key.as_str()))
    {
        return Err(ConfigProblem::invalid(
            &prefixed(key),
            format!("this is not supported; use {}", supported.join(", ")),
        ));
    }
    let value = |key: &str| keys.get(key).map_or("", |value| value.trim());
    if value("security.protocol").to_ascii_uppercase().starts_with("SASL") {
        let mechanisms = [("PLAIN", ()), ("SCRAM-SHA-256", ()), ("SCRAM-SHA-512", ())];
        choose(&prefixed("sasl.mechanism"), value("sasl.mechanism"), &mechanisms)?;
    }
    ClientSecurity::from_properties(&keys)
        .map_err(|error| ConfigProblem::invalid(&prefixed(error.key()), error.reason()))
}

/// A new position in the topic.
#[derive(Debug)]
pub(crate) struct ConsumedSignal {
    pub(crate) partition: i32,
    pub(crate) next_offset: i64,
    /// The id and content of the signal before it, if that is for this connector.
    pub(crate) signal: Option<(String, Result<Signal, InvalidSignal>)>,
}

/// Reads the topic from `offsets`. Without any, continues after Debezium or starts at the
/// beginning.
pub(crate) async fn consume(
    shared: &Shared,
    offsets: BTreeMap<i32, i64>,
    sender: mpsc::Sender<ConsumedSignal>,
) -> ! {
    let Some(options) = &shared.settings.signals.topic else { std::future::pending::<!>().await };
    let mut reader = TopicReader { shared, options, offsets, sender };
    loop {
        if let Err(error) = reader.read().await {
            let warning = format!("cannot read the signal topic {}: {error}", options.topic);
            shared.set_warning(WarningKind::SignalTopic, Some(warning));
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

struct TopicReader<'a> {
    shared: &'a Shared,
    options: &'a Options,
    offsets: BTreeMap<i32, i64>,
    sender: mpsc::Sender<ConsumedSignal>,
}

impl TopicReader<'_> {
    /// Returns `Ok` when the number of partitions has changed.
    async fn read(&mut self) -> Result<(), Box<dyn Error + Send + Sync>> {
        let Options { topic, client, security, .. } = self.options;
        let client = Client::with_security(client.clone(), security.clone());
        let auto_offset_reset = AutoOffsetReset::Earliest;
        let isolation = Isolation::ReadCommitted;
        let consumer = Consumer::new(
            &client,
            ConsumerConfig { auto_offset_reset, isolation, ..Default::default() },
        );
        let count = client.topic(topic).await?.partitions.len();
        if self.offsets.is_empty() {
            self.adopt_group_offsets(&client).await?;
        }
        let partition = |index| TopicPartition::new(topic.clone(), index);
        consumer.assign((0..count as i32).map(partition).collect());
        for (index, offset) in self.offsets.range(..count as i32) {
            consumer.seek(&partition(*index), *offset)?;
        }
        while client.topic(topic).await?.partitions.len() == count {
            for record in consumer.poll(POLL_TIMEOUT).await? {
                let is_for_connector =
                    record.key.as_deref() == Some(self.shared.settings.prefix.as_bytes());
                let id = format!("{topic}-{}@{}", record.partition, record.offset);
                let signal =
                    record.value.filter(|_| is_for_connector).map(|value| (id, parse(&value)));
                self.send(ConsumedSignal {
                    partition: record.partition,
                    next_offset: record.offset + 1,
                    signal,
                })
                .await;
            }
            self.shared.set_warning(WarningKind::SignalTopic, None);
        }
        Ok(())
    }

    /// Skips the signals that Debezium has handled. Access to its group is optional.
    async fn adopt_group_offsets(&mut self, client: &Client) -> Result<(), ClientError> {
        let offsets = match client.admin().committed_offsets(&self.options.group).await {
            Err(error)
                if matches!(
                    error.code(),
                    Some(ErrorCode::GROUP_ID_NOT_FOUND | ErrorCode::GROUP_AUTHORIZATION_FAILED)
                ) =>
            {
                return Ok(());
            }
            result => result?,
        };
        for (TopicPartition { topic, partition }, next_offset) in offsets {
            if topic == self.options.topic {
                self.send(ConsumedSignal { partition, next_offset, signal: None }).await;
            }
        }
        Ok(())
    }

    async fn send(&mut self, consumed: ConsumedSignal) {
        self.offsets.insert(consumed.partition, consumed.next_offset);
        self.sender.send(consumed).await.ok();
        self.shared.wake.notify_one();
    }
}

fn parse(value: &[u8]) -> Result<Signal, InvalidSignal> {
    let json: Json = serde_json::from_slice(value)?;
    Signal::parse(json["type"].as_str().unwrap_or_default(), &json["data"].to_string())
}
