use std::sync::Arc;

use protocol::{Str, Uuid};

use super::{ApplyError, ConfigMap};
use crate::PagedMap;
use crate::record::{ConfigResource, MetadataRecord, PartitionChange, PartitionRecord};

/// A topic with its partitions and dynamic configs.
#[derive(Debug, Clone, PartialEq)]
pub struct TopicImage {
    /// Its name.
    pub name: Str,
    /// Its id.
    pub id: Uuid,
    /// Index = partition id.
    pub partitions: Vec<PartitionImage>,
    /// Configs that were set on the topic.
    pub configs: Arc<ConfigMap>,
}

/// A partition's state.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PartitionImage {
    /// Node ids, the preferred leader first.
    pub replicas: Arc<[i32]>,
    /// In-sync replicas.
    pub isr: Arc<[i32]>,
    /// Leader's node id, -1 when there is none.
    pub leader: i32,
    /// Incremented on every leader change.
    pub leader_epoch: i32,
    /// Incremented on every change.
    pub partition_epoch: i32,
    /// Eligible leader replicas (KIP-966): outside the ISR but holding all committed records.
    pub elr: Arc<[i32]>,
    /// The last eligible replicas, removed from `isr` and `elr` by an unclean shutdown.
    pub last_known_elr: Arc<[i32]>,
    /// Replicas that lost their log and have not caught up. Unclean elections pick them last.
    pub emptied_replicas: Arc<[i32]>,
    /// Replicas that a reassignment adds.
    pub adding_replicas: Arc<[i32]>,
    /// Replicas that a reassignment removes.
    pub removing_replicas: Arc<[i32]>,
}

impl PartitionImage {
    /// Returns whether a reassignment is in progress.
    pub fn is_reassigning(&self) -> bool {
        !self.adding_replicas.is_empty() || !self.removing_replicas.is_empty()
    }

    /// Returns whether the partition is leaderless and cannot recover automatically, because no
    /// replica is known to have all acknowledged records.
    pub fn is_unelectable(&self) -> bool {
        let is_held = !self.isr.is_empty() || !self.elr.is_empty();
        // A sole last known eligible replica is elected when it returns.
        self.leader < 0 && !is_held && self.last_known_elr.len() != 1
    }

    /// Returns the replicas after any ongoing reassignment completes.
    pub fn target_replicas(&self) -> Vec<i32> {
        let is_retained = |id: &&i32| !self.removing_replicas.contains(id);
        self.replicas.iter().filter(is_retained).copied().collect()
    }

    /// Returns `configured` (`min.insync.replicas`) capped at the replica count. Adding replicas
    /// are excluded, so a single-replica partition stays writable while it grows.
    pub fn effective_min_isr(&self, configured: usize) -> usize {
        effective_min_isr(configured, &self.replicas, &self.adding_replicas)
    }

    fn change(&mut self, change: &PartitionChange) {
        self.partition_epoch += 1;
        if let Some(leader) = change.leader {
            self.leader = leader;
            self.leader_epoch += 1;
        }
        let set = |field: &mut Arc<[i32]>, new: &Option<Vec<i32>>| {
            if let Some(new) = new {
                *field = new.as_slice().into();
            }
        };
        set(&mut self.isr, &change.isr);
        set(&mut self.replicas, &change.replicas);
        set(&mut self.elr, &change.elr);
        set(&mut self.last_known_elr, &change.last_known_elr);
        set(&mut self.emptied_replicas, &change.emptied_replicas);
        set(&mut self.adding_replicas, &change.adding_replicas);
        set(&mut self.removing_replicas, &change.removing_replicas);
    }

    fn to_record(&self, topic_id: Uuid, partition: i32) -> PartitionRecord {
        PartitionRecord {
            topic_id,
            partition,
            replicas: self.replicas.to_vec(),
            isr: self.isr.to_vec(),
            leader: self.leader,
            leader_epoch: self.leader_epoch,
            partition_epoch: self.partition_epoch,
            elr: self.elr.to_vec(),
            last_known_elr: self.last_known_elr.to_vec(),
            emptied_replicas: self.emptied_replicas.to_vec(),
            adding_replicas: self.adding_replicas.to_vec(),
            removing_replicas: self.removing_replicas.to_vec(),
        }
    }
}

/// Like [`PartitionImage::effective_min_isr`], for a state under construction.
pub(crate) fn effective_min_isr(configured: usize, replicas: &[i32], adding: &[i32]) -> usize {
    let count = replicas.iter().filter(|id| !adding.contains(id)).count();
    configured.min(count).max(1)
}

/// All topics, by name and by id.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct TopicsImage {
    by_name: PagedMap<Str, Arc<TopicImage>>,
    names: PagedMap<Uuid, Str>,
    partitions: usize,
}

/// A topic before and after a change, or `None` where it does not exist.
pub type TopicChange<'a> = (Option<&'a Arc<TopicImage>>, Option<&'a Arc<TopicImage>>);

impl TopicImage {
    /// Returns a partition's state.
    pub fn partition(&self, partition: i32) -> Option<&PartitionImage> {
        self.partitions.get(usize::try_from(partition).ok()?)
    }

    /// Iterates over partition ids and states in order.
    pub fn iter(&self) -> impl Iterator<Item = (i32, &PartitionImage)> {
        (0..).zip(&self.partitions)
    }

    pub(crate) fn to_records(&self, records: &mut Vec<MetadataRecord>) {
        records.push(MetadataRecord::Topic { name: self.name.to_string(), topic_id: self.id });
        records.extend(self.iter().map(|(partition, state)| {
            MetadataRecord::Partition(state.to_record(self.id, partition))
        }));
        records.extend(self.configs.iter().map(|(key, value)| MetadataRecord::Config {
            resource: ConfigResource::Topic(self.name.to_string()),
            key: key.clone(),
            value: Some(value.clone()),
        }));
    }
}

impl TopicsImage {
    /// Looks up a topic by name.
    pub fn by_name(&self, name: &str) -> Option<&Arc<TopicImage>> {
        self.by_name.get(name)
    }

    /// Looks up a topic by id.
    pub fn by_id(&self, id: &Uuid) -> Option<&Arc<TopicImage>> {
        self.by_name.get(self.names.get(id)?)
    }

    /// Iterates over all topics, sorted by name.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &Arc<TopicImage>> {
        self.by_name.values()
    }

    /// Returns the topics changed since `before`, sorted by name. A recreated topic appears as a
    /// deletion and a creation. For related images, the cost is proportional to the changes.
    pub fn changes_since<'a>(&'a self, before: &'a Self) -> Vec<TopicChange<'a>> {
        let mut changes = Vec::new();
        for change in self.by_name.differences(&before.by_name, Arc::ptr_eq) {
            match change {
                (Some(old), Some(new)) if old.id != new.id => {
                    changes.extend([(Some(old), None), (None, Some(new))]);
                }
                change => changes.push(change),
            }
        }
        changes
    }

    pub(crate) fn has_prefix(&self, prefix: &str) -> bool {
        self.by_name.key_from(prefix).is_some_and(|name| name.starts_with(prefix))
    }

    /// Returns the number of topics.
    pub fn len(&self) -> usize {
        self.by_name.len()
    }

    /// Returns whether there are no topics.
    pub fn is_empty(&self) -> bool {
        self.by_name.is_empty()
    }

    /// Returns the total number of partitions.
    pub fn partition_count(&self) -> usize {
        self.partitions
    }

    pub(super) fn add(&mut self, name: &str, id: Uuid) -> Result<(), ApplyError> {
        if self.by_name.get(name).is_some() || self.names.get(&id).is_some() {
            return Err(ApplyError::DuplicateTopic(name.to_owned()));
        }
        let name = Str::copy(name);
        self.names.insert(id, name.clone());
        let topic =
            TopicImage { name: name.clone(), id, partitions: Vec::new(), configs: Arc::default() };
        self.by_name.insert(name, Arc::new(topic));
        Ok(())
    }

    pub(super) fn add_partition(&mut self, record: &PartitionRecord) -> Result<(), ApplyError> {
        let topic = self.edit(&record.topic_id)?;
        let have = topic.partitions.len();
        if usize::try_from(record.partition) != Ok(have) {
            return Err(ApplyError::PartitionOutOfOrder {
                topic_id: record.topic_id,
                partition: record.partition,
                have,
            });
        }
        topic.partitions.push(PartitionImage::of(record));
        self.partitions += 1;
        Ok(())
    }

    pub(super) fn change_partition(&mut self, change: &PartitionChange) -> Result<(), ApplyError> {
        let unknown = ApplyError::UnknownPartition(change.topic_id, change.partition);
        let topic = self.edit(&change.topic_id)?;
        let index = usize::try_from(change.partition).unwrap_or(usize::MAX);
        let partition = topic.partitions.get_mut(index).ok_or(unknown)?;
        partition.change(change);
        Ok(())
    }

    pub(super) fn remove(&mut self, id: &Uuid) -> Result<(), ApplyError> {
        let name = self.names.remove(id).ok_or(ApplyError::UnknownTopic(*id))?;
        if let Some(topic) = self.by_name.remove(&name) {
            self.partitions -= topic.partitions.len();
        }
        Ok(())
    }

    pub(super) fn configure(
        &mut self,
        name: &str,
        key: &str,
        value: Option<&str>,
    ) -> Result<(), ApplyError> {
        let topic = self
            .by_name
            .get_mut(name)
            .ok_or_else(|| ApplyError::UnknownTopicName(name.to_owned()))?;
        let configs = Arc::make_mut(&mut Arc::make_mut(topic).configs);
        match value {
            Some(value) => configs.insert(key.to_owned(), value.to_owned()),
            None => configs.remove(key),
        };
        Ok(())
    }

    fn edit(&mut self, id: &Uuid) -> Result<&mut TopicImage, ApplyError> {
        let topic = self.names.get(id).and_then(|name| self.by_name.get_mut(name));
        topic.map(Arc::make_mut).ok_or(ApplyError::UnknownTopic(*id))
    }
}
