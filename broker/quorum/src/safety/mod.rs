//! Checks whether brokers can be stopped safely, as a pure function of metadata and quorum state.
//! The active controller evaluates it, and no response means unsafe.
//!
//! Without the brokers, each partition must keep its minimum ISR and the quorum a caught-up
//! majority. Unavoidable outages are reported but do not block, since waiting cannot help: a single
//! replica, a minimum equal to the replica count, or a partition that needs an unclean election.

use std::collections::BTreeMap;

use protocol::Str;

use crate::image::{MetadataImage, PartitionImage, TopicImage};
use crate::node::{QuorumStatus, ReplicaStatus};

/// Maximum number of reasons listed.
pub const MAX_REASONS: usize = 100;
/// Maximum lag, in records, of a caught-up voter.
const MAX_LAG: u64 = 1_000;
/// Maximum time since a voter's last fetch, as a dead one shows no lag at first. Voters fetch twice
/// per second.
const MAX_SILENCE_MS: u64 = 3_000;

/// The result of the check.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Verdict {
    /// The blocking reasons. Empty if the brokers may stop.
    pub reasons: Vec<Reason>,
    /// Outages that waiting cannot prevent.
    pub unavoidable: Vec<Reason>,
    /// The number of partitions that each broker leads.
    pub leaders: BTreeMap<i32, usize>,
}

/// A reason not to stop the brokers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reason {
    /// A partition would have too few in-sync replicas.
    Partition {
        /// The topic.
        topic: Str,
        /// The partition.
        partition: i32,
        /// In-sync replicas that would be left.
        left: usize,
        /// Its minimum.
        min: usize,
    },
    /// The quorum would have no majority.
    Quorum {
        /// Caught-up voters that would remain.
        left: usize,
        /// Voters needed.
        needed: usize,
    },
    UnknownBroker(i32),
}

impl std::fmt::Display for Reason {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Reason::Partition { topic, partition, left, min } => {
                write!(f, "{topic}-{partition} would have {left} replicas in sync, it needs {min}")
            }
            Reason::Quorum { left, needed } => write!(
                f,
                "{left} caught-up voters of the metadata quorum would remain, it needs {needed}"
            ),
            Reason::UnknownBroker(id) => write!(f, "broker {id} is not registered"),
        }
    }
}

/// Checks whether `brokers` may stop together. `min_isr` returns a partition's minimum ISR.
pub fn may_stop(
    image: &MetadataImage,
    quorum: &QuorumStatus,
    brokers: &[i32],
    min_isr: impl Fn(&TopicImage, &PartitionImage) -> usize,
) -> Verdict {
    let mut assessment = Verdict::default();
    let unknown = brokers.iter().filter(|id| image.broker(**id).is_none());
    assessment.reasons.extend(unknown.map(|id| Reason::UnknownBroker(*id)));
    assessment.reasons.extend(check_quorum(quorum, brokers));
    for topic in image.topics().iter() {
        for (index, partition) in topic.iter() {
            check_partition(&mut assessment, image, brokers, (topic, index, partition), &min_isr);
        }
    }
    assessment.reasons.truncate(MAX_REASONS);
    assessment.unavoidable.truncate(MAX_REASONS);
    assessment
}

fn check_partition(
    assessment: &mut Verdict,
    image: &MetadataImage,
    brokers: &[i32],
    (topic, index, partition): (&TopicImage, i32, &PartitionImage),
    min_isr: impl Fn(&TopicImage, &PartitionImage) -> usize,
) {
    let is_stopping = |id: &i32| brokers.contains(id);
    if brokers.contains(&partition.leader) {
        *assessment.leaders.entry(partition.leader).or_default() += 1;
    }
    let stopping = partition.replicas.iter().filter(|id| is_stopping(id)).count();
    if stopping == 0 || image.is_followed(partition) {
        return;
    }
    let min = min_isr(topic, partition);
    let remaining = partition.isr.iter().filter(|id| !is_stopping(id) && image.is_active(**id));
    let left = remaining.count();
    if left >= min {
        return;
    }
    let reason = Reason::Partition { topic: topic.name.clone(), partition: index, left, min };
    // Stopping a single broker is the least disruptive option.
    let max_remaining = partition.replicas.len() - if brokers.len() == 1 { 1 } else { stopping };
    // Wait for a lagging replica, since it can catch up.
    let is_unavoidable = brokers.len() == 1 && max_remaining < min && left >= max_remaining;
    let reasons = if is_unavoidable || partition.is_unelectable() {
        &mut assessment.unavoidable
    } else {
        &mut assessment.reasons
    };
    reasons.push(reason);
}

fn check_quorum(quorum: &QuorumStatus, brokers: &[i32]) -> Option<Reason> {
    let voters = &quorum.voters;
    let is_affected = voters.iter().any(|voter| brokers.contains(&voter.id));
    // A quorum of one or two has no spare voter, so the outage is unavoidable.
    if !is_affected || (voters.len() < 3 && brokers.len() == 1) {
        return None;
    }
    let needed = voters.len() / 2 + 1;
    let remaining = voters.iter().filter(|voter| !brokers.contains(&voter.id));
    let left = remaining.filter(|voter| is_caught_up(quorum, voter)).count();
    (left < needed).then_some(Reason::Quorum { left, needed })
}

fn is_caught_up(quorum: &QuorumStatus, voter: &ReplicaStatus) -> bool {
    let leader = quorum.voters.iter().find(|voter| Some(voter.id) == quorum.leader);
    let now_ms = leader.and_then(|leader| leader.last_fetch_ms);
    let silence = now_ms.zip(voter.last_fetch_ms).map(|(now, last)| now.saturating_sub(last));
    let is_caught_up =
        voter.log_end_offset.is_some_and(|end| end + MAX_LAG >= quorum.high_watermark);
    is_caught_up && silence.is_none_or(|silence| silence <= MAX_SILENCE_MS)
}

#[cfg(test)]
mod tests;
