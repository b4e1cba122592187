//! The parts of the metadata that concern the archive.

use protocol::Uuid;

use super::{MetadataImage, PartitionImage, TopicImage};
use crate::features::STANDBY_LEVEL;
use crate::record::{ConfigResource, MetadataRecord};
use crate::table::Table;

/// Precedes a topic id in the key of the archive row that exists while the topic is being restored.
pub const RESTORING_PREFIX: &str = "topic/";
/// The key of the archive row that exists until a standby's promotion has finished.
pub const STANDBY_KEY: &str = "standby";
/// The key of the archive row that exists while a primary is becoming a standby.
pub const DEMOTION_KEY: &str = "demotion";
/// The key of the archive row with [`MetadataImage::first_producer_id`].
pub const FIRST_PRODUCER_ID_KEY: &str = "first-producer-id";
pub const TIERING_CONFIG: &str = "remote.storage.enable";

impl TopicImage {
    #[doc(hidden)]
    pub fn is_tiered(&self) -> bool {
        self.configs.get(TIERING_CONFIG).is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
    }
}

impl MetadataImage {
    #[doc(hidden)]
    pub fn is_restoring(&self, topic: &Uuid) -> bool {
        let rows = self.archive_rows();
        !rows.is_empty() && rows.contains_key(&format!("{RESTORING_PREFIX}{topic}"))
    }

    /// Returns whether every broker must be able to read the archive.
    #[doc(hidden)]
    pub fn needs_archive(&self) -> bool {
        self.topics().iter().any(|topic| topic.is_tiered() || self.is_restoring(&topic.id))
    }

    /// Returns the level of `archive.version` that every broker must support.
    #[doc(hidden)]
    pub fn required_archive_level(&self) -> i16 {
        if self.is_read_only() { STANDBY_LEVEL } else { self.needs_archive().into() }
    }

    /// Returns whether the cluster is a standby, including one that is being promoted.
    #[doc(hidden)]
    pub fn is_standby(&self) -> bool {
        self.archive_rows().contains_key(STANDBY_KEY)
    }

    /// Returns whether the cluster is not the primary, and so rejects changes of its data and settings.
    #[doc(hidden)]
    pub fn is_read_only(&self) -> bool {
        self.is_standby() || self.archive_rows().contains_key(DEMOTION_KEY)
    }

    /// Returns whether the partition has no leader because its replicas follow the archive.
    #[doc(hidden)]
    pub fn is_followed(&self, partition: &PartitionImage) -> bool {
        let candidates = [&partition.isr, &partition.elr, &partition.last_known_elr];
        partition.leader < 0 && candidates.iter().all(|ids| ids.is_empty()) && self.is_standby()
    }

    /// Returns the first producer id since the cluster's last promotion, if it had one.
    #[doc(hidden)]
    pub fn first_producer_id(&self) -> Option<i64> {
        self.archive_rows().get(FIRST_PRODUCER_ID_KEY)?.as_i64()
    }

    /// Returns whether `record` changes something that a restore point has.
    #[doc(hidden)]
    pub fn is_archived(record: &MetadataRecord) -> bool {
        let changes_topics = matches!(
            record,
            MetadataRecord::Topic { .. }
                | MetadataRecord::Partition(_)
                | MetadataRecord::RemoveTopic { .. }
        );
        changes_topics || is_restorable(record)
    }

    /// Returns the configs, ACLs, credentials, quotas and the next producer id. It omits everything
    /// that names a broker, since a restored cluster has other brokers.
    #[doc(hidden)]
    pub fn restorable_records(&self) -> Vec<MetadataRecord> {
        self.to_records().into_iter().filter(is_restorable).collect()
    }
}

pub(crate) fn is_restorable(record: &MetadataRecord) -> bool {
    match record {
        MetadataRecord::Config { resource, key, .. } => match (Table::of(resource), resource) {
            (Some(table), _) => !matches!(table, Table::Endpoints | Table::Archive),
            (None, ConfigResource::Broker(Some(_))) => false,
            (None, _) => !key.ends_with(".replication.throttled.replicas"),
        },
        record => matches!(record, MetadataRecord::ProducerIds { .. }),
    }
}
