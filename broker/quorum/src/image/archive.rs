//! The parts of the metadata that concern the archive.

use protocol::Uuid;

use super::{MetadataImage, TopicImage};
use crate::record::{ConfigResource, MetadataRecord};
use crate::table::Table;

/// Precedes a topic id in the key of the archive row that exists while the topic is being restored.
pub const RESTORING_PREFIX: &str = "topic/";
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

    /// Returns the configs, ACLs, credentials, quotas and the next producer id. It omits everything
    /// that names a broker, since a restored cluster has other brokers.
    #[doc(hidden)]
    pub fn restorable_records(&self) -> Vec<MetadataRecord> {
        let is_restorable = |record: &MetadataRecord| match record {
            MetadataRecord::Config { resource, key, .. } => match (Table::of(resource), resource) {
                (Some(table), _) => !matches!(table, Table::Endpoints | Table::Archive),
                (None, ConfigResource::Broker(Some(_))) => false,
                (None, _) => !key.ends_with(".replication.throttled.replicas"),
            },
            record => matches!(record, MetadataRecord::ProducerIds { .. }),
        };
        self.to_records().into_iter().filter(is_restorable).collect()
    }
}
