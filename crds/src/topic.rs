//! `Topic`: a topic of a cluster.

use std::collections::BTreeMap;

use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::common::{LocalRef, one};
use crate::condition::Condition;
use crate::config;
use crate::rules::{fixed, fixed_ref, fixed_text};

/// Most partitions that one topic may have.
pub const MAX_PARTITIONS: i32 = 100_000;

/// Topics that a cluster makes and looks after itself, each with the broker config that says how many replicas it has.
pub const CLUSTER_TOPICS: [(&str, &str); 2] = [
    // What consumer groups have committed.
    ("__consumer_offsets", "offsets.topic.replication.factor"),
    // How far transactions are.
    ("__transaction_state", "transaction.state.log.replication.factor"),
];

/// The broker config that says how many replicas a topic of [`CLUSTER_TOPICS`] has; `None` for any other topic.
#[must_use]
pub fn cluster_topic_config(topic: &str) -> Option<&'static str> {
    CLUSTER_TOPICS.iter().find(|(name, _)| *name == topic).map(|(_, config)| *config)
}

/// What the topic should be.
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
#[kube(validation = fixed("topicId", "partitions", "self.spec.partitions >= oldSelf.spec.partitions", "partitions cannot be reduced once the topic exists: Kafka cannot remove partitions from a topic; create another Topic with fewer partitions instead"))]
pub struct TopicSpec {
    /// Cluster that holds the topic.
    pub cluster_ref: LocalRef,
    /// Name of the topic in Kafka, where it cannot be a Kubernetes name. Default: the object's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 249), regex(pattern = r"^[a-zA-Z0-9._-]+$"))]
    #[x_kube(validation = Rule::new("self != '.' && self != '..'").message("topicName cannot be '.' or '..'"))]
    pub topic_name: Option<String>,
    /// Number of partitions. It may grow; records with the same key may then go to another partition than
    /// before. Once the topic exists it cannot be reduced.
    #[serde(default = "one")]
    #[schemars(range(min = 1, max = 100_000))]
    pub partitions: i32,
    /// Number of replicas of each partition. Default: the cluster's `default.replication.factor` when the topic is created;
    /// where that is more by now, as after a cluster has grown, the message of `Ready` says so. It may change: replicas
    /// are added where their brokers and racks are fewest, or those taken away that are missed least; leaders stay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub replicas: Option<i32>,
    /// Topic configuration, by Kafka's keys, such as `retention.ms` or `cleanup.policy`. A key that is taken
    /// away goes back to the cluster's default.
    #[serde(
        default,
        skip_serializing_if = "BTreeMap::is_empty",
        deserialize_with = "config::deserialize"
    )]
    #[schemars(schema_with = "config::schema")]
    pub config: BTreeMap<String, String>,
    /// What happens to the topic and its records when this object is deleted: `retain` leaves them, `delete`
    /// removes them 20 seconds later, unless another Topic object names the same topic by then.
    #[serde(default)]
    pub deletion_policy: DeletionPolicy,
}

/// Kafka's keys for which records go: those past their time or size (`delete`), or those with a newer one of their key (`compact`).
const CLEANUP: [&str; 3] = ["cleanup.policy", "retention.ms", "retention.bytes"];

impl TopicSpec {
    /// Those settings of a topic that decide which records go and that `config` does not name, as `key=value`. A topic that an object
    /// takes over may be another program's, such as a changelog, and to clear one of these may be to lose records.
    pub fn unnamed_cleanup(&self, found: &BTreeMap<String, String>) -> Vec<String> {
        let unnamed = CLEANUP.into_iter().filter(|key| !self.config.contains_key(*key));
        unnamed.filter_map(|key| Some(format!("{key}={}", found.get(key)?))).collect()
    }
}

/// What happens to what an object stands for when the object is deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum DeletionPolicy {
    #[default]
    Retain,
    Delete,
}

/// What the topic is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TopicStatus {
    /// The `metadata.generation` that this status speaks of.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// `Ready`, `Reconciling` and `Stalled`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Name of the topic in Kafka.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic_name: Option<String>,
    /// Kafka's id of the topic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic_id: Option<String>,
    /// Partitions that the topic has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<i32>,
    /// Replicas that each partition has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replicas: Option<i32>,
    /// How far a change of the number of replicas is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reassignment: Option<TopicReassignment>,
}

/// How far a change of the number of replicas is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TopicReassignment {
    /// Replicas that each partition is to have.
    pub replicas: i32,
    /// Partitions that do not have them yet.
    pub partitions_left: i64,
    /// Those of them that are being moved.
    pub partitions_moving: i64,
    /// Bytes that have still to be copied, at most.
    pub bytes_left: i64,
}

impl Topic {
    /// Name of the topic in Kafka.
    #[must_use]
    pub fn kafka_name(&self) -> &str {
        match (&self.spec.topic_name, &self.metadata.name) {
            (Some(name), _) | (None, Some(name)) => name,
            (None, None) => "",
        }
    }
}
