//! The names and encodings of the error headers that each framework adds to dead letters.

use bytes::Bytes;
use protocol::records::Record;

const MAX_TEXT_CHARS: usize = 400;
/// Both of Spring's conventions use this name.
const SPRING_GROUP: &str = "kafka_dlt-original-consumer-group";
/// With these headers, Spring would continue the previous attempts or fail the record again.
const SPRING_STATE_PREFIXES: [&str; 4] =
    ["kafka_dlt-", "kafka_deliveryAttempt", "retry_topic-", "springDeserializerException"];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Convention {
    /// KIP-298.
    Connect,
    /// KIP-1034.
    Streams,
    /// KIP-1191.
    Share,
    /// Spring Kafka's `DeadLetterPublishingRecoverer`.
    Spring,
    /// Spring Kafka's `@RetryableTopic`.
    SpringRetry,
}

impl Convention {
    pub(super) fn of(record: &Record) -> Self {
        let all = [Self::Connect, Self::Streams, Self::Share, Self::Spring, Self::SpringRetry];
        // A record that failed repeatedly has several sets of headers, the latest one last.
        let mut names = record.headers.iter().rev().map(|(name, _)| name.as_str());
        let found = names.find_map(|name| all.into_iter().find(|it| it.is_identified_by(name)));
        found.unwrap_or(Self::Connect)
    }

    fn prefix(self) -> &'static str {
        match self {
            Self::Connect => "__connect.errors.",
            Self::Streams => "__streams.errors.",
            Self::Share => "__dlq.errors.",
            Self::Spring => "kafka_dlt-",
            Self::SpringRetry => "kafka_",
        }
    }

    fn is_spring(self) -> bool {
        matches!(self, Self::Spring | Self::SpringRetry)
    }

    fn is_identified_by(self, name: &str) -> bool {
        let Some(suffix) = name.strip_prefix(self.prefix()) else { return false };
        let groups = ["original-", "exception-", "key-exception-"];
        !self.is_spring()
            || (name != SPRING_GROUP && groups.iter().any(|it| suffix.starts_with(it)))
    }

    /// Returns whether a header describes the failure instead of the original record.
    pub(super) fn is_error_header(self, name: &str) -> bool {
        self.is_identified_by(name)
            || (self.is_spring() && SPRING_STATE_PREFIXES.iter().any(|it| name.starts_with(it)))
    }

    /// Returns whether Spring wrote the bytes that it could not deserialize as a JSON string.
    pub(super) fn has_reserialized_bytes(self, record: &Record) -> bool {
        let is_byte_array = |name| last_header(record, "", name).is_some_and(|class| class == "[B");
        self.is_spring() && (is_byte_array("__TypeId__") || is_byte_array("__Key_TypeId__"))
    }

    /// Returns an attribute of the failure as text. `name` is the suffix that Connect or Streams
    /// uses, or `group`.
    pub(super) fn attribute(self, record: &Record, name: &str) -> Option<String> {
        let header = |suffix: &str| last_header(record, self.prefix(), suffix);
        let long = |suffix| Some(i64::from_be_bytes(header(suffix)?[..].try_into().ok()?));
        match name {
            _ if !self.is_spring() => header(name).map(text),
            "topic" => header("original-topic").map(text),
            "partition" => Some(
                i32::from_be_bytes(header("original-partition")?[..].try_into().ok()?).to_string(),
            ),
            "offset" => Some(long("original-offset")?.to_string()),
            "timestamp" => Some(long("original-timestamp")?.to_string()),
            "group" => last_header(record, "", SPRING_GROUP).map(text),
            "message" => {
                // The outer exception is usually the same wrapper for all failures of a listener.
                let classes = ["exception-cause-fqcn", "exception-fqcn", "key-exception-fqcn"];
                let class = classes.into_iter().find_map(header);
                let message = header("exception-message").or(header("key-exception-message"));
                class.into_iter().chain(message).map(text).reduce(|a, b| format!("{a}: {b}"))
            }
            _ => None,
        }
    }
}

fn last_header<'a>(record: &'a Record, prefix: &str, suffix: &str) -> Option<&'a Bytes> {
    record.headers.iter().rfind(|(name, _)| name.strip_prefix(prefix) == Some(suffix))?.1.as_ref()
}

fn text(bytes: &Bytes) -> String {
    String::from_utf8_lossy(bytes).chars().take(MAX_TEXT_CHARS).collect()
}
