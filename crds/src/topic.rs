//! `Topic`: a topic of a cluster.

use std::collections::BTreeMap;

use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::common::{LocalRef, one};
#[allow(deprecated)]
pub use crate::compat::topic::CLUSTER_TOPICS;
use crate::condition::Condition;
use crate::config;
use crate::rules::{fixed, fixed_ref, fixed_text};

/// Maximum number of partitions per topic.
pub const MAX_PARTITIONS: i32 = 100_000;

/// Annotation: allows a topic with keyed records to grow to this number of partitions.
pub const CONFIRM_PARTITIONS: &str = "vltava.dev/confirm-partitions";
/// Annotation: `true` allows the topic to be deleted together with many others.
pub const CONFIRM_DELETION: &str = "vltava.dev/confirm-deletion";

/// Broker-managed internal topics and their replication factor configs.
pub const INTERNAL_TOPICS: &[(&str, &str)] = &[
    ("__consumer_offsets", "offsets.topic.replication.factor"),
    ("__transaction_state", "transaction.state.log.replication.factor"),
    ("__share_group_state", "share.coordinator.state.topic.replication.factor"),
];

/// Returns the replication factor config of a topic in [`INTERNAL_TOPICS`], or `None` for other
/// topics.
#[must_use]
pub fn cluster_topic_config(topic: &str) -> Option<&'static str> {
    INTERNAL_TOPICS.iter().find(|(name, _)| *name == topic).map(|(_, config)| *config)
}

/// Desired state of the topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, CustomResource, KubeSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[kube(
    group = "vltava.dev",
    version = "v1alpha1",
    kind = "Topic",
    namespaced,
    status = "TopicStatus",
    derive = "PartialEq",
    shortname = "vt",
    category = "vltava",
    doc = "A topic of a Cluster. The operator creates it, adds partitions and reconciles its \
     configuration. Deleting this object retains the topic, unless `deletionPolicy` specifies \
     otherwise.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether the topic matches the spec."
    ),
    printcolumn(
        name = "Status",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].reason",
        description = "Reason of the Ready condition."
    ),
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name",
        description = "Cluster that holds the topic."
    ),
    printcolumn(
        name = "Partitions",
        type_ = "integer",
        json_path = ".status.partitions",
        description = "Partitions that the topic has."
    ),
    printcolumn(
        name = "Replicas",
        type_ = "integer",
        json_path = ".status.replicas",
        description = "Replicas of each partition."
    ),
    printcolumn(
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp",
        description = "Time since the object was created."
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        description = "Message of the Ready condition."
    )
)]
#[kube(validation = fixed_ref("topicId", "clusterRef", "clusterRef cannot be changed once the topic exists: a topic cannot move between clusters; create another Topic instead"))]
#[kube(validation = fixed_text("topicId", "topicName", "topicName cannot be changed once the topic exists: Kafka cannot rename a topic; create another Topic instead"))]
#[kube(validation = fixed("topicId", "partitions", "self.spec.partitions >= oldSelf.spec.partitions || has(oldSelf.status.partitions) && self.spec.partitions >= oldSelf.status.partitions", "partitions cannot be reduced once the topic exists: Kafka cannot remove partitions from a topic; create another Topic with fewer partitions instead"))]
pub struct TopicSpec {
    /// Cluster that holds the topic.
    pub cluster_ref: LocalRef,
    /// Kafka topic name, for names that are not valid in Kubernetes. Default: the object's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 249), regex(pattern = r"^[a-zA-Z0-9._-]+$"))]
    #[x_kube(validation = Rule::new("self != '.' && self != '..'").message("topicName cannot be '.' or '..'"))]
    pub topic_name: Option<String>,
    /// Number of partitions. It cannot be reduced once the topic exists. Increasing it moves keys
    /// to other partitions, so a topic with keyed records also needs the annotation
    /// `vltava.dev/confirm-partitions` with the new number.
    #[serde(default = "one")]
    #[schemars(range(min = 1, max = 100_000))]
    pub partitions: i32,
    /// Replication factor. Default: the cluster's `default.replication.factor` when the topic is
    /// created. If that default later increases, the `Ready` message reports it. Changing this
    /// field adds replicas on the least used brokers and racks, or removes the least needed ones.
    /// Leaders do not change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub replicas: Option<i32>,
    /// Kafka topic configuration, such as `retention.ms` or `cleanup.policy`. Removing a key
    /// restores the cluster default.
    #[serde(
        default,
        skip_serializing_if = "BTreeMap::is_empty",
        deserialize_with = "config::deserialize"
    )]
    #[schemars(schema_with = "config::schema")]
    pub config: BTreeMap<String, String>,
    /// Policy applied when this object is deleted. `retain` keeps the topic. `delete` deletes the
    /// topic and its records after 20 seconds, unless another Topic object references it by then.
    /// If more than 10 are deleted together, each needs the annotation
    /// `vltava.dev/confirm-deletion=true`.
    #[serde(default)]
    pub deletion_policy: DeletionPolicy,
}

/// Topic configs that control retention and compaction.
const CLEANUP: [&str; 3] = ["cleanup.policy", "retention.ms", "retention.bytes"];

impl TopicSpec {
    /// Returns the topic's cleanup settings that `config` omits, as `key=value`. An adopted topic
    /// may belong to another program, such as a changelog, and clearing them could lose records.
    pub fn unnamed_cleanup(&self, found: &BTreeMap<String, String>) -> Vec<String> {
        let unnamed = CLEANUP.into_iter().filter(|key| !self.config.contains_key(*key));
        unnamed.filter_map(|key| Some(format!("{key}={}", found.get(key)?))).collect()
    }
}

/// Whether deleting an object also deletes the resource it manages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum DeletionPolicy {
    #[default]
    Retain,
    Delete,
}

/// Observed state of the topic.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TopicStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// `Ready`, `Reconciling` and `Stalled`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Name of the topic in Kafka.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic_name: Option<String>,
    /// Kafka topic ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic_id: Option<String>,
    /// Current number of partitions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<i32>,
    /// Current replication factor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replicas: Option<i32>,
    /// Progress of a replication factor change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reassignment: Option<TopicReassignment>,
}

/// Progress of a replication factor change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TopicReassignment {
    /// Target replication factor.
    pub replicas: i32,
    /// Number of partitions remaining.
    pub partitions_left: i64,
    /// Number of partitions currently moving.
    pub partitions_moving: i64,
    /// Upper bound on the bytes remaining to copy.
    pub bytes_left: i64,
}

impl Topic {
    /// Returns the Kafka topic name.
    #[must_use]
    pub fn kafka_name(&self) -> &str {
        match (&self.spec.topic_name, &self.metadata.name) {
            (Some(name), _) | (None, Some(name)) => name,
            (None, None) => "",
        }
    }
}
