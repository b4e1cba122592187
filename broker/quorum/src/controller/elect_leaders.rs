//! Manually triggered elections (ElectLeaders, KIP-460).

use protocol::ErrorCode;
use thiserror::Error;

use super::election::Election;
use super::partition_edit::PartitionEdit;
use super::rules::TopicRules;
use super::{Command, Controller, Decision, Draft, Entropy};
use crate::image::MetadataImage;
use crate::record::MetadataRecord;

/// Elects leaders.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ElectLeaders {
    /// Whether to run an unclean election, which may lose records, instead of a preferred one.
    pub unclean: bool,
    /// Topic and partition; `None`: every partition that needs it.
    pub partitions: Option<Vec<(String, i32)>>,
}

/// An error electing a leader.
#[derive(Debug, Error, Clone, Copy, PartialEq, Eq)]
pub enum ElectError {
    #[error("No such topic or partition.")]
    Unknown,
    /// The preferred replica already leads or, for an unclean election, a leader exists.
    #[error("Leader election is not needed.")]
    NotNeeded,
    /// The preferred replica is out of sync or offline.
    #[error("The preferred leader was not available.")]
    PreferredNotAvailable,
    /// All replicas are offline.
    #[error("No replica of the partition is available.")]
    NobodyAvailable,
}

impl ElectError {
    /// Returns the Kafka error code.
    pub fn code(&self) -> ErrorCode {
        match self {
            ElectError::Unknown => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            ElectError::NotNeeded => ErrorCode::ELECTION_NOT_NEEDED,
            ElectError::PreferredNotAvailable => ErrorCode::PREFERRED_LEADER_NOT_AVAILABLE,
            ElectError::NobodyAvailable => ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE,
        }
    }
}

/// The result of each election.
pub type Elections = Vec<(String, i32, Result<(), ElectError>)>;

impl Command for ElectLeaders {
    type Answer = Elections;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let is_for_all_partitions = self.partitions.is_none();
        let partitions = self.partitions.unwrap_or_else(|| all_partitions(&controller.image));
        let mut draft = Draft::of(controller);
        let mut answer = Vec::new();
        for (topic, partition) in partitions {
            let election = if self.unclean { Election::Any } else { Election::Preferred };
            let result = elect(controller, &draft.image, &topic, partition, election);
            let result = result.map(|record| draft.add(vec![record]));
            // When all partitions are requested, report only attempted elections.
            if !(is_for_all_partitions && result == Err(ElectError::NotNeeded)) {
                answer.push((topic, partition, result));
            }
        }
        draft.decision(false, answer)
    }
}

fn all_partitions(image: &MetadataImage) -> Vec<(String, i32)> {
    let partitions =
        image.topics().iter().flat_map(|t| t.iter().map(|(p, _)| (t.name.to_string(), p)));
    partitions.collect()
}

/// Runs one preferred or unclean election.
pub(super) fn elect(
    controller: &Controller,
    image: &MetadataImage,
    name: &str,
    partition: i32,
    election: Election,
) -> Result<MetadataRecord, ElectError> {
    let topic = image.topic(name).ok_or(ElectError::Unknown)?;
    let before = topic.partition(partition).ok_or(ElectError::Unknown)?;
    let preferred = before.target_replicas().first().copied();
    let unclean = election != Election::Preferred;
    let is_already_elected =
        if unclean { before.leader >= 0 } else { preferred == Some(before.leader) };
    if is_already_elected {
        return Err(ElectError::NotNeeded);
    }
    let rules = TopicRules::of(controller, image, topic);
    let edit = PartitionEdit::new(image, rules, topic.id, partition, before).election(election);
    let change = edit.build().filter(|change| match change.leader {
        Some(leader) => leader >= 0 && (unclean || Some(leader) == preferred),
        None => false,
    });
    change.map(MetadataRecord::PartitionChange).ok_or(if unclean {
        ElectError::NobodyAvailable
    } else {
        ElectError::PreferredNotAvailable
    })
}
