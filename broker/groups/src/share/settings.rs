use std::collections::HashMap;

use protocol::Str;

/// The effective configs of a share group (`group.share.…`). The defaults are Kafka's.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ShareSettings {
    pub session_timeout_ms: u64,
    pub heartbeat_interval_ms: i32,
    /// The minimum interval between target assignments.
    pub assignment_interval_ms: u64,
    /// The maximum number of members.
    pub max_size: usize,
}

impl Default for ShareSettings {
    fn default() -> Self {
        Self {
            session_timeout_ms: 45_000,
            heartbeat_interval_ms: 5_000,
            assignment_interval_ms: 1_000,
            max_size: 200,
        }
    }
}

/// The default settings, and those of groups with overrides.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShareConfigs {
    defaults: ShareSettings,
    groups: HashMap<Str, ShareSettings>,
}

impl ShareConfigs {
    /// Creates the configs from the defaults and the settings by group id.
    pub fn new(defaults: ShareSettings, groups: HashMap<Str, ShareSettings>) -> Self {
        Self { defaults, groups }
    }

    pub(crate) fn of(&self, group_id: &str) -> &ShareSettings {
        self.groups.get(group_id).unwrap_or(&self.defaults)
    }
}
