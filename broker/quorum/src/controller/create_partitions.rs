use std::collections::HashMap;

use protocol::ErrorCode;
use thiserror::Error;

use super::create_topics::{exceeds_partition_limit, new_partitions};
use super::placement::{check_assignment, place};
use super::update_features::TRANSACTIONS_TOPIC;
use super::{
    Command, Controller, Decision, Draft, Entropy, MAX_PARTITIONS, MAX_PARTITIONS_PER_REQUEST,
    PlacementError,
};
use crate::image::MetadataImage;
use crate::record::MetadataRecord;

/// Topics that are partitioned by hash, and the consequence of changing their partition count.
const HASH_PARTITIONED_TOPICS: [(&str, &str); 3] = [
    (
        "__consumer_offsets",
        "it maps consumer groups to partitions, so they would lose their committed offsets",
    ),
    (
        TRANSACTIONS_TOPIC,
        "it maps transactional ids to partitions, so their open transactions would never end",
    ),
    (
        "__share_group_state",
        "it maps share groups to partitions, so they would lose their delivery state",
    ),
];

/// Adds partitions to topics.
#[derive(Debug, Clone, PartialEq)]
pub struct CreatePartitions {
    /// The topics. Each has a separate result.
    pub topics: Vec<MorePartitions>,
    /// Whether to validate without applying.
    pub validate_only: bool,
}

/// A topic's requested partition count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MorePartitions {
    /// The topic.
    pub topic: String,
    /// The new total.
    pub count: i32,
    /// Replicas of the new partitions; `None`: the controller chooses.
    pub assignments: Option<Vec<Vec<i32>>>,
}

/// An error adding partitions.
#[derive(Debug, Error, Clone, PartialEq, Eq)]
pub enum PartitionsError {
    #[error("This server does not host this topic-partition.")]
    UnknownTopic,
    #[error("Duplicate topic name.")]
    Duplicate,
    /// The topic already has that many partitions.
    #[error("Topic already has {0} partition(s).")]
    Same(usize),
    /// The partition count cannot be reduced.
    #[error(
        "The topic {topic} currently has {have} partition(s); {wanted} would not be an increase."
    )]
    Fewer { topic: String, have: usize, wanted: i32 },
    /// The topic's records are located by hash, so its partition count is fixed.
    #[error("The number of partitions of {topic} cannot be changed: {why}.")]
    Hashed {
        topic: &'static str,
        /// The consequence of changing the count.
        why: &'static str,
    },
    /// The request or cluster partition limit is exceeded.
    #[error(
        "{wanted} partitions exceed the limit per request ({MAX_PARTITIONS_PER_REQUEST}) or in \
         total ({MAX_PARTITIONS})."
    )]
    TooMany { wanted: usize },
    /// The numbers of assignments and new partitions differ.
    #[error(
        "Attempted to add {new} additional partition(s), but {given} assignment(s) were specified."
    )]
    AssignmentCount { new: usize, given: usize },
    #[error(transparent)]
    Placement(#[from] PlacementError),
}

impl PartitionsError {
    /// Returns the Kafka error code.
    pub fn code(&self) -> ErrorCode {
        match self {
            PartitionsError::UnknownTopic => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            PartitionsError::Duplicate => ErrorCode::INVALID_REQUEST,
            PartitionsError::Same(_)
            | PartitionsError::Fewer { .. }
            | PartitionsError::Hashed { .. } => ErrorCode::INVALID_PARTITIONS,
            PartitionsError::TooMany { .. } => ErrorCode::POLICY_VIOLATION,
            PartitionsError::AssignmentCount { .. }
            | PartitionsError::Placement(PlacementError::Assignment(_)) => {
                ErrorCode::INVALID_REPLICA_ASSIGNMENT
            }
            PartitionsError::Placement(_) => ErrorCode::INVALID_REPLICATION_FACTOR,
        }
    }
}

impl Command for CreatePartitions {
    type Answer = Vec<Result<(), PartitionsError>>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let mut names: HashMap<&str, usize> = HashMap::new();
        for topic in &self.topics {
            *names.entry(&topic.topic).or_default() += 1;
        }
        let mut draft = Draft::of(controller);
        let before = controller.image.topics().partition_count();
        let answer = self.topics.iter().map(|topic| {
            if names.get(&*topic.topic).is_some_and(|&n| n > 1) {
                return Err(PartitionsError::Duplicate);
            }
            let created_so_far = draft.image.topics().partition_count() - before;
            let records = add(&draft.image, topic, created_so_far)?;
            draft.add(records);
            Ok(())
        });
        let answer = answer.collect();
        draft.decision(self.validate_only, answer)
    }
}

fn add(
    image: &MetadataImage,
    request: &MorePartitions,
    created_so_far: usize,
) -> Result<Vec<MetadataRecord>, PartitionsError> {
    let topic = image.topic(&request.topic).ok_or(PartitionsError::UnknownTopic)?;
    let current = topic.partitions.len();
    let requested = usize::try_from(request.count).unwrap_or(0);
    if requested == current {
        return Err(PartitionsError::Same(current));
    }
    if requested < current {
        return Err(PartitionsError::Fewer {
            topic: request.topic.clone(),
            have: current,
            wanted: request.count,
        });
    }
    if let Some((topic, reason)) =
        HASH_PARTITIONED_TOPICS.into_iter().find(|(topic, _)| *topic == request.topic)
    {
        return Err(PartitionsError::Hashed { topic, why: reason });
    }
    let new = requested - current;
    if exceeds_partition_limit(image, created_so_far, new) {
        return Err(PartitionsError::TooMany { wanted: new });
    }
    let factor = topic.partitions.first().map_or(1, |p| p.replicas.len());
    let assignment = match &request.assignments {
        None => place(image, current, new, i16::try_from(factor).unwrap_or(i16::MAX))?,
        Some(given) if given.len() != new => {
            return Err(PartitionsError::AssignmentCount { new, given: given.len() });
        }
        Some(given) => {
            for replicas in given {
                check_assignment(image, replicas, Some(factor))?;
            }
            given.clone()
        }
    };
    let first = i32::try_from(current).unwrap_or(i32::MAX);
    Ok(new_partitions(image, topic.id, first, assignment).collect())
}
