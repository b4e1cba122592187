//! The sink's configuration.

use connect_api::config::{Config, ConfigDef, ConfigProblem};

use super::format::{Format, Layout};
use crate::broker::Broker;
use crate::keys::Values;
use crate::keys::{self, KeyNames, flag, number, text};

pub(super) const FORMAT: &str = "jms.message.format";
const KEY: &str = "jms.forward.kafka.key";
const METADATA: &str = "jms.forward.kafka.metadata";
const HEADERS: &str = "jms.forward.kafka.headers";
const MODE: &str = "jms.producer.delivery.mode";
const TIME_TO_LIVE: &str = "jms.producer.time.to.live.ms";
const NO_TIMESTAMP: &str = "jms.producer.disable.message.timestamp";

pub(super) fn def(names: &KeyNames) -> ConfigDef {
    let own = [
        text(
            FORMAT,
            "string",
            "`string` or `json` for a TextMessage, `bytes` or `avro` for a BytesMessage.",
        ),
        flag(KEY, "Whether the record's key, as text, is the `JMSCorrelationID`."),
        flag(
            METADATA,
            "Whether a message has the properties `KAFKA_TOPIC`, `KAFKA_PARTITION` and `KAFKA_OFFSET`.",
        ),
        flag(HEADERS, "Whether the record's headers become properties, as text."),
        text(
            MODE,
            "persistent",
            "`persistent`, or `non_persistent` for messages that a restart of the broker may lose.",
        ),
        number(
            TIME_TO_LIVE,
            0,
            (0, u32::MAX.into()),
            "After this time the broker drops a message; 0 stands for never.",
        ),
        flag(
            NO_TIMESTAMP,
            "Whether messages have no `JMSTimestamp`. With STOMP the broker sets it anyway.",
        ),
    ];
    keys::define(names, own)
}

pub(super) struct Settings {
    pub(super) broker: Broker,
    pub(super) layout: Layout,
}

impl Settings {
    pub(super) fn new(
        names: &'static KeyNames,
        config: &Config,
    ) -> Result<Settings, ConfigProblem> {
        let values = Values::read(&def(names), config)?;
        let formats = [
            ("string", Format::String),
            ("json", Format::Json),
            ("bytes", Format::Bytes),
            ("avro", Format::Avro),
        ];
        let layout = Layout {
            format: values.choice(FORMAT, &formats)?,
            has_key: values.is_true(KEY),
            has_metadata: values.is_true(METADATA),
            has_headers: values.is_true(HEADERS),
            has_timestamp: !values.is_true(NO_TIMESTAMP),
            is_persistent: values
                .choice(MODE, &[("persistent", true), ("non_persistent", false)])?,
            time_to_live_ms: Some(values.count(TIME_TO_LIVE) as u32).filter(|time| *time > 0),
            avro: Vec::new(),
        };
        Ok(Settings { broker: Broker::new(names, &values, config)?, layout })
    }
}
