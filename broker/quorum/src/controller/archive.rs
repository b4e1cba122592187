//! Commands of the archive: its rows, its feature, and the creation of restored topics.

use std::collections::HashSet;

use protocol::Uuid;
use serde_json::Value;

use super::create_topics::{create, new_partitions};
use super::placement::place;
use super::{
    Command, Controller, CreateTopicError, Decision, Draft, Entropy, MAX_PARTITIONS_PER_REQUEST,
    NewTopic,
};
use crate::features::ARCHIVE;
use crate::image::{ConfigMap, MetadataImage, RESTORING_PREFIX};
use crate::record::{ConfigResource, MetadataRecord, PartitionRecord};
use crate::table::Table;

/// Replaces a row if it still has the value `old`. `None` is a missing row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ArchiveRowEdit {
    pub key: String,
    pub old: Option<Value>,
    pub new: Option<Value>,
}

/// Applies all edits or none, and responds with whether it did.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EditArchiveRows(pub Vec<ArchiveRowEdit>);

/// Sets the level of [`ARCHIVE`] that the topics and the cluster's role require.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UpdateArchiveFeature;

/// Creates topics of a restore, whose replicas then copy their records. Existing settings and the
/// topics of earlier commands are skipped, so that a recovery can repeat its commands.
#[derive(Debug, Clone, PartialEq)]
pub struct RestoreTopics {
    /// The change of the restore's own row.
    pub edit: ArchiveRowEdit,
    pub topics: Vec<RestoredTopic>,
    /// Some of a cluster's [`MetadataImage::restorable_records`].
    pub settings: Vec<MetadataRecord>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct RestoredTopic {
    /// The topic, with only the configs that override the archived ones.
    pub topic: NewTopic,
    pub archived_configs: ConfigMap,
    /// The original id, or `None` for a new one.
    pub id: Option<Uuid>,
    /// The first leader epoch, which must be above that of every restored batch.
    pub leader_epoch: i32,
    /// The row that tells the replicas what to copy.
    pub row: Value,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    #[error("the restore has changed")]
    Changed,
    #[error("the cluster already has topics")]
    NotEmpty,
    #[error("broker {0} has no archive configured, or runs an earlier release")]
    Unsupported(i32),
    #[error("cannot create the topic {name}: {reason}")]
    Topic { name: String, reason: CreateTopicError },
}

impl ArchiveRowEdit {
    pub(super) fn applies_to(&self, image: &MetadataImage) -> bool {
        image.archive_rows().get(&self.key) == self.old.as_ref()
    }

    pub(super) fn into_record(self) -> MetadataRecord {
        match self.new {
            Some(row) => Table::Archive.set(self.key, &row),
            None => Table::Archive.remove(self.key),
        }
    }
}

impl Command for EditArchiveRows {
    type Answer = bool;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<bool> {
        if !self.0.iter().all(|edit| edit.applies_to(&controller.image)) {
            return Decision::rejection(false);
        }
        Decision {
            records: self.0.into_iter().map(ArchiveRowEdit::into_record).collect(),
            answer: true,
        }
    }
}

impl Command for UpdateArchiveFeature {
    type Answer = Result<(), RestoreError>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let mut draft = Draft::of(controller);
        let updated = update_feature(&mut draft);
        draft.decision(false, updated)
    }
}

pub(super) fn update_feature(draft: &mut Draft) -> Result<(), RestoreError> {
    let level = draft.image.required_archive_level();
    if level == draft.image.feature_level(ARCHIVE) {
        return Ok(());
    }
    let live = draft.image.brokers().filter(|broker| !broker.fenced);
    let unsupported = live.filter(|it| it.features.get(ARCHIVE).copied().unwrap_or(0) < level);
    if let Some(broker) = unsupported.map(|it| it.id).min() {
        return Err(RestoreError::Unsupported(broker));
    }
    draft.add(vec![MetadataRecord::FeatureLevel { name: ARCHIVE.to_owned(), level }]);
    Ok(())
}

impl Command for RestoreTopics {
    type Answer = Result<(), RestoreError>;

    fn decide(
        self,
        controller: &mut Controller,
        entropy: &mut dyn Entropy,
    ) -> Decision<Self::Answer> {
        let mut draft = Draft::of(controller);
        let restored = self.add_to(&mut draft, controller, entropy);
        draft.decision(restored.is_err(), restored)
    }
}

impl RestoreTopics {
    fn add_to(
        self,
        draft: &mut Draft,
        controller: &Controller,
        entropy: &mut dyn Entropy,
    ) -> Result<(), RestoreError> {
        if !self.edit.applies_to(&draft.image) {
            return Err(RestoreError::Changed);
        }
        // Only a recovery creates its own row.
        if self.edit.old.is_none() && !draft.image.topics().is_empty() {
            return Err(RestoreError::NotEmpty);
        }
        if !self.settings.is_empty() {
            draft.add(missing_settings(&controller.image, self.settings));
        }
        for topic in self.topics {
            // The row outlives a deleted topic, whose id and leader epochs must not be reused.
            if topic.id.is_some_and(|id| draft.image.is_restoring(&id)) {
                continue;
            }
            let name = topic.topic.name.clone();
            let records = topic.into_records(controller, &draft.image, entropy);
            draft.add(records.map_err(|reason| RestoreError::Topic { name, reason })?);
        }
        draft.add(vec![self.edit.into_record()]);
        update_feature(draft)
    }
}

/// Returns the records that are not topic configs and overwrite nothing. The new cluster's own users,
/// for example, keep their passwords.
fn missing_settings(
    image: &MetadataImage,
    mut records: Vec<MetadataRecord>,
) -> Vec<MetadataRecord> {
    let existing = image.restorable_records().into_iter().filter_map(|record| match record {
        MetadataRecord::Config { resource, key, .. } => Some((resource, key)),
        _ => None,
    });
    let existing: HashSet<_> = existing.collect();
    records.retain(|record| match record {
        MetadataRecord::Config { resource: ConfigResource::Topic(_), .. } => false,
        MetadataRecord::Config { resource, key, .. } => {
            !existing.contains(&(resource.clone(), key.clone()))
        }
        record => matches!(record, MetadataRecord::ProducerIds { .. }),
    });
    records
}

impl RestoredTopic {
    /// Returns the replicas that each partition gets if `earlier` topics are created before this one.
    pub fn placement(&self, image: &MetadataImage, earlier: usize) -> Vec<Vec<i32>> {
        let partitions = usize::try_from(self.topic.num_partitions).unwrap_or(0);
        // Each topic moves the round-robin by one broker, as each partition does.
        place(image, earlier, partitions, self.topic.replication_factor).unwrap_or_default()
    }

    fn into_records(
        self,
        controller: &Controller,
        image: &MetadataImage,
        entropy: &mut dyn Entropy,
    ) -> Result<Vec<MetadataRecord>, CreateTopicError> {
        // CreatePartitions may have grown the topic beyond the limit of one request.
        let first = self.topic.num_partitions.min(MAX_PARTITIONS_PER_REQUEST as i32);
        let topic = NewTopic { num_partitions: first, ..self.topic.clone() };
        let (mut records, created) = create(controller, image, &topic, 0, entropy)?;
        if self.topic.num_partitions > first {
            let count = (self.topic.num_partitions - first) as usize;
            let replicas = place(image, first as usize, count, created.replication_factor)?;
            records.extend(new_partitions(image, created.topic_id, first, replicas));
        }
        let name = self.topic.name;
        let topic_id = self.id.unwrap_or(created.topic_id);
        let resource = ConfigResource::Topic(name.clone());
        // The archived configs are not validated, so that a stricter release can still restore them.
        let mut configs = self.archived_configs;
        if !created.configs.is_empty() {
            configs.extend(created.configs);
            controller.schema.check_all(&resource, &configs)?;
        }
        let leader_epoch = self.leader_epoch;
        let partitions = records.into_iter().filter_map(|record| match record {
            MetadataRecord::Partition(partition) => {
                Some(MetadataRecord::Partition(PartitionRecord {
                    topic_id,
                    leader_epoch,
                    ..partition
                }))
            }
            _ => None,
        });
        let configs = configs.into_iter().map(|(key, value)| MetadataRecord::Config {
            resource: resource.clone(),
            key,
            value: Some(value),
        });
        let row = Table::Archive.set(format!("{RESTORING_PREFIX}{topic_id}"), &self.row);
        let topic = MetadataRecord::Topic { name, topic_id };
        Ok([row, topic].into_iter().chain(partitions).chain(configs).collect())
    }
}
