//! The cause of a dead letter, and the record that failed.

use client::ProducerRecord;
use protocol::Str;
use protocol::records::Record;
use ring::digest::{Context, SHA256};
use serde::Serialize;

use super::convention::Convention;

/// Headers of the first delivery. With them, Streams would skip the record as a duplicate.
const DELIVERY_HEADERS: [&str; 2] = ["vltava.origin", "vltava.watermark"];
/// How Streams starts the message of a record that failed after a step had buffered it.
const BUFFERED: &str = "an earlier record that `";

/// The reason that a dead letter cannot be replayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, thiserror::Error)]
#[serde(into = "String")]
pub(super) enum RestoreError {
    #[error(
        "The headers do not name the original topic, partition and offset. For a sink connector, \
         set errors.deadletterqueue.context.headers.enable=true."
    )]
    NoOrigin,
    #[error(
        "These dead letters do not contain the original data. Read it from the original topic."
    )]
    NoData,
    #[error(
        "These records never reached Kafka, so they are not in the topic's format. Correct them \
         in the source system."
    )]
    FromSource,
    #[error(
        "These are intermediate results, which only their writer may produce. Produce the \
         corrected input again, or reset the app."
    )]
    Intermediate,
    #[error(
        "Spring's JsonSerializer has encoded the original bytes in Base64. Resend the records from \
         the original topic."
    )]
    Reserialized,
}

impl From<RestoreError> for String {
    fn from(error: RestoreError) -> Self {
        error.to_string()
    }
}

/// The attributes that dead letters are grouped by.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Cause {
    pub connector: Option<String>,
    /// A share group, or the consumer group of a Spring listener.
    pub group: Option<String>,
    /// A Streams step or a Connect stage.
    pub step: Option<String>,
    /// The topic that the record was read from, and is replayed to.
    pub topic: Option<String>,
    /// The message without the parts that vary between records.
    pub pattern: String,
    /// The reason that the records cannot be replayed.
    pub obstacle: Option<RestoreError>,
}

impl Cause {
    pub(super) fn id(&self) -> String {
        let Cause { connector, group, step, topic, pattern, obstacle } = self;
        let obstacle = obstacle.map(String::from);
        let parts = [
            connector.as_deref(),
            group.as_deref(),
            step.as_deref(),
            topic.as_deref(),
            Some(pattern.as_str()),
            obstacle.as_deref(),
        ];
        format!("{:032x}", digest(&parts.map(|part| part.map(str::as_bytes))))
    }
}

/// The position of the record that failed.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Origin {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

pub(crate) struct DeadLetter<'a> {
    record: &'a Record,
    convention: Convention,
}

impl<'a> DeadLetter<'a> {
    pub(crate) fn new(record: &'a Record) -> DeadLetter<'a> {
        DeadLetter { record, convention: Convention::of(record) }
    }

    fn header(&self, name: &str) -> Option<String> {
        self.convention.attribute(self.record, name)
    }

    pub(super) fn message(&self) -> String {
        let names = ["exception.message", "message", "exception.class.name", "exception"];
        let message = names.into_iter().find_map(|name| self.header(name));
        message.unwrap_or_else(|| "Unknown cause".to_owned())
    }

    /// Returns the original timestamp. Spring moves it to a header, as Streams does an old one.
    fn timestamp_ms(&self) -> i64 {
        self.header("timestamp").and_then(|ms| ms.parse().ok()).unwrap_or(self.record.timestamp)
    }

    pub(crate) fn origin(&self) -> Option<Origin> {
        Some(Origin {
            topic: self.header("topic").filter(|topic| !topic.is_empty())?,
            partition: self.header("partition")?.parse().ok().filter(|number| *number >= 0)?,
            offset: self.header("offset")?.parse().ok()?,
        })
    }

    /// Returns the id of the original topic, which only Vltava's share groups record.
    pub(super) fn topic_id(&self) -> Option<String> {
        self.header("topic.id")
    }

    pub(super) fn cause(&self) -> Cause {
        Cause {
            connector: self.header("connector.name"),
            group: self.header("group"),
            step: self.header("step").or_else(|| self.header("stage")),
            topic: self.origin().map(|origin| origin.topic),
            pattern: pattern(&self.message()),
            obstacle: if self.reference().is_none() { self.restore().err() } else { None },
        }
    }

    /// Identifies the record that failed. A record has several dead letters if it failed in several
    /// steps or was redelivered. The content and any topic id distinguish the records of a
    /// recreated topic.
    ///
    /// Fingerprints are stored in the ledger, so their definition must not change.
    pub(super) fn fingerprint(&self) -> u128 {
        let [topic, partition, offset] =
            ["topic", "partition", "offset"].map(|name| self.header(name).unwrap_or_default());
        // A share group's dead letter has the time of its write, which differs between duplicates.
        let timestamp_ms =
            if self.convention == Convention::Share { -1 } else { self.timestamp_ms() };
        let topic_id = self.topic_id().map_or_default(|id| format!("/{id}"));
        let position = format!("{topic}/{partition}/{offset}/{timestamp_ms}{topic_id}");
        digest(&[
            Some(position.as_bytes()),
            self.record.key.as_deref(),
            self.record.value.as_deref(),
        ])
    }

    /// Returns the position to read the record from, if a share group did not copy it.
    pub(super) fn reference(&self) -> Option<Origin> {
        let is_reference = self.convention == Convention::Share
            && self.restore().err() == Some(RestoreError::NoData);
        is_reference.then(|| self.origin()).flatten()
    }

    /// Returns whether Streams replaced a null key with the position, for a compacted topic.
    pub(crate) fn has_substitute_key(&self) -> bool {
        self.origin().is_some_and(|Origin { topic, partition, offset }| {
            self.record.key.as_deref() == Some(format!("{topic}-{partition}@{offset}").as_bytes())
        })
    }

    /// Returns whether a header belongs in a new delivery of the record.
    pub(crate) fn is_original_header(&self, name: &str) -> bool {
        !self.convention.is_error_header(name) && !DELIVERY_HEADERS.contains(&name)
    }

    /// Returns the original record, addressed to its partition, or the reason that there is none.
    pub(super) fn restore(&self) -> Result<ProducerRecord, RestoreError> {
        if self.header("source.offset").is_some() {
            return Err(RestoreError::FromSource);
        }
        let Origin { topic, partition, .. } = self.origin().ok_or(RestoreError::NoOrigin)?;
        if topic.starts_with("__")
            || topic.ends_with("-repartition")
            || self.message().starts_with(BUFFERED)
        {
            return Err(RestoreError::Intermediate);
        }
        let Record { key, value, headers, .. } = self.record;
        if self.convention.has_reserialized_bytes(self.record) {
            return Err(RestoreError::Reserialized);
        }
        // With a substitute key, Streams also replaces a null value with an empty one.
        let has_substitute_key = self.has_substitute_key();
        let is_empty = match value {
            Some(value) => has_substitute_key && value.is_empty(),
            None => key.is_none(),
        };
        if is_empty || self.header("left.out").is_some() {
            return Err(RestoreError::NoData);
        }
        let headers = headers.iter().filter(|(name, _)| self.is_original_header(name));
        Ok(ProducerRecord {
            topic: Str::from(topic),
            partition: Some(partition),
            key: if has_substitute_key { None } else { key.clone() },
            value: value.clone(),
            headers: headers.cloned().collect(),
            timestamp_ms: Some(self.timestamp_ms()).filter(|ms| *ms >= 0),
        })
    }
}

/// A cryptographic hash, because producers control the input and a collision would hide a record.
fn digest(parts: &[Option<&[u8]>]) -> u128 {
    let mut context = Context::new(&SHA256);
    for part in parts {
        context.update(&part.map_or(u64::MAX, |part| part.len() as u64).to_be_bytes());
        context.update(part.unwrap_or_default());
    }
    context.finish().as_ref().iter().take(16).fold(0, |hash, byte| (hash << 8) | u128::from(*byte))
}

/// Returns the first line of a message, with quoted text and words that contain digits elided.
fn pattern(message: &str) -> String {
    let mut rest = message.lines().next().unwrap_or_default();
    let mut pattern = String::new();
    while let Some(first) = rest.chars().next() {
        let word = rest.find(|c: char| !c.is_alphanumeric() && c != '-').unwrap_or(rest.len());
        let (token, after) = rest.split_at(word.max(first.len_utf8()));
        rest = after;
        if matches!(first, '"' | '\'') && !pattern.ends_with(char::is_alphanumeric) {
            rest = rest.split_once(first).map_or("", |(_, after)| after);
            pattern.push('…');
        } else {
            pattern.push_str(if token.contains(char::is_numeric) { "…" } else { token });
        }
    }
    pattern
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Returns a Streams dead letter of `orders-2` at `offset`. `extra` headers take precedence.
    pub(crate) fn dead_letter(offset: i64, extra: &[(&str, &str)]) -> Record {
        let position = offset.to_string();
        let usual = [
            ("message", "failed"),
            ("topic", "orders"),
            ("partition", "2"),
            ("offset", position.as_str()),
        ];
        let headers = usual.iter().chain(extra).map(|(name, value)| {
            (format!("__streams.errors.{name}").into(), Some(value.to_string().into()))
        });
        Record {
            offset,
            timestamp: 1000,
            key: Some("k".into()),
            value: Some("v".into()),
            headers: headers.collect(),
        }
    }

    #[test]
    fn restores_the_record_without_error_and_delivery_headers() {
        let mut record = dead_letter(7, &[("timestamp", "5")]);
        record.headers.extend([("trace".into(), None), ("vltava.origin".into(), None)]);
        record.key = Some("orders-2@7".into());
        let restored = DeadLetter::new(&record).restore().unwrap();
        assert_eq!((restored.topic.as_str(), restored.partition), ("orders", Some(2)));
        assert_eq!((restored.key, restored.value), (None, record.value));
        assert_eq!(restored.timestamp_ms, Some(5));
        assert_eq!(restored.headers, [(Str::from("trace"), None)]);
    }

    #[test]
    fn restores_the_dead_letters_of_spring() {
        for prefix in ["kafka_dlt-", "kafka_"] {
            let failure: [(&str, &[u8]); 7] = [
                ("exception-fqcn", b"ListenerExecutionFailedException"),
                ("exception-cause-fqcn", b"shop.OutOfStock"),
                ("exception-message", b"Listener failed; item 17"),
                ("original-topic", b"orders"),
                ("original-partition", &2_i32.to_be_bytes()),
                ("original-offset", &300_i64.to_be_bytes()),
                ("original-timestamp", &5_i64.to_be_bytes()),
            ];
            let headers = failure.map(|(name, value)| {
                (format!("{prefix}{name}").into(), Some(value.to_vec().into()))
            });
            let mut record = Record { headers: headers.into(), ..dead_letter(0, &[]) };
            record.headers.extend([
                ("kafka_dlt-original-consumer-group".into(), Some("billing".into())),
                ("retry_topic-attempts".into(), None),
                ("kafka_correlationId".into(), None),
            ]);
            let letter = DeadLetter::new(&record);
            assert_eq!(letter.cause().pattern, "shop.OutOfStock: Listener failed; item …");
            assert_eq!(letter.cause().group.as_deref(), Some("billing"));
            assert_eq!(letter.origin().unwrap().offset, 300);
            let restored = letter.restore().unwrap();
            assert_eq!((restored.topic.as_str(), restored.partition), ("orders", Some(2)));
            assert_eq!(restored.timestamp_ms, Some(5));
            assert_eq!(restored.headers, [(Str::from("kafka_correlationId"), None)]);

            record.headers.push(("__TypeId__".into(), Some("[B".into())));
            assert_eq!(DeadLetter::new(&record).cause().obstacle, Some(RestoreError::Reserialized));
        }
    }

    #[test]
    fn rejects_letters_that_differ_from_their_input() {
        for (header, obstacle) in [
            (("left.out", "too large"), RestoreError::NoData),
            (("source.offset", "{}"), RestoreError::FromSource),
            (("partition", "-1"), RestoreError::NoOrigin),
            (("topic", "app-count-repartition"), RestoreError::Intermediate),
            (("topic", "__consumer_offsets"), RestoreError::Intermediate),
            (
                ("message", "an earlier record that `join` has held back"),
                RestoreError::Intermediate,
            ),
        ] {
            assert_eq!(
                DeadLetter::new(&dead_letter(0, &[header])).cause().obstacle,
                Some(obstacle)
            );
        }
    }

    #[test]
    fn fingerprint_is_stable_and_independent_of_the_error() {
        for record in [dead_letter(7, &[]), dead_letter(7, &[("step", "other")])] {
            assert_eq!(
                DeadLetter::new(&record).fingerprint(),
                0x3ff8_e619_a14c_506a_e1fe_bd3e_fc55_446b
            );
        }
    }

    #[test]
    fn duplicate_dead_letters_of_a_share_group_have_one_fingerprint() {
        let mut first = dead_letter(7, &[]);
        for (name, _) in &mut first.headers {
            *name = name.replace("__streams", "__dlq").into();
        }
        let second = Record { timestamp: 2000, ..first.clone() };
        assert_eq!(DeadLetter::new(&first).fingerprint(), DeadLetter::new(&second).fingerprint());
    }

    #[test]
    fn pattern_of_any_text_has_no_digits() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..2000 {
            let characters = ['a', 'é', '1', '²', '-', ' ', '"', '\'', '…', '\n'];
            let text: String = (0..12).filter_map(|_| random.choice(characters)).collect();
            assert!(!pattern(&text).contains(char::is_numeric), "{text}");
        }
    }

    #[test]
    fn pattern_elides_record_data() {
        assert_eq!(
            pattern("can't parse 'é' at 12, id 3f-ab\n\tat Foo"),
            "can't parse … at …, id …"
        );
        assert_eq!(pattern("no field `price` in \"cut off"), "no field `price` in …");
    }
}
