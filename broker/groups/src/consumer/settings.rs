use std::collections::HashMap;
use std::ops::RangeInclusive;

use protocol::Str;

use crate::assignors::Assignor;

/// The allowed online protocol migrations (`group.consumer.migration.policy`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Migration {
    Disabled,
    /// From the classic to the consumer protocol.
    Upgrade,
    /// From the consumer to the classic protocol.
    Downgrade,
    Bidirectional,
}

impl Migration {
    /// Returns whether a classic group may become a consumer group.
    pub fn upgrades(self) -> bool {
        matches!(self, Self::Upgrade | Self::Bidirectional)
    }

    /// Returns whether a consumer group may become a classic group.
    pub fn downgrades(self) -> bool {
        matches!(self, Self::Downgrade | Self::Bidirectional)
    }
}

/// Kafka's configs of consumer groups (`group.consumer.…`); the defaults are Kafka's.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConsumerSettings {
    /// `session.timeout.ms`
    pub session_timeout_ms: i32,
    /// `min.session.timeout.ms` to `max.session.timeout.ms`: bounds for group overrides.
    pub session_timeouts_ms: RangeInclusive<i32>,
    /// `heartbeat.interval.ms`
    pub heartbeat_interval_ms: i32,
    /// `min.heartbeat.interval.ms` to `max.heartbeat.interval.ms`
    pub heartbeat_intervals_ms: RangeInclusive<i32>,
    /// `assignment.interval.ms`: the minimum interval between target assignments.
    pub assignment_interval_ms: i32,
    /// `min.assignment.interval.ms` to `max.assignment.interval.ms`
    pub assignment_intervals_ms: RangeInclusive<i32>,
    /// `max.size`
    pub max_size: usize,
    /// `assignors`: the available assignors. The first is the default. Never empty.
    pub assignors: Vec<Assignor>,
    /// `regex.refresh.interval.ms`: how long matches are cached if no topic is created.
    pub regex_refresh_interval_ms: i64,
    /// `migration.policy`
    pub migration: Migration,
}

impl Default for ConsumerSettings {
    fn default() -> Self {
        Self {
            session_timeout_ms: 45_000,
            session_timeouts_ms: 45_000..=60_000,
            heartbeat_interval_ms: 5_000,
            heartbeat_intervals_ms: 5_000..=15_000,
            assignment_interval_ms: 1_000,
            assignment_intervals_ms: 0..=15_000,
            max_size: i32::MAX as usize,
            assignors: Assignor::ALL.to_vec(),
            regex_refresh_interval_ms: 10 * 60 * 1000,
            migration: Migration::Bidirectional,
        }
    }
}

/// Per-group overrides (resource type GROUP).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GroupConfigs {
    /// `consumer.session.timeout.ms`
    pub session_timeout_ms: Option<i32>,
    /// `consumer.heartbeat.interval.ms`
    pub heartbeat_interval_ms: Option<i32>,
    /// `consumer.assignment.interval.ms`
    pub assignment_interval_ms: Option<i32>,
}

/// Default settings and per-group overrides.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConsumerConfigs {
    pub all: ConsumerSettings,
    /// Overrides by group id.
    pub groups: HashMap<Str, GroupConfigs>,
}

impl ConsumerConfigs {
    fn resolve(
        &self,
        group_id: &str,
        select: impl Fn(&GroupConfigs) -> Option<i32>,
        (default, allowed): (i32, &RangeInclusive<i32>),
    ) -> u64 {
        let override_ms = self.groups.get(group_id).and_then(select);
        // Clamp, because the bounds may have narrowed since the override was set.
        let ms = override_ms.map_or(default, |ms| ms.max(*allowed.start()).min(*allowed.end()));
        u64::try_from(ms).unwrap_or(0)
    }

    pub(crate) fn session_timeout_ms(&self, group_id: &str) -> u64 {
        let all = (self.all.session_timeout_ms, &self.all.session_timeouts_ms);
        self.resolve(group_id, |overrides| overrides.session_timeout_ms, all)
    }

    pub(crate) fn heartbeat_interval_ms(&self, group_id: &str) -> i32 {
        let all = (self.all.heartbeat_interval_ms, &self.all.heartbeat_intervals_ms);
        i32::try_from(self.resolve(group_id, |overrides| overrides.heartbeat_interval_ms, all))
            .unwrap_or(i32::MAX)
    }

    pub(crate) fn assignment_interval_ms(&self, group_id: &str) -> u64 {
        let all = (self.all.assignment_interval_ms, &self.all.assignment_intervals_ms);
        self.resolve(group_id, |overrides| overrides.assignment_interval_ms, all)
    }
}
