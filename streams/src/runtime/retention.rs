//! Detects results that their topic's retention will delete immediately, because a result has the
//! timestamp of its event.

use crate::platform::Admin;
use client::{ClientError, ProducerRecord, TopicConfigs};
use protocol::Str;

/// The `retention.ms` of output topics for which no warning was issued yet.
#[derive(Clone, Debug, Default)]
pub(super) struct OutputRetention(Vec<(Str, i64)>);

fn retention_ms(configs: &TopicConfigs) -> Option<i64> {
    let config = |key: &str| configs.iter().find(|entry| entry.name == key)?.value.as_deref();
    let applies = config("cleanup.policy")?.contains("delete")
        && config("message.timestamp.type") != Some("LogAppendTime");
    config("retention.ms")?.parse().ok().filter(|retention_ms| applies && *retention_ms >= 0)
}

impl OutputRetention {
    pub(super) async fn describe(admin: &Admin, topics: &[String]) -> Result<Self, ClientError> {
        if topics.is_empty() {
            return Ok(Self::default());
        }
        let described = admin.describe_topic_configs(topics).await?.into_iter();
        Ok(Self(
            described
                .filter_map(|(topic, c)| Some((topic.into(), retention_ms(&c.ok()?)?)))
                .collect(),
        ))
    }

    pub(super) fn applies_to(&self, topic: &Str) -> bool {
        self.0.iter().any(|(name, _)| name == topic)
    }

    /// Returns a warning for each topic that receives its first expired record.
    pub(super) fn check(&mut self, records: &[ProducerRecord], now_ms: i64) -> Vec<String> {
        let has_expired = |(topic, retention_ms): &mut (Str, i64)| {
            let is_old = |timestamp_ms| now_ms - timestamp_ms > *retention_ms;
            records.iter().any(|r| r.timestamp_ms.is_some_and(is_old) && r.topic == *topic)
        };
        let warning = |(topic, retention_ms)| {
            format!(
                "results in the topic `{topic}` have event times older than its retention of \
                 {retention_ms} ms, so the brokers may delete them within minutes: set \
                 retention.ms=-1 or message.timestamp.type=LogAppendTime on the topic"
            )
        };
        self.0.extract_if(.., has_expired).map(warning).collect()
    }
}
