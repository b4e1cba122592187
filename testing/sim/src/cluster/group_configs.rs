//! Configs of groups with the new protocol, which people change while these work.

use std::collections::HashMap;
use std::sync::Arc;

use groups::streams::{StreamsConfigs, StreamsSettings};
use groups::{ConsumerConfigs, ConsumerSettings, GroupConfigs, Migration};
use quorum::MetadataImage;
use quorum::record::ConfigResource;

use super::coordinator::group_name;
use super::message::Call;
use super::world::World;

/// The shortest session that a group is given.
pub(super) const SHORTEST_SESSION_MS: u64 = 900;

const SESSION: &str = "consumer.session.timeout.ms";
const INTERVAL: &str = "consumer.assignment.interval.ms";

/// The configs of all groups, and what single ones have instead, as `broker::group::settings` has it.
pub(super) fn configs(image: &MetadataImage, migration: Migration) -> Arc<ConsumerConfigs> {
    let all = ConsumerSettings {
        session_timeout_ms: 1_200,
        session_timeouts_ms: 100..=60_000,
        heartbeat_interval_ms: 250,
        heartbeat_intervals_ms: 100..=1_000,
        assignment_interval_ms: 100,
        migration,
        ..ConsumerSettings::default()
    };
    let own = |group| {
        let name = group_name(group);
        let set = image.configs(&ConfigResource::Group(name.to_string()))?;
        let ms = |key: &str| set.get(key)?.parse().ok();
        let own = GroupConfigs {
            session_timeout_ms: ms(SESSION),
            assignment_interval_ms: ms(INTERVAL),
            ..GroupConfigs::default()
        };
        Some((name, own))
    };
    let groups: HashMap<_, _> = (0..2).filter_map(own).collect();
    Arc::new(ConsumerConfigs { all, groups })
}

/// The configs of all streams groups.
pub(super) fn streams_configs() -> Arc<StreamsConfigs> {
    let all = StreamsSettings {
        session_timeout_ms: 1_200,
        heartbeat_interval_ms: 250,
        assignment_interval_ms: 100,
        initial_rebalance_delay_ms: 100,
        ..StreamsSettings::default()
    };
    Arc::new(StreamsConfigs { all, groups: HashMap::new() })
}

impl World {
    /// Somebody sets how long a group waits for its members, or for more changes, or takes that back.
    pub(super) fn change_group(&mut self, group: usize) {
        let draw = self.random.usize(..4);
        let (key, value) = match draw {
            0 => (SESSION, Some(SHORTEST_SESSION_MS)),
            1 => (INTERVAL, Some(600)),
            2 => (SESSION, None),
            _ => (INTERVAL, None),
        };
        let resource = ConfigResource::Group(group_name(group).to_string());
        let value = value.map(|ms| ms.to_string());
        self.say(|| format!("{key} of {resource:?} shall be {value:?}"));
        self.ask(Call::Configure { resource, key, value });
    }
}
