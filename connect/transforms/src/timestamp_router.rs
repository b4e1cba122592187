//! `TimestampRouter`: puts a record's timestamp into the name of its topic.

use connect_api::config::{ConfigDef, Parsed};
use connect_api::{ConnectRecord, DataError, Transformation};

use crate::java::DateFormat;
use crate::keys;
use crate::plugin::FromConfig;

const TOPIC_FORMAT: &str = "topic.format";
const TIMESTAMP_FORMAT: &str = "timestamp.format";

#[derive(Debug)]
pub(crate) struct TimestampRouter {
    topic: String,
    timestamp: DateFormat,
}

impl FromConfig for TimestampRouter {
    fn def() -> ConfigDef {
        let topic =
            "The new name; ${topic} stands for the old one, ${timestamp} for the timestamp.";
        let timestamp = "The pattern of Java's SimpleDateFormat by which the timestamp is written.";
        ConfigDef::new()
            .define(keys::text_or(TOPIC_FORMAT, "${topic}-${timestamp}", topic))
            .define(keys::text_or(TIMESTAMP_FORMAT, "yyyyMMdd", timestamp).check(keys::DATE_FORMAT))
    }

    fn new(config: &Parsed) -> Result<TimestampRouter, DataError> {
        let timestamp = DateFormat::new(keys::get(config, TIMESTAMP_FORMAT))
            .map_err(|e| keys::invalid(TIMESTAMP_FORMAT, e))?;
        Ok(TimestampRouter { topic: keys::get(config, TOPIC_FORMAT).to_owned(), timestamp })
    }
}

impl Transformation for TimestampRouter {
    fn apply(
        &self,
        mut record: ConnectRecord,
        _: Option<i64>,
    ) -> Result<Option<ConnectRecord>, DataError> {
        let ms =
            record.timestamp_ms.ok_or_else(|| DataError::new("the record has no timestamp"))?;
        let topic = self.topic.replace("${topic}", &record.topic);
        record.topic = topic.replace("${timestamp}", &self.timestamp.write(ms)).into();
        Ok(Some(record))
    }

    fn route(&self, _: &str) -> Option<String> {
        None
    }
}
