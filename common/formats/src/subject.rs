//! Subject naming.

use connect_api::Role;

/// Confluent's subject name strategies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strategy {
    /// `orders-value`
    Topic,
    /// `shop.Order`
    Record,
    /// `orders-shop.Order`
    TopicRecord,
}

impl Strategy {
    /// Returns the strategy for a simple or qualified Java class name.
    pub fn of_class(class: &str) -> Option<Strategy> {
        let name = class.strip_prefix("io.confluent.kafka.serializers.subject.").unwrap_or(class);
        match name.to_ascii_lowercase().as_str() {
            "topicnamestrategy" => Some(Strategy::Topic),
            "recordnamestrategy" => Some(Strategy::Record),
            "topicrecordnamestrategy" => Some(Strategy::TopicRecord),
            _ => None,
        }
    }

    /// Returns the subject, or `None` if a required record name is missing.
    pub fn subject(
        self,
        topic: &str,
        role: Role,
        record_name: impl FnOnce() -> Option<String>,
    ) -> Option<String> {
        match (self, role) {
            (Strategy::Topic, Role::Key) => Some(format!("{topic}-key")),
            (Strategy::Topic, Role::Value) => Some(format!("{topic}-value")),
            (Strategy::Record, _) => record_name(),
            (Strategy::TopicRecord, _) => Some(format!("{topic}-{}", record_name()?)),
        }
    }
}
