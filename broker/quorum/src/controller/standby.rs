//! Commands of a standby, whose topics and settings are those of a restore point.
//!
//! A standby's partitions are [followed](MetadataImage::is_followed): they have no leader and no
//! eligible replica, and nothing but [`AssignLeaders`] elects one. Each command does a limited amount of
//! work, and responds with whether it has finished, so the caller repeats it. It applies only while the
//! standby's row is unchanged.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use planted_bugs::planted;
use protocol::Uuid;
use serde_json::Value;

use super::archive::update_feature;
use super::placement::place;
use super::{
    ArchiveRowEdit, Command, Controller, Decision, Draft, Entropy, PlacementError, RestoreError,
};
use crate::image::{
    CredentialsImage, MetadataImage, PartitionImage, STANDBY_KEY, TopicImage, is_restorable,
};
use crate::record::{ConfigResource, MetadataRecord, PartitionChange, PartitionRecord};

/// A command stops after this many records, so that they fit in a frame of the metadata log.
const MAX_RECORDS: usize = if planted_bugs::ENABLED { 8 } else { 10_000 };

/// Applies all edits or none, and updates the feature that keeps out brokers without standbys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EditRoleRows(pub Vec<ArchiveRowEdit>);

/// Takes the leaders from the partitions of a cluster that has become a standby.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WithdrawLeaders {
    pub row: Value,
}

/// Makes the topics and settings equal to those of a restore point.
#[derive(Debug, Clone, PartialEq)]
pub struct FollowPoint {
    pub row: Value,
    pub topics: Arc<[FollowedTopic]>,
    /// The point's [`MetadataImage::restorable_records`].
    pub settings: Arc<[MetadataRecord]>,
    /// The users whose credentials stay as they are.
    pub local_users: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FollowedTopic {
    pub name: String,
    pub id: Uuid,
    pub partitions: usize,
    pub replication_factor: usize,
}

/// Gives leaders to the topics whose partitions all have a replica with the promoted point.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AssignLeaders {
    pub row: Value,
    /// The lowest leader epoch that each topic may get.
    pub leader_epochs: Arc<BTreeMap<Uuid, i32>>,
    /// The reports of the brokers.
    pub brokers: Arc<BTreeMap<i32, ReadyReplicas>>,
}

/// The replicas of one broker that have the promoted point.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadyReplicas {
    pub broker_epoch: i64,
    pub partitions: BTreeSet<(Uuid, i32)>,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StandbyError {
    #[error("the cluster's role has changed")]
    Changed,
    #[error(transparent)]
    Feature(#[from] RestoreError),
    #[error("cannot place the topic {name}: {reason}")]
    Placement { name: String, reason: PlacementError },
    #[error("no replica of {topic}-{partition} has all records yet")]
    NoReplica { topic: String, partition: i32 },
}

impl Command for EditRoleRows {
    type Answer = Result<(), StandbyError>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        if !self.0.iter().all(|edit| edit.applies_to(&controller.image)) {
            return Decision::rejection(Err(StandbyError::Changed));
        }
        let mut draft = Draft::of(controller);
        draft.add(self.0.into_iter().map(ArchiveRowEdit::into_record).collect());
        let updated = update_feature(&mut draft).map_err(StandbyError::from);
        draft.decision(updated.is_err(), updated)
    }
}

/// Runs `change` if the standby's row is `row`. The work is finished if it adds no record.
fn step(
    controller: &Controller,
    row: &Value,
    change: impl FnOnce(&mut Draft) -> Result<(), StandbyError>,
) -> Decision<Result<bool, StandbyError>> {
    if controller.image.archive_rows().get(STANDBY_KEY) != Some(row) {
        return Decision::rejection(Err(StandbyError::Changed));
    }
    let mut draft = Draft::of(controller);
    let changed = change(&mut draft);
    // The next attempt finds the error again.
    let answer = if draft.records.is_empty() { changed.map(|()| true) } else { Ok(false) };
    draft.decision(false, answer)
}

fn is_full(draft: &Draft) -> bool {
    draft.records.len() >= MAX_RECORDS
}

impl Command for WithdrawLeaders {
    type Answer = Result<bool, StandbyError>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let image = &controller.image;
        step(controller, &self.row, |draft| {
            for topic in image.topics().iter() {
                for (index, partition) in topic.iter().filter(|(_, it)| !image.is_followed(it)) {
                    if is_full(draft) {
                        return Ok(());
                    }
                    draft.add(vec![MetadataRecord::PartitionChange(PartitionChange {
                        leader: Some(-1),
                        isr: Some(Vec::new()),
                        replicas: Some(partition.target_replicas()),
                        elr: Some(Vec::new()),
                        last_known_elr: Some(Vec::new()),
                        adding_replicas: Some(Vec::new()),
                        removing_replicas: Some(Vec::new()),
                        ..PartitionChange::of(topic.id, index)
                    })]);
                }
            }
            Ok(())
        })
    }
}

impl Command for FollowPoint {
    type Answer = Result<bool, StandbyError>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let image = &controller.image;
        step(controller, &self.row, |draft| {
            let ids: HashSet<Uuid> = self.topics.iter().map(|topic| topic.id).collect();
            for topic in image.topics().iter().filter(|topic| !ids.contains(&topic.id)) {
                if is_full(draft) {
                    return Ok(());
                }
                draft.add(vec![MetadataRecord::RemoveTopic { topic_id: topic.id }]);
            }
            for topic in self.topics.iter() {
                if is_full(draft) {
                    return Ok(());
                }
                topic.add_to(draft)?;
            }
            self.add_settings(draft);
            Ok(())
        })
    }
}

impl FollowPoint {
    fn add_settings(&self, draft: &mut Draft) {
        let mut actual = HashMap::new();
        for record in draft.image.restorable_records() {
            if let MetadataRecord::Config { resource, key, value } = record {
                actual.insert((resource, key), value);
            }
        }
        let mut changes = Vec::new();
        for record in self.settings.iter().filter(|record| is_restorable(record)) {
            let is_needed = match record {
                MetadataRecord::ProducerIds { next_producer_id } => {
                    *next_producer_id > draft.image.next_producer_id()
                }
                MetadataRecord::Config { resource: ConfigResource::Topic(name), .. }
                    if draft.image.topic(name).is_none() =>
                {
                    false
                }
                MetadataRecord::Config { resource, key, value } => {
                    actual.remove(&(resource.clone(), key.clone())).as_ref() != Some(value)
                }
                _ => false,
            };
            if is_needed {
                changes.push(record.clone());
            }
        }
        let mut removed: Vec<_> = actual.into_keys().collect();
        planted!(RemovedSettingKept, removed.clear());
        removed.sort_unstable();
        let removal = |(resource, key)| MetadataRecord::Config { resource, key, value: None };
        changes.extend(removed.into_iter().map(removal));
        changes.retain(|record| !CredentialsImage::is_local(record, &self.local_users));
        changes.truncate(MAX_RECORDS);
        draft.add(changes);
    }
}

impl FollowedTopic {
    fn add_to(&self, draft: &mut Draft) -> Result<(), StandbyError> {
        let existing = draft.image.topic_by_id(&self.id).cloned();
        let partitions = existing.as_ref().map_or(&[][..], |topic| &topic.partitions);
        if partitions.len() > self.partitions
            && let Some(topic) = &existing
        {
            // The point is an earlier one, or of another history.
            draft.add(replace(topic, &partitions[..self.partitions]));
            return Ok(());
        }
        let factor = self.replication_factor.min(draft.image.brokers().len());
        let lacks_replicas = |partition: &PartitionImage| partition.replicas.len() < factor;
        if partitions.len() == self.partitions && !partitions.iter().any(lacks_replicas) {
            return Ok(());
        }
        let count = self.partitions.min(partitions.len() + MAX_RECORDS);
        let placement = place(&draft.image, 0, count, i16::try_from(factor).unwrap_or(i16::MAX))
            .map_err(|reason| StandbyError::Placement { name: self.name.clone(), reason })?;
        let topic_id = self.id;
        if existing.is_none() {
            draft.add(vec![MetadataRecord::Topic { name: self.name.clone(), topic_id }]);
        }
        for (index, placed) in (0..).zip(placement) {
            let record = match partitions.get(index as usize) {
                None => MetadataRecord::Partition(PartitionRecord {
                    topic_id,
                    partition: index,
                    replicas: placed,
                    leader: -1,
                    ..PartitionRecord::default()
                }),
                Some(partition) if lacks_replicas(partition) => {
                    let new = placed.into_iter().filter(|id| !partition.replicas.contains(id));
                    let replicas = partition.replicas.iter().copied().chain(new).take(factor);
                    MetadataRecord::PartitionChange(PartitionChange {
                        replicas: Some(replicas.collect()),
                        ..PartitionChange::of(topic_id, index)
                    })
                }
                Some(_) => continue,
            };
            draft.add(vec![record]);
        }
        Ok(())
    }
}

impl Command for AssignLeaders {
    type Answer = Result<bool, StandbyError>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let image = &controller.image;
        step(controller, &self.row, |draft| {
            let mut result = Ok(());
            let is_followed = |topic: &TopicImage| {
                topic.partitions.iter().any(|partition| image.is_followed(partition))
            };
            for topic in image.topics().iter().filter(|topic| is_followed(topic)) {
                if is_full(draft) {
                    break;
                }
                let partitions =
                    topic.iter().map(|(index, it)| self.assign(image, topic, index, it));
                match partitions.collect::<Result<Vec<_>, _>>() {
                    Ok(partitions) => draft.add(replace(topic, &partitions)),
                    Err(error) => result = result.and(Err(error)),
                }
            }
            result
        })
    }
}

impl AssignLeaders {
    fn assign(
        &self,
        image: &MetadataImage,
        topic: &TopicImage,
        index: i32,
        partition: &PartitionImage,
    ) -> Result<PartitionImage, StandbyError> {
        if !image.is_followed(partition) {
            return Ok(partition.clone());
        }
        let is_ready = |id: &i32| {
            let Some((report, broker)) = self.brokers.get(id).zip(image.broker(*id)) else {
                return false;
            };
            planted!(IncompleteReplicaPromoted, return broker.is_active());
            broker.is_active()
                && broker.epoch == report.broker_epoch
                && report.partitions.contains(&(topic.id, index))
        };
        let (isr, others): (Vec<i32>, Vec<i32>) =
            partition.replicas.iter().copied().partition(is_ready);
        let Some(&leader) = isr.first() else {
            let topic = topic.name.to_string();
            return Err(StandbyError::NoReplica { topic, partition: index });
        };
        let lowest_epoch = self.leader_epochs.get(&topic.id).copied().unwrap_or(0);
        let leader_epoch = lowest_epoch.max(partition.leader_epoch + 1);
        Ok(PartitionImage {
            replicas: Arc::clone(&partition.replicas),
            isr: isr.into(),
            leader,
            leader_epoch,
            // A broker may have missed that the partition was removed and added again.
            partition_epoch: leader_epoch.max(partition.partition_epoch + 1),
            emptied_replicas: others.into(),
            ..PartitionImage::default()
        })
    }
}

/// Returns the records that replace a topic's partitions. No other record removes a partition, or raises
/// its epoch by more than one. Brokers keep their logs, because they see only whole frames.
fn replace(topic: &TopicImage, partitions: &[PartitionImage]) -> Vec<MetadataRecord> {
    let replacement = TopicImage { partitions: partitions.to_vec(), ..topic.clone() };
    let mut records = vec![MetadataRecord::RemoveTopic { topic_id: topic.id }];
    replacement.to_records(&mut records);
    records
}
