//! Validates leader elections and tracks unclean ones.

mod partition;

use std::collections::{BTreeMap, BTreeSet};

use protocol::Uuid;
use quorum::MetadataRecord;
use quorum::controller::IsrChange;
use quorum::image::{MetadataImage, PartitionImage};
use quorum::record::PartitionChange;

use super::DATA_TOPIC;
use super::message::Key;
use partition::Partition;

/// Leader eligibility derived from committed metadata.
#[derive(Debug, Default)]
pub(super) struct Elections {
    /// The metadata offset processed so far.
    offset: u64,
    partitions: BTreeMap<Key, Partition>,
    /// Partitions with a requested unclean election.
    asked: BTreeSet<Key>,
    /// Partitions with no eligible leader and no committed records, where any election is safe.
    empty: BTreeSet<Key>,
    /// Whether the data topic sets `unclean.leader.election.enable`.
    pub(super) data_takes_any: bool,
    data_topics: BTreeSet<Uuid>,
    /// The disk that each broker has registered with.
    disks: BTreeMap<i32, Uuid>,
    /// Replicas that a leader found in sync: partition, its epoch at the time, replica and disk.
    in_sync: BTreeSet<(Key, i32, i32, Uuid)>,
    /// The leader epoch of each partition's last unclean election.
    unclean: BTreeMap<Key, i32>,
    /// An invalid election.
    mistake: Option<String>,
}

impl Elections {
    /// Records a request for an unclean election.
    pub(super) fn ask_for_any(&mut self, key: Key) {
        self.asked.insert(key);
    }

    /// Records a request for an unclean election of an empty partition.
    pub(super) fn ask_for_first(&mut self, key: Key) {
        self.empty.insert(key);
    }

    /// Records a proposed ISR change.
    pub(super) fn proposed(&mut self, change: &IsrChange, image: &MetadataImage) {
        for (id, epoch) in &change.isr {
            let broker = image.broker(*id).filter(|broker| broker.epoch == *epoch);
            if let Some(broker) = broker {
                let key = (change.topic_id, change.partition);
                self.in_sync.insert((key, change.partition_epoch, *id, broker.directory_id));
            }
        }
    }

    pub(super) fn committed(&mut self, records: &[MetadataRecord]) {
        for record in records {
            match record {
                MetadataRecord::Partition(of) => {
                    self.partitions.insert((of.topic_id, of.partition), of.into());
                }
                MetadataRecord::Topic { name, topic_id } if name == DATA_TOPIC => {
                    self.data_topics.insert(*topic_id);
                }
                MetadataRecord::RegisterBroker(of) => {
                    let before = self.disks.insert(of.broker_id, of.directory_id);
                    if before.is_some_and(|before| before != of.directory_id) {
                        let partitions = self.partitions.values_mut();
                        partitions.for_each(|known| _ = known.emptied.insert(of.broker_id));
                    }
                }
                MetadataRecord::PartitionChange(change) => self.changed(change),
                _ => {}
            }
        }
    }

    /// Catches up from an image whose records were compacted before they could be read.
    pub(super) fn published(&mut self, image: &MetadataImage) {
        if image.offset() <= self.offset {
            return;
        }
        self.offset = image.offset();
        for topic in image.topics().iter() {
            if &*topic.name == DATA_TOPIC {
                self.data_topics.insert(topic.id);
            }
            for (index, of) in topic.iter() {
                let known = self.partitions.get(&(topic.id, index));
                if known.is_none_or(|known| known.partition_epoch != of.partition_epoch) {
                    self.skipped_to((topic.id, index), of);
                }
            }
        }
    }

    fn skipped_to(&mut self, key: Key, of: &PartitionImage) {
        let Some(before) = self.partitions.insert(key, of.into()) else { return };
        let is_elected = before.leader_epoch < of.leader_epoch && of.leader >= 0;
        let is_elected = is_elected && !self.empty.contains(&key);
        if is_elected && before.may_lack(of.leader) && self.may_any_lead(&key) {
            self.unclean.insert(key, of.leader_epoch);
        }
    }

    /// Returns whether an administrator has allowed an unclean election.
    fn may_any_lead(&self, key: &Key) -> bool {
        self.data_takes_any && self.data_topics.contains(&key.0) || self.asked.contains(key)
    }

    fn changed(&mut self, change: &PartitionChange) {
        let key = (change.topic_id, change.partition);
        let may_any_lead = self.may_any_lead(&key);
        let Some(of) = self.partitions.get_mut(&key) else { return };
        if let Some(leader) = change.leader {
            // One record can contain both changes, for example if the proposing leader's disk fails
            // meanwhile.
            let disk = self.disks.get(&leader).copied().unwrap_or_default();
            let joins = self.in_sync.contains(&(key, of.partition_epoch, leader, disk));
            of.leader_epoch += 1;
            // A replica that enters the ISR by election may lack records of the previous ISR.
            let alone = change.isr.as_ref().is_some_and(|isr| *isr == [leader]);
            let lacks = alone && !joins && of.may_lack(leader) && !self.empty.contains(&key);
            if lacks && may_any_lead {
                self.unclean.insert(key, of.leader_epoch);
            }
            if lacks && !self.asked.contains(&key) && of.is_empty_alone(leader) {
                self.mistake = Some(format!(
                    "{leader} is elected for {} with an empty log, and others of {:?} have one",
                    key.1, of.replicas
                ));
            }
        }
        of.apply(change);
    }

    /// Returns an error if an election was invalid.
    pub(super) fn take_mistake(&mut self) -> Result<(), String> {
        self.mistake.take().map_or(Ok(()), Err)
    }

    /// The last epoch up to this one that began with an unclean election.
    pub(super) fn unclean_up_to(&self, key: &Key, epoch: i32) -> Option<i32> {
        self.unclean.get(key).copied().filter(|unclean| *unclean <= epoch)
    }

    pub(super) fn unclean_count(&self) -> u32 {
        self.unclean.len() as u32
    }
}
