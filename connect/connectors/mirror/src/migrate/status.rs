//! Progress of a migration, and the conditions for a cut-over.

use std::collections::BTreeSet;

use client::TopicPartition;

/// Number of blockers that a summary names.
const MAX_LISTED_BLOCKERS: usize = 4;

/// The state of a migration at one time.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Status {
    /// Number of topics that are being copied.
    pub topics: usize,
    /// Number of their partitions.
    pub partitions: usize,
    /// Number of groups with positions in these topics.
    pub groups: usize,
    /// Number of offsets that the source retains.
    pub total_offsets: u64,
    /// Number of those that the target lacks.
    pub remaining_offsets: u64,
    /// Reasons why a cut-over is not safe yet.
    pub blockers: Vec<Blocker>,
    /// Descriptions of everything that is not copied.
    pub omissions: BTreeSet<String>,
}

impl Status {
    /// Returns whether a cut-over is safe.
    pub fn is_ready(&self) -> bool {
        self.blockers.is_empty()
    }
}

/// A reason why a cut-over is not safe.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Blocker {
    /// The topic, or some of its partitions, do not exist on the target.
    #[error("topic {0} has not been copied")]
    TopicMissing(String),
    /// The partition's end offset on the source changed, or is new, within the quiet period.
    #[error("{0} has not been idle for the quiet period")]
    Advancing(TopicPartition),
    /// The group committed on the source, or is new, within the quiet period.
    #[error("group {0} has not been idle for the quiet period")]
    Committing(String),
    /// The group has members on the source.
    #[error("group {0} has members on the source")]
    SourceMembers(String),
    /// The group's positions cannot be updated, because it has members on the target.
    #[error("group {0} already has members on the target")]
    TargetMembers(String),
    /// The partition has a transaction that is neither committed nor aborted.
    #[error("{0} has an open transaction")]
    OpenTransaction(TopicPartition),
    /// The target lacks offsets of the partition.
    #[error("{0} is not fully copied")]
    Behind(TopicPartition),
}

impl Blocker {
    /// Describes the first few blockers in one line.
    pub fn summary(blockers: &[Blocker]) -> String {
        let (listed, rest) = blockers.split_at(blockers.len().min(MAX_LISTED_BLOCKERS));
        let rest = (!rest.is_empty()).then(|| format!("and {} more", rest.len()));
        Vec::from_iter(listed.iter().map(ToString::to_string).chain(rest)).join("; ")
    }
}
