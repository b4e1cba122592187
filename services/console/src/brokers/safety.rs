//! Decides whether a broker is safe to stop.
//!
//! The rules are those of the controller's safety check, applied to information that any Kafka
//! cluster provides. Missing information never yields "safe".

use std::collections::HashMap;

use protocol::Str;
use protocol::messages::describe_quorum_response::{PartitionData as Quorum, ReplicaState};
use serde::Serialize;

use crate::topics::metadata::Topic;

const MAX_REASONS: usize = 10;
/// Maximum lag of a caught-up voter, in records.
const MAX_VOTER_LAG: i64 = 1_000;
/// Maximum time since a voter's last fetch, as a stopped voter shows no lag at first.
const MAX_VOTER_SILENCE_MS: i64 = 3_000;

/// The consequence of stopping a broker, by increasing severity.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Level {
    #[default]
    Safe,
    Unknown,
    /// An outage that only more replicas can prevent.
    Outage,
    /// An outage that waiting for other replicas prevents.
    Wait,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct SafetyCheck {
    level: Level,
    /// The first reasons for the level.
    reasons: Vec<String>,
    omitted: usize,
}

impl SafetyCheck {
    fn add(&mut self, level: Level, reason: std::fmt::Arguments<'_>) {
        if level > self.level {
            *self = Self { level, ..Self::default() };
        }
        if level == self.level && self.reasons.len() < MAX_REASONS {
            self.reasons.push(reason.to_string());
        } else {
            self.omitted += usize::from(level == self.level);
        }
    }
}

/// The inputs of the decision.
#[derive(Debug, Default)]
pub(super) struct Replication {
    pub(super) topics: Vec<Topic>,
    /// `min.insync.replicas` of the replicated topics whose configuration the user may read.
    pub(super) min_isr: HashMap<Str, usize>,
    pub(super) quorum: Option<Quorum>,
}

impl Replication {
    /// Evaluates stopping `broker`, whose disks hold `stored_replicas`.
    pub(super) fn check_stop(&self, broker: i32, stored_replicas: Option<usize>) -> SafetyCheck {
        let mut safety = SafetyCheck::default();
        match &self.quorum {
            Some(quorum) => check_quorum(quorum, broker, &mut safety),
            None => {
                safety
                    .add(Level::Unknown, format_args!("The metadata quorum cannot be described."));
            }
        }
        let mut visible_replicas = 0;
        for Topic { name, partitions, .. } in &self.topics {
            let min_isr = self.min_isr.get(name).copied();
            for partition in partitions.iter().filter(|p| p.replicas.contains(&broker)) {
                visible_replicas += 1;
                let (index, replicas) = (partition.id, partition.replicas.len());
                let is_remaining = |id: &&i32| **id != broker && !partition.offline.contains(id);
                let remaining = partition.isr.iter().filter(is_remaining).count();
                let needed = min_isr.unwrap_or(1).min(replicas);
                if replicas == 1 {
                    safety.add(Level::Outage, format_args!("{name}-{index} has no other replica."));
                } else if remaining < needed {
                    let level = if remaining + 1 < replicas { Level::Wait } else { Level::Outage };
                    safety.add(
                        level,
                        format_args!(
                            "{name}-{index} needs {needed} in sync and would have {remaining}."
                        ),
                    );
                } else if min_isr.is_none() {
                    safety.add(
                        Level::Unknown,
                        format_args!("The minimum ISR of {name}-{index} cannot be read."),
                    );
                }
            }
        }
        if stored_replicas.is_none_or(|stored| stored > visible_replicas) {
            safety.add(
                Level::Unknown,
                format_args!("The broker may hold topics that you cannot describe."),
            );
        }
        safety
    }
}

fn check_quorum(quorum: &Quorum, broker: i32, safety: &mut SafetyCheck) {
    let voters = &quorum.current_voters;
    let now_ms = voters.iter().map(|voter| voter.last_fetch_timestamp).max().unwrap_or(0);
    let is_remaining = |voter: &&ReplicaState| {
        voter.replica_id != broker
            && voter.log_end_offset >= (quorum.high_watermark - MAX_VOTER_LAG).max(0)
            && voter.last_fetch_timestamp >= now_ms - MAX_VOTER_SILENCE_MS
    };
    let (remaining, needed) = (voters.iter().filter(is_remaining).count(), voters.len() / 2 + 1);
    if remaining < needed && voters.iter().any(|voter| voter.replica_id == broker) {
        let level = if voters.len() > needed { Level::Wait } else { Level::Outage };
        safety.add(
            level,
            format_args!(
                "The metadata quorum needs {needed} of its voters and would have {remaining}."
            ),
        );
    }
}

#[cfg(test)]
mod tests {
    use client::PartitionInfo;

    use super::*;

    fn cluster(replicas: &[i32], isr: &[i32], min_isr: usize) -> Replication {
        let partition = PartitionInfo {
            id: 0,
            leader: 0,
            leader_epoch: 0,
            replicas: replicas.into(),
            isr: isr.into(),
            offline: Vec::new(),
        };
        let voter = |replica_id| ReplicaState {
            replica_id,
            last_fetch_timestamp: 9_000,
            ..Default::default()
        };
        Replication {
            topics: vec![Topic {
                name: "t".into(),
                partitions: vec![partition],
                ..Topic::default()
            }],
            min_isr: [("t".into(), min_isr)].into(),
            quorum: Some(Quorum {
                current_voters: [1, 2, 3].map(voter).into(),
                ..Quorum::default()
            }),
        }
    }

    #[test]
    fn distinguishes_temporary_from_unavoidable_outages() {
        for (cluster, level) in [
            (cluster(&[1, 2, 3], &[1, 2, 3], 2), Level::Safe),
            (cluster(&[1, 2, 3], &[2, 3], 2), Level::Safe),
            (cluster(&[1, 2, 3], &[1, 2], 2), Level::Wait),
            (cluster(&[1, 2], &[1, 2], 2), Level::Outage),
            (cluster(&[1], &[1], 2), Level::Outage),
        ] {
            assert_eq!(cluster.check_stop(1, Some(1)).level, level, "{cluster:?}");
        }
    }

    #[test]
    fn waits_for_a_silent_voter() {
        let mut cluster = cluster(&[1, 2, 3], &[1, 2, 3], 2);
        cluster.quorum.as_mut().unwrap().current_voters[2].last_fetch_timestamp = 0;
        assert_eq!(cluster.check_stop(1, Some(1)).level, Level::Wait);
        assert_eq!(cluster.check_stop(3, Some(1)).level, Level::Safe);
    }

    #[test]
    fn missing_information_is_never_safe() {
        let healthy = || cluster(&[1, 2, 3], &[1, 2, 3], 2);
        for (cluster, stored) in [
            (healthy(), None),
            (healthy(), Some(2)),
            (Replication { quorum: None, ..healthy() }, Some(1)),
            (Replication { min_isr: HashMap::new(), ..healthy() }, Some(1)),
        ] {
            assert_eq!(cluster.check_stop(1, stored).level, Level::Unknown);
        }
    }
}
