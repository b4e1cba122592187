//! Decides whether a broker is safe to stop.
//!
//! The rules are those of the controller's safety check, applied to information that any Kafka
//! cluster provides. Missing information never yields "safe".

use serde::Serialize;

use crate::cluster::{Cluster, Partition, Quorum, Voter};

const MAX_REASONS: usize = 10;
/// Maximum lag of a caught-up voter, in records.
const MAX_VOTER_LAG: i64 = 1_000;
/// Maximum time since a voter's last fetch, as a stopped voter shows no lag at first.
const MAX_VOTER_SILENCE_MS: i64 = 3_000;

/// The consequence of stopping a broker, by increasing severity.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    #[default]
    Safe,
    Unknown,
    /// An outage that only more replicas can prevent.
    Outage,
    /// An outage that waiting for other replicas prevents.
    Wait,
}

#[derive(Debug, Default, Serialize)]
pub struct SafetyCheck {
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
#[derive(Debug)]
pub struct Replication<'a> {
    pub cluster: &'a Cluster,
    pub partitions: &'a [Partition<'a>],
}

impl Replication<'_> {
    /// Evaluates stopping `broker`, whose disks hold `stored_replicas`.
    pub fn check_stop(&self, broker: i32, stored_replicas: Option<usize>) -> SafetyCheck {
        let mut safety = SafetyCheck::default();
        match &self.cluster.quorum {
            Quorum::Active { voters, .. } => self.check_quorum(voters, broker, &mut safety),
            Quorum::Lost => safety.add(Level::Wait, format_args!("No controller is active.")),
            Quorum::Unknown => {
                safety
                    .add(Level::Unknown, format_args!("The metadata quorum cannot be described."));
            }
        }
        let mut visible_replicas = 0;
        for partition in self.partitions.iter().filter(|it| it.replicas.contains(&broker)) {
            visible_replicas += 1;
            if !self.cluster.is_followed(partition) {
                self.check_partition(partition, broker, &mut safety);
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

    fn check_partition(&self, partition: &Partition<'_>, broker: i32, safety: &mut SafetyCheck) {
        let Partition { topic, index, replicas, min_isr, .. } = *partition;
        let is_remaining = |id: &&i32| **id != broker && self.cluster.is_in_sync(**id, partition);
        let remaining = replicas.iter().filter(is_remaining).count();
        let needed = min_isr.unwrap_or(1).min(replicas.len());
        if replicas.len() == 1 {
            safety.add(Level::Outage, format_args!("{topic}-{index} has no other replica."));
        } else if remaining < needed {
            let level = if remaining + 1 < replicas.len() { Level::Wait } else { Level::Outage };
            safety.add(
                level,
                format_args!("{topic}-{index} needs {needed} in sync and would have {remaining}."),
            );
        } else if min_isr.is_none() {
            safety.add(
                Level::Unknown,
                format_args!("The minimum ISR of {topic}-{index} cannot be read."),
            );
        }
    }

    fn check_quorum(&self, voters: &[Voter], broker: i32, safety: &mut SafetyCheck) {
        let is_remaining = |voter: &&Voter| {
            voter.id != broker
                && voter.lag_records <= MAX_VOTER_LAG
                && voter.silence_ms <= MAX_VOTER_SILENCE_MS
                && (self.cluster.responds(voter.id)
                    || !self.cluster.brokers.contains_key(&voter.id))
        };
        let remaining = voters.iter().filter(is_remaining).count();
        let needed = voters.len() / 2 + 1;
        if remaining < needed && voters.iter().any(|voter| voter.id == broker) {
            let level = if voters.len() > needed { Level::Wait } else { Level::Outage };
            safety.add(
                level,
                format_args!(
                    "The metadata quorum needs {needed} of its voters and would have {remaining}."
                ),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Contact;
    use crate::cluster::tests::{FOLLOWED, IN_SYNC, cluster, standby};

    fn stop_first(cluster: &Cluster, partition: Partition<'_>, stored: Option<usize>) -> Level {
        Replication { cluster, partitions: &[partition] }.check_stop(1, stored).level
    }

    #[test]
    fn distinguishes_temporary_from_unavoidable_outages() {
        for (partition, level) in [
            (IN_SYNC, Level::Safe),
            (Partition { isr: &[2, 3], ..IN_SYNC }, Level::Safe),
            (Partition { isr: &[1, 2], ..IN_SYNC }, Level::Wait),
            (Partition { replicas: &[1, 2], isr: &[1, 2], ..IN_SYNC }, Level::Outage),
            (Partition { replicas: &[1], isr: &[1], ..IN_SYNC }, Level::Outage),
        ] {
            assert_eq!(stop_first(&cluster(&[]), partition, Some(1)), level, "{partition:?}");
        }
    }

    #[test]
    fn waits_for_another_voter_that_is_silent() {
        for (silent, level) in [(3, Level::Wait), (1, Level::Safe)] {
            let voter =
                |id| Voter { id, lag_records: 0, silence_ms: 9_000 * i64::from(id == silent) };
            let quorum = Quorum::Active { leader: 2, voters: [1, 2, 3].map(voter).into() };
            assert_eq!(stop_first(&Cluster { quorum, ..cluster(&[]) }, IN_SYNC, Some(1)), level);
        }
    }

    #[test]
    fn waits_for_a_dead_broker_that_is_still_in_the_isr() {
        let mut cluster = Cluster { quorum: Quorum::Unknown, ..cluster(&[]) };
        cluster.brokers.insert(3, Contact::Failed(String::new()));
        assert_eq!(stop_first(&cluster, IN_SYNC, Some(1)), Level::Wait);
    }

    #[test]
    fn only_the_quorum_limits_stopping_a_broker_of_a_standby() {
        assert_eq!(stop_first(&cluster(&[]), FOLLOWED, Some(1)), Level::Wait);
        let mut standby = standby(&[]);
        assert_eq!(stop_first(&standby, FOLLOWED, Some(1)), Level::Safe);
        standby.brokers.insert(3, Contact::Failed(String::new()));
        assert_eq!(stop_first(&standby, FOLLOWED, Some(1)), Level::Wait);
    }

    #[test]
    fn missing_information_is_never_safe() {
        for (cluster, partition, stored) in [
            (cluster(&[]), IN_SYNC, None),
            (cluster(&[]), IN_SYNC, Some(2)),
            (Cluster { quorum: Quorum::Unknown, ..cluster(&[]) }, IN_SYNC, Some(1)),
            (cluster(&[]), Partition { min_isr: None, ..IN_SYNC }, Some(1)),
        ] {
            assert_eq!(stop_first(&cluster, partition, stored), Level::Unknown);
        }
    }
}
