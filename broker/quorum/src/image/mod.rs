//! The metadata image: cluster state at an offset of the metadata log.

mod acls;
mod archive;
mod credentials;
mod endpoints;
mod hosting;
mod quotas;
mod tables;
mod tokens;
mod topics;

use std::collections::BTreeMap;
use std::sync::Arc;

use protocol::{Str, Uuid};
use thiserror::Error;

pub use acls::AclsImage;
pub(crate) use archive::is_restorable;
#[doc(hidden)]
pub use archive::{
    DEMOTION_KEY, FIRST_PRODUCER_ID_KEY, RESTORING_PREFIX, STANDBY_KEY, TIERING_CONFIG,
};
pub use credentials::CredentialsImage;
pub use endpoints::{Endpoint, EndpointsImage};
pub use quotas::QuotasImage;
pub use tokens::TokensImage;
pub(crate) use topics::effective_min_isr;
pub use topics::{PartitionImage, TopicChange, TopicImage, TopicsImage};

use self::tables::Tables;
use crate::record::{BrokerChange, BrokerRecord, ConfigResource, MetadataRecord, PartitionRecord};
use crate::table::Table;

/// Dynamic configs of one resource: Kafka's key → value.
pub type ConfigMap = BTreeMap<String, String>;

/// The state built from all applied records. Cloning only bumps a few reference counts.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct MetadataImage {
    offset: u64,
    topics: Arc<TopicsImage>,
    brokers: Arc<BTreeMap<i32, Arc<BrokerImage>>>,
    /// Configs of brokers and groups; a topic's configs are in its [`TopicImage`].
    configs: Arc<BTreeMap<ConfigResource, Arc<ConfigMap>>>,
    features: Arc<BTreeMap<String, i16>>,
    tables: Tables,
    next_producer_id: i64,
    next_broker_epoch: i64,
}

/// A registered broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BrokerImage {
    /// Node id.
    pub id: i32,
    /// Epoch of its registration.
    pub epoch: i64,
    /// The advertised host.
    pub host: Str,
    /// The advertised port.
    pub port: u16,
    /// Failure domain.
    pub rack: Option<Str>,
    /// Whether the broker is excluded from leadership.
    pub fenced: bool,
    /// Identifies this run of the broker process.
    pub incarnation_id: Uuid,
    /// The id of the broker's data directory.
    pub directory_id: Uuid,
    /// Whether the broker is shutting down.
    pub in_controlled_shutdown: bool,
    /// Whether its log directory is full or has failed (KIP-858).
    pub log_dir_offline: bool,
    /// The oldest stored epoch that implies no data loss. Later registrations were never unfenced,
    /// and the broker may have died before persisting them.
    pub whole_since: i64,
    /// The maximum supported feature levels. Empty if registered by an earlier version.
    pub features: Arc<BTreeMap<String, i16>>,
}

/// A record that contradicts the image, due to corruption or an incompatible version.
#[derive(Debug, Error, PartialEq, Eq)]
pub enum ApplyError {
    #[error("topic {0} does not exist")]
    UnknownTopic(Uuid),
    #[error("topic `{0}` does not exist")]
    UnknownTopicName(String),
    #[error("topic `{0}` already exists")]
    DuplicateTopic(String),
    /// Partitions must be added in order, starting at 0.
    #[error("topic {topic_id} has {have} partitions, partition {partition} is out of order")]
    PartitionOutOfOrder {
        topic_id: Uuid,
        partition: i32,
        /// The current partition count.
        have: usize,
    },
    #[error("topic {0} has no partition {1}")]
    UnknownPartition(Uuid, i32),
    #[error("broker {0} is not registered with epoch {1}")]
    UnknownBroker(i32, i64),
}

impl MetadataImage {
    /// Returns the number of records applied since cluster creation.
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Returns all topics.
    pub fn topics(&self) -> &TopicsImage {
        &self.topics
    }

    /// Looks up a topic by name.
    pub fn topic(&self, name: &str) -> Option<&Arc<TopicImage>> {
        self.topics.by_name(name)
    }

    /// Looks up a topic by id.
    pub fn topic_by_id(&self, id: &Uuid) -> Option<&Arc<TopicImage>> {
        self.topics.by_id(id)
    }

    /// Returns a partition's state.
    pub fn partition(&self, topic: &str, partition: i32) -> Option<&PartitionImage> {
        self.topic(topic)?.partition(partition)
    }

    /// Returns all registered brokers, ordered by node id.
    pub fn brokers(&self) -> impl ExactSizeIterator<Item = &Arc<BrokerImage>> {
        self.brokers.values()
    }

    /// Looks up a registered broker.
    pub fn broker(&self, id: i32) -> Option<&Arc<BrokerImage>> {
        self.brokers.get(&id)
    }

    /// Returns whether a broker is registered and may lead.
    pub fn is_active(&self, broker: i32) -> bool {
        self.broker(broker).is_some_and(|broker| broker.is_active())
    }

    /// Returns a resource's dynamic configs, if any.
    pub fn configs(&self, resource: &ConfigResource) -> Option<&ConfigMap> {
        match resource {
            ConfigResource::Topic(name) => self.topic(name).map(|topic| &*topic.configs),
            other => self.configs.get(other).map(|map| &**map),
        }
    }

    /// Returns the non-topic resources that have dynamic configs.
    pub fn configured_resources(&self) -> impl Iterator<Item = &ConfigResource> {
        self.configs.keys()
    }

    /// Returns the finalized feature levels.
    pub fn features(&self) -> &BTreeMap<String, i16> {
        &self.features
    }

    /// Returns a feature's finalized level, or 0 if disabled.
    pub fn feature_level(&self, name: &str) -> i16 {
        self.features.get(name).copied().unwrap_or(0)
    }

    /// Returns the first unallocated producer id.
    pub fn next_producer_id(&self) -> i64 {
        self.next_producer_id
    }

    /// Returns the epoch for the next broker registration.
    pub fn next_broker_epoch(&self) -> i64 {
        self.next_broker_epoch
    }

    /// Returns a copy of the image with `records` applied in order.
    ///
    /// # Errors
    /// If a record contradicts the image.
    pub fn with(&self, records: &[MetadataRecord]) -> Result<MetadataImage, ApplyError> {
        let mut next = self.clone();
        for record in records {
            next.apply(record)?;
        }
        Ok(next)
    }

    /// Applies one record.
    ///
    /// # Errors
    /// If the record contradicts the image, which is left unchanged.
    pub fn apply(&mut self, record: &MetadataRecord) -> Result<(), ApplyError> {
        match record {
            MetadataRecord::Topic { name, topic_id } => {
                Arc::make_mut(&mut self.topics).add(name, *topic_id)?;
            }
            MetadataRecord::Partition(partition) => {
                Arc::make_mut(&mut self.topics).add_partition(partition)?;
            }
            MetadataRecord::PartitionChange(change) => {
                Arc::make_mut(&mut self.topics).change_partition(change)?;
            }
            MetadataRecord::RemoveTopic { topic_id } => {
                Arc::make_mut(&mut self.topics).remove(topic_id)?;
            }
            MetadataRecord::Config { resource: ConfigResource::Topic(name), key, value } => {
                Arc::make_mut(&mut self.topics).configure(name, key, value.as_deref())?;
            }
            MetadataRecord::Config { resource, key, value }
                if let Some(table) = Table::of(resource) =>
            {
                self.tables.apply(table, key, value.as_deref());
            }
            MetadataRecord::Config { resource, key, value } => {
                let configs = Arc::make_mut(&mut self.configs);
                let map = Arc::make_mut(configs.entry(resource.clone()).or_default());
                match value {
                    Some(value) => map.insert(key.clone(), value.clone()),
                    None => map.remove(key),
                };
                if map.is_empty() {
                    configs.remove(resource);
                }
            }
            MetadataRecord::RegisterBroker(broker) => {
                self.next_broker_epoch = self.next_broker_epoch.max(broker.broker_epoch + 1);
                Arc::make_mut(&mut self.brokers)
                    .insert(broker.broker_id, Arc::new(BrokerImage::of(broker)));
            }
            MetadataRecord::UnregisterBroker { broker_id } => {
                Arc::make_mut(&mut self.brokers).remove(broker_id);
            }
            MetadataRecord::BrokerChange(change) => self.change_broker(change)?,
            MetadataRecord::ProducerIds { next_producer_id } => {
                self.next_producer_id = self.next_producer_id.max(*next_producer_id);
            }
            MetadataRecord::FeatureLevel { name, level } => {
                let features = Arc::make_mut(&mut self.features);
                match level {
                    0 => features.remove(name),
                    level => features.insert(name.clone(), *level),
                };
            }
            // Raft control records occupy an offset but are tracked by the log (see `crate::raft`).
            MetadataRecord::LeaderChange { .. } | MetadataRecord::Voters { .. } => {}
        }
        self.offset += 1;
        Ok(())
    }

    fn change_broker(&mut self, change: &BrokerChange) -> Result<(), ApplyError> {
        let unknown = ApplyError::UnknownBroker(change.broker_id, change.broker_epoch);
        let brokers = Arc::make_mut(&mut self.brokers);
        let broker = brokers.get_mut(&change.broker_id).map(Arc::make_mut);
        let broker = broker.filter(|b| b.epoch == change.broker_epoch).ok_or(unknown)?;
        broker.fenced = change.fenced.unwrap_or(broker.fenced);
        if !broker.fenced {
            broker.whole_since = broker.epoch;
        }
        broker.in_controlled_shutdown =
            change.in_controlled_shutdown.unwrap_or(broker.in_controlled_shutdown);
        broker.log_dir_offline = change.log_dir_offline.unwrap_or(broker.log_dir_offline);
        Ok(())
    }

    /// Returns the records that rebuild this image, for a snapshot.
    pub fn to_records(&self) -> Vec<MetadataRecord> {
        let mut records = Vec::new();
        for (name, level) in self.features.iter() {
            records.push(MetadataRecord::FeatureLevel { name: name.clone(), level: *level });
        }
        for broker in self.brokers.values() {
            records.push(MetadataRecord::RegisterBroker(broker.to_record()));
        }
        for topic in self.topics.iter() {
            topic.to_records(&mut records);
        }
        for (resource, map) in self.configs.iter() {
            for (key, value) in &**map {
                records.push(MetadataRecord::Config {
                    resource: resource.clone(),
                    key: key.clone(),
                    value: Some(value.clone()),
                });
            }
        }
        self.tables.to_records(&mut records);
        if self.next_producer_id > 0 {
            records.push(MetadataRecord::ProducerIds { next_producer_id: self.next_producer_id });
        }
        records
    }

    /// Restores a snapshot. `offset` and `next_broker_epoch` cannot be derived from the records.
    pub(crate) fn from_snapshot(
        offset: u64,
        next_broker_epoch: i64,
        records: &[MetadataRecord],
    ) -> Result<MetadataImage, ApplyError> {
        let mut image = MetadataImage::default().with(records)?;
        image.offset = offset;
        image.next_broker_epoch = image.next_broker_epoch.max(next_broker_epoch);
        Ok(image)
    }
}

impl BrokerImage {
    fn of(record: &BrokerRecord) -> Self {
        Self {
            id: record.broker_id,
            epoch: record.broker_epoch,
            host: Str::copy(&record.host),
            port: record.port,
            rack: record.rack.as_deref().map(Str::copy),
            fenced: record.fenced,
            incarnation_id: record.incarnation_id,
            directory_id: record.directory_id,
            in_controlled_shutdown: record.in_controlled_shutdown,
            log_dir_offline: record.log_dir_offline,
            whole_since: record.whole_since.unwrap_or(record.broker_epoch),
            features: Arc::new(record.features.clone()),
        }
    }

    fn to_record(&self) -> BrokerRecord {
        BrokerRecord {
            broker_id: self.id,
            broker_epoch: self.epoch,
            host: self.host.to_string(),
            port: self.port,
            rack: self.rack.as_ref().map(Str::to_string),
            fenced: self.fenced,
            incarnation_id: self.incarnation_id,
            directory_id: self.directory_id,
            in_controlled_shutdown: self.in_controlled_shutdown,
            log_dir_offline: self.log_dir_offline,
            whole_since: (self.whole_since != self.epoch).then_some(self.whole_since),
            features: (*self.features).clone(),
        }
    }

    /// Returns whether the broker may lead and be in an ISR.
    pub fn is_active(&self) -> bool {
        self.is_readable() && !self.log_dir_offline
    }

    /// Returns whether the broker can serve reads, and so lead as a last resort even if it cannot
    /// write.
    pub fn is_readable(&self) -> bool {
        !self.fenced && !self.in_controlled_shutdown
    }
}

impl PartitionImage {
    fn of(record: &PartitionRecord) -> Self {
        Self {
            replicas: record.replicas.as_slice().into(),
            isr: record.isr.as_slice().into(),
            leader: record.leader,
            leader_epoch: record.leader_epoch,
            partition_epoch: record.partition_epoch,
            elr: record.elr.as_slice().into(),
            last_known_elr: record.last_known_elr.as_slice().into(),
            emptied_replicas: record.emptied_replicas.as_slice().into(),
            adding_replicas: record.adding_replicas.as_slice().into(),
            removing_replicas: record.removing_replicas.as_slice().into(),
        }
    }
}

#[cfg(test)]
mod tests;
