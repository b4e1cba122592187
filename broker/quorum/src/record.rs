//! The records of the metadata log.
//!
//! # On-disk format
//! Each frame holds a JSON array of records (see [`crate::log`] for length, checksum and version).
//! Metadata changes are rare, so size and speed matter less than extensibility and being readable
//! in an emergency. New fields must have `serde(default)`. An unknown record type is an error,
//! because a node must not ignore a change it cannot understand. Changes that older versions must
//! not misread need a new record type and, with several nodes, a feature level.

use std::collections::BTreeMap;

use protocol::Uuid;
use serde::{Deserialize, Serialize};

use crate::raft::Voter;
use crate::uuid_text;

/// One change of the cluster's metadata. Names follow Kafka's metadata records.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type")]
pub enum MetadataRecord {
    /// Creates a topic. Its partitions follow in the same frame.
    Topic {
        /// 1 to 249 characters of `[a-zA-Z0-9._-]`.
        name: String,
        /// Never zero, never used before.
        #[serde(with = "uuid_text")]
        topic_id: Uuid,
    },
    /// Creates a partition.
    Partition(PartitionRecord),
    /// Updates a partition. `None` fields are unchanged.
    PartitionChange(PartitionChange),
    /// Deletes a topic with its partitions and configs.
    RemoveTopic {
        /// The topic.
        #[serde(with = "uuid_text")]
        topic_id: Uuid,
    },
    /// A dynamic config was set (`value`) or went back to its default (`None`).
    Config {
        /// The configured resource.
        resource: ConfigResource,
        /// Kafka's key.
        key: String,
        /// The new value; `None` removes it.
        value: Option<String>,
    },
    /// A broker (re)started and may be given replicas.
    RegisterBroker(BrokerRecord),
    /// Removes a broker permanently.
    UnregisterBroker {
        /// Its node id.
        broker_id: i32,
    },
    /// Updates a broker's registration. `None` fields are unchanged.
    BrokerChange(BrokerChange),
    /// Allocates producer ids.
    ProducerIds {
        /// The first id that is still free.
        next_producer_id: i64,
    },
    /// A feature (`metadata.version`, `group.version`, …) is finalized at this level; 0 removes it.
    FeatureLevel {
        /// Kafka's feature name.
        name: String,
        /// Its level.
        level: i16,
    },
    /// Raft's no-op at the start of a leader epoch. It occupies an offset, and committing it
    /// commits all earlier records.
    LeaderChange {
        /// Node id of the leader.
        leader: i32,
        /// Its epoch.
        epoch: i32,
    },
    /// Sets the quorum's voters (KIP-853). It is alone in its frame and does not affect the image.
    Voters {
        /// All voters, by node id.
        voters: Vec<Voter>,
    },
}

/// The full state of a partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionRecord {
    /// Its topic.
    #[serde(with = "uuid_text")]
    pub topic_id: Uuid,
    /// Its index, from 0.
    pub partition: i32,
    /// Node ids, the preferred leader first.
    pub replicas: Vec<i32>,
    /// In-sync replicas.
    pub isr: Vec<i32>,
    /// Leader's node id, -1 when there is none.
    pub leader: i32,
    /// Incremented on every leader change.
    pub leader_epoch: i32,
    /// Incremented on every change.
    pub partition_epoch: i32,
    /// Eligible leader replicas (KIP-966): outside the ISR but holding all committed records.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub elr: Vec<i32>,
    /// The last eligible replicas, removed from `isr` and `elr` by an unclean shutdown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub last_known_elr: Vec<i32>,
    /// The subset of `replicas` that lost their log and have not caught up.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub emptied_replicas: Vec<i32>,
    /// The subset of `replicas` that a reassignment adds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub adding_replicas: Vec<i32>,
    /// The subset of `replicas` that a reassignment removes on completion.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removing_replicas: Vec<i32>,
}

/// A change of a partition: raises the partition epoch by one, and the leader epoch when `leader`
/// is given.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionChange {
    /// Its topic.
    #[serde(with = "uuid_text")]
    pub topic_id: Uuid,
    /// Its index.
    pub partition: i32,
    /// New in-sync replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub isr: Option<Vec<i32>>,
    /// New leader, -1 for none; given even when it is the same node but a new epoch is wanted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<i32>,
    /// New replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replicas: Option<Vec<i32>>,
    /// New eligible leader replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub elr: Option<Vec<i32>>,
    /// New last known eligible leader replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_known_elr: Option<Vec<i32>>,
    /// New replicas that have lost their log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub emptied_replicas: Option<Vec<i32>>,
    /// New replicas being added.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adding_replicas: Option<Vec<i32>>,
    /// New list of replicas being removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub removing_replicas: Option<Vec<i32>>,
}

impl PartitionChange {
    /// Creates an empty change.
    pub fn of(topic_id: Uuid, partition: i32) -> Self {
        Self { topic_id, partition, ..Self::default() }
    }
}

/// A broker's registration.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokerRecord {
    /// Node id, from 0.
    pub broker_id: i32,
    /// Increases with every registration in the cluster.
    pub broker_epoch: i64,
    /// The advertised host.
    pub host: String,
    /// The advertised port.
    pub port: u16,
    /// Failure domain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rack: Option<String>,
    /// Whether the broker is excluded from leadership.
    #[serde(default)]
    pub fenced: bool,
    /// Identifies this run of the process. Zero in records from early versions.
    #[serde(default, with = "uuid_text")]
    pub incarnation_id: Uuid,
    /// The data directory's id. Zero in records from early versions.
    #[serde(default, with = "uuid_text")]
    pub directory_id: Uuid,
    /// Whether the broker is shutting down and giving up its leaderships.
    #[serde(default)]
    pub in_controlled_shutdown: bool,
    /// The last unfenced epoch, which is the oldest stored epoch that implies no data loss.
    /// Defaults to this registration's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub whole_since: Option<i64>,
    /// Whether its log directory is read-only (KIP-858).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub log_dir_offline: bool,
    /// The maximum supported feature levels. Empty if registered by an earlier version.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub features: BTreeMap<String, i16>,
}

/// A change of a broker's registration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokerChange {
    /// Node id.
    pub broker_id: i32,
    /// The epoch of the registration to change.
    pub broker_epoch: i64,
    /// Whether it is excluded from leadership.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fenced: Option<bool>,
    /// Whether it is about to stop.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_controlled_shutdown: Option<bool>,
    /// Whether its log directory is unwritable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_dir_offline: Option<bool>,
}

/// A resource that has dynamic configs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "kind", content = "name", rename_all = "lowercase")]
pub enum ConfigResource {
    /// A topic by name.
    Topic(String),
    /// A broker by node id; `None` is the default of all brokers.
    Broker(Option<i32>),
    /// A consumer group by id.
    Group(String),
}

impl std::fmt::Display for ConfigResource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            ConfigResource::Topic(name) => write!(f, "topic {name}"),
            ConfigResource::Broker(Some(id)) => write!(f, "broker {id}"),
            ConfigResource::Broker(None) => f.write_str("the default of all brokers"),
            ConfigResource::Group(id) => write!(f, "group {id}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Existing data directories depend on this format. A change needs a new format version.
    #[test]
    fn on_disk_format_is_stable() {
        let id = Uuid(*b"0123456789abcdef");
        let table = [
            (
                MetadataRecord::Topic { name: "t".into(), topic_id: id },
                r#"{"type":"Topic","name":"t","topic_id":"MDEyMzQ1Njc4OWFiY2RlZg"}"#,
            ),
            (
                MetadataRecord::Partition(PartitionRecord {
                    topic_id: id,
                    partition: 0,
                    replicas: vec![1],
                    isr: vec![1],
                    leader: 1,
                    leader_epoch: 0,
                    partition_epoch: 0,
                    ..PartitionRecord::default()
                }),
                r#"{"type":"Partition","topic_id":"MDEyMzQ1Njc4OWFiY2RlZg","partition":0,"replicas":[1],"isr":[1],"leader":1,"leader_epoch":0,"partition_epoch":0}"#,
            ),
            (
                MetadataRecord::Config {
                    resource: ConfigResource::Broker(None),
                    key: "k".into(),
                    value: None,
                },
                r#"{"type":"Config","resource":{"kind":"broker","name":null},"key":"k","value":null}"#,
            ),
            (
                MetadataRecord::ProducerIds { next_producer_id: 1000 },
                r#"{"type":"ProducerIds","next_producer_id":1000}"#,
            ),
        ];
        for (record, text) in table {
            assert_eq!(serde_json::to_string(&record).unwrap(), text);
            assert_eq!(serde_json::from_str::<MetadataRecord>(text).unwrap(), record);
        }
    }

    #[test]
    fn unknown_record_is_an_error() {
        assert!(serde_json::from_str::<MetadataRecord>(r#"{"type":"Later","x":1}"#).is_err());
    }
}
