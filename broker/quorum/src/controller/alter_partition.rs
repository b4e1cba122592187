//! ISR changes by a leader (AlterPartition, KIP-497, KIP-841, KIP-903) or by a replica that lost
//! its log.

use planted_bugs::planted;
use protocol::{ErrorCode, Uuid};
use thiserror::Error;

use super::election::Election;
use super::partition_edit::PartitionEdit;
use super::rules::TopicRules;
use super::withdrawal;
use super::{Command, Controller, Decision, Draft, Entropy};
use crate::image::{MetadataImage, PartitionImage, TopicImage};
use crate::record::MetadataRecord;

/// ISR changes proposed by one broker. Unlike in Kafka, any replica may also remove itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlterPartition {
    /// The broker.
    pub broker_id: i32,
    /// The broker epoch.
    pub broker_epoch: i64,
    /// The changes. Each has a separate result.
    pub partitions: Vec<IsrChange>,
}

/// An ISR proposed by the leader or by a withdrawing replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IsrChange {
    /// The topic.
    pub topic_id: Uuid,
    /// The partition.
    pub partition: i32,
    /// The leader epoch.
    pub leader_epoch: i32,
    /// The partition epoch known to the leader.
    pub partition_epoch: i32,
    /// Node ids with the broker epochs seen by the leader, or -1 if unknown.
    pub isr: Vec<(i32, i64)>,
}

/// The request's broker epoch is stale.
#[derive(Debug, Error, Clone, Copy, PartialEq, Eq)]
#[error("broker {0} is not registered with epoch {1}")]
pub struct StaleBrokerEpoch(pub i32, pub i64);

/// The reason for rejecting an ISR change.
#[derive(Debug, Error, Clone, PartialEq, Eq)]
pub enum IsrError {
    #[error("no topic has the id {0}")]
    UnknownTopic(Uuid),
    #[error("the topic has no partition {0}")]
    UnknownPartition(i32),
    /// The sender is no longer the leader, or its state is stale.
    #[error("{0}")]
    Fenced(&'static str),
    #[error("the partition's epoch is {0} already")]
    StalePartition(i32),
    /// The sender has a newer epoch than this controller.
    #[error("this controller does not know partition epoch {0} yet")]
    Ahead(i32),
    /// The ISR is not a subset of the replicas that includes the leader.
    #[error("the ISR {0:?} is not possible")]
    Invalid(Vec<i32>),
    /// A member is fenced, shutting down or has re-registered.
    #[error("replica {0} is not eligible for the ISR")]
    Ineligible(i32),
}

impl IsrError {
    /// Returns the Kafka error code.
    pub fn code(&self) -> ErrorCode {
        match self {
            IsrError::UnknownTopic(_) => ErrorCode::UNKNOWN_TOPIC_ID,
            IsrError::UnknownPartition(_) => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            IsrError::Fenced(_) => ErrorCode::FENCED_LEADER_EPOCH,
            IsrError::StalePartition(_) => ErrorCode::INVALID_UPDATE_VERSION,
            IsrError::Ahead(_) => ErrorCode::NOT_CONTROLLER,
            IsrError::Invalid(_) => ErrorCode::INVALID_REQUEST,
            IsrError::Ineligible(_) => ErrorCode::INELIGIBLE_REPLICA,
        }
    }
}

impl Command for AlterPartition {
    /// The resulting state of each partition.
    type Answer = Result<Vec<Result<PartitionImage, IsrError>>, StaleBrokerEpoch>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let registered_epoch = controller.image.broker(self.broker_id).map(|broker| broker.epoch);
        if registered_epoch != Some(self.broker_epoch) {
            let stale = StaleBrokerEpoch(self.broker_id, self.broker_epoch);
            return Decision::rejection(Err(stale));
        }
        let mut draft = Draft::of(controller);
        let results = self.partitions.iter().map(|change| {
            let record = decide(controller, &draft.image, self.broker_id, change)?;
            draft.add(record.into_iter().collect());
            partition(&draft.image, change).cloned()
        });
        let results = Ok(results.collect());
        draft.decision(false, results)
    }
}

fn topic<'a>(image: &'a MetadataImage, change: &IsrChange) -> Result<&'a TopicImage, IsrError> {
    let topics = image.topics();
    let topic = topics.by_id(&change.topic_id);
    planted!(TopicIdIgnored, topic => topic.or(topics.iter().find(|t| !t.name.starts_with('_'))));
    topic.map(|topic| &**topic).ok_or(IsrError::UnknownTopic(change.topic_id))
}

fn partition<'a>(
    image: &'a MetadataImage,
    change: &IsrChange,
) -> Result<&'a PartitionImage, IsrError> {
    let topic = topic(image, change)?;
    topic.partition(change.partition).ok_or(IsrError::UnknownPartition(change.partition))
}

fn decide(
    controller: &Controller,
    image: &MetadataImage,
    leader: i32,
    change: &IsrChange,
) -> Result<Option<MetadataRecord>, IsrError> {
    let topic = topic(image, change)?;
    let current = partition(image, change)?;
    let isr: Vec<i32> = change.isr.iter().map(|(id, _)| *id).collect();
    if change.leader_epoch > current.leader_epoch
        || change.partition_epoch > current.partition_epoch
    {
        return Err(IsrError::Ahead(change.partition_epoch));
    }
    if change.leader_epoch < current.leader_epoch {
        return Err(IsrError::Fenced("a later leader epoch exists"));
    }
    let is_withdrawal = withdrawal::is_requested(current, leader, &isr);
    if current.leader != leader && !is_withdrawal {
        return Err(IsrError::Fenced("another broker leads the partition"));
    }
    let is_stale = change.partition_epoch < current.partition_epoch;
    planted!(PartitionEpochIgnored, is_stale => false);
    if is_stale {
        return Err(IsrError::StalePartition(current.partition_epoch));
    }
    if is_withdrawal {
        return Ok(withdrawal::decide(controller, image, leader, change));
    }
    let has_duplicates = isr.iter().enumerate().any(|(i, id)| isr[..i].contains(id));
    let has_non_replica = isr.iter().any(|id| !current.replicas.contains(id));
    if has_duplicates || has_non_replica || !isr.contains(&leader) {
        return Err(IsrError::Invalid(isr));
    }
    for (id, epoch) in &change.isr {
        // The leader may be shutting down, but a joining replica must be active with the broker
        // epoch that the leader saw.
        let is_joining = !current.isr.contains(id);
        let registration = image.broker(*id);
        planted!(BrokerEpochIgnored, epoch => &-1);
        let is_eligible = registration
            .is_some_and(|b| (!is_joining || b.is_active()) && (*epoch < 0 || *epoch == b.epoch));
        if !is_eligible {
            return Err(IsrError::Ineligible(*id));
        }
    }
    let rules = TopicRules::of(controller, image, topic);
    let edit = PartitionEdit::new(image, rules, topic.id, change.partition, current);
    let edit = edit.isr(isr).election(Election::Online);
    let sender_registration = image.broker(leader);
    let is_log_dir_offline = sender_registration.is_some_and(|broker| broker.log_dir_offline);
    let is_shutting_down = sender_registration.is_some_and(|broker| broker.in_controlled_shutdown);
    let has_active_follower =
        change.isr.iter().any(|(id, _)| *id != leader && image.is_active(*id));
    let edit = if (is_log_dir_offline || is_shutting_down) && has_active_follower {
        // It led only because no writable, active replica was available.
        edit.without(leader)
    } else if is_log_dir_offline {
        edit
    } else {
        // The leader is alive, since it sent this request.
        edit.allow_leader(leader)
    };
    Ok(edit.build().map(MetadataRecord::PartitionChange))
}
