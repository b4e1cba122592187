//! `SchemaRegistry`: the instances of a schema registry.

use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::common::{LocalRef, Resources, one};
use crate::condition::Condition;
use crate::pod::PodSettings;
use crate::rules::{fixed, fixed_ref, workload_name};

/// Port of the REST API, in the pods and in their Service.
pub const PORT: u16 = 8081;

/// Returns the Service name for the SchemaRegistry `name`. Clients in its namespace use
/// `http://SERVICE:8081`.
#[must_use]
pub fn service_name(name: &str) -> String {
    format!("{name}-registry")
}

/// Desired state of the schema registry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, CustomResource, KubeSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[kube(
    group = "vltava.dev",
    version = "v1alpha1",
    kind = "SchemaRegistry",
    plural = "schemaregistries",
    namespaced,
    status = "SchemaRegistryStatus",
    derive = "PartialEq",
    shortname = "vsr",
    category = "vltava",
    doc = "A schema registry with Confluent's REST API, at http://NAME-registry:8081. Deleting it stops the instances; the schemas stay in their topic.",
    scale(
        spec_replicas_path = ".spec.replicas",
        status_replicas_path = ".status.replicas",
        label_selector_path = ".status.selector"
    ),
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether all instances are ready and match the spec."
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
        description = "Cluster that keeps the schemas."
    ),
    printcolumn(
        name = "Instances",
        type_ = "integer",
        json_path = ".spec.replicas",
        description = "Desired number of instances."
    ),
    printcolumn(
        name = "Up",
        type_ = "integer",
        json_path = ".status.readyReplicas",
        description = "Instances that are ready."
    ),
    printcolumn(
        name = "REST",
        type_ = "string",
        json_path = ".status.url",
        description = "Address of the REST API.",
        priority = 1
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
#[kube(validation = workload_name("SchemaRegistry"))]
#[kube(validation = fixed_ref("selector", "clusterRef", "clusterRef cannot be changed once the instances exist: the schemas live in the cluster; create another SchemaRegistry instead"))]
#[kube(validation = fixed("selector", "config", "self.spec.config.kafkastore__dot__topic == oldSelf.spec.config.kafkastore__dot__topic", "kafkastore.topic cannot be changed once the instances exist: ids in records would refer to \
 other schemas; create another SchemaRegistry instead"))]
#[kube(validation = Rule::new("size(self.metadata.name) <= 40").message("the name of a SchemaRegistry has at most 40 characters: the names of its pods and Services are derived from it"))]
pub struct SchemaRegistrySpec {
    /// Cluster that stores the schemas.
    pub cluster_ref: LocalRef,
    /// Number of instances. All serve requests, and followers forward writes to the leader.
    #[serde(default = "one")]
    #[schemars(range(min = 1, max = 100))]
    pub replicas: i32,
    /// Configuration, using Confluent Schema Registry keys. Changes trigger a rolling restart.
    #[serde(default)]
    pub config: SchemaRegistryConfig,
    /// Container image of the instances. Default: the operator's default image at the time they
    /// were created, so upgrading the operator does not restart them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// CPU and memory of each instance. Default: requests of 50m and 64Mi, and a 512Mi memory
    /// limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<Resources>,
    /// Labels, placement and other settings of the pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<PodSettings>,
}

/// The settings of a schema registry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct SchemaRegistryConfig {
    /// Topic that stores the schemas. Created if missing.
    #[serde(rename = "kafkastore.topic")]
    #[schemars(length(min = 1, max = 249), regex(pattern = r"^[a-zA-Z0-9._-]+$"))]
    pub topic: String,
    /// Replication factor for creating the schemas topic. Default: 3, or the number of brokers if
    /// lower.
    #[serde(
        rename = "kafkastore.topic.replication.factor",
        skip_serializing_if = "Option::is_none"
    )]
    #[schemars(with = "Option<i32>", range(min = 1, max = 32767))]
    pub replication_factor: Option<i16>,
    /// Group in which the instances elect their leader. A second registry in a cluster needs its
    /// own topic and its own group.
    #[serde(rename = "schema.registry.group.id")]
    #[schemars(length(min = 1, max = 249), regex(pattern = r"^[a-zA-Z0-9._-]+$"))]
    pub group_id: String,
    /// Compatibility level until `PUT /config` sets one: `NONE`, `BACKWARD`, `FORWARD` or `FULL`,
    /// the last three also with `_TRANSITIVE`.
    #[serde(rename = "schema.compatibility.level")]
    #[schemars(regex(pattern = r"(?i)^(NONE|(BACKWARD|FORWARD|FULL)(_TRANSITIVE)?)$"))]
    pub compatibility: String,
}

impl Default for SchemaRegistryConfig {
    fn default() -> Self {
        Self {
            topic: "_schemas".to_owned(),
            replication_factor: None,
            group_id: "schema-registry".to_owned(),
            compatibility: "BACKWARD".to_owned(),
        }
    }
}

/// Observed state of the schema registry.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SchemaRegistryStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// `Ready`, `Reconciling` and `Stalled`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Address of the REST API inside Kubernetes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Current number of instances.
    #[serde(default)]
    pub replicas: i32,
    /// Number of ready instances.
    #[serde(default)]
    pub ready_replicas: i32,
    /// Label selector of the instances' pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selector: Option<String>,
}
