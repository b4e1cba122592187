use std::collections::HashMap;

use protocol::Str;

/// Kafka's configs of a streams group (`group.streams.…` of a broker, `streams.…` of a group); the
/// defaults are Kafka's.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StreamsSettings {
    /// `session.timeout.ms`
    pub session_timeout_ms: u64,
    /// `heartbeat.interval.ms`
    pub heartbeat_interval_ms: i32,
    /// `assignment.interval.ms`: the minimum interval between target assignments.
    pub assignment_interval_ms: u64,
    /// `initial.rebalance.delay.ms`: how long the first member of an empty group waits for others.
    pub initial_rebalance_delay_ms: u64,
    /// `num.standby.replicas`
    pub standby_replicas: usize,
    /// `max.size`
    pub max_size: usize,
}

impl Default for StreamsSettings {
    fn default() -> Self {
        Self {
            session_timeout_ms: 45_000,
            heartbeat_interval_ms: 5_000,
            assignment_interval_ms: 1_000,
            initial_rebalance_delay_ms: 3_000,
            standby_replicas: 0,
            max_size: i32::MAX as usize,
        }
    }
}

/// Default streams group settings and per-group overrides.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StreamsConfigs {
    pub all: StreamsSettings,
    /// Overrides by group id.
    pub groups: HashMap<Str, StreamsSettings>,
}

impl StreamsConfigs {
    pub(crate) fn of(&self, group_id: &str) -> &StreamsSettings {
        self.groups.get(group_id).unwrap_or(&self.all)
    }
}
