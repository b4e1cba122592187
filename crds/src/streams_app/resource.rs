//! The resource: an [`AppSpec`], and where its workers run.

use app_spec::{AppSpec, AppTest, Pipeline, Processing, SchemaRegistry, Source, Table};
use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use super::StreamsAppStatus;
use crate::common::{LocalRef, Resources, Storage, one};
use crate::pod::PodSettings;
use crate::user::access::Access;

/// Annotation: each new value stops the workers, deletes the application's state and offsets, and starts them again, once.
pub const RESET: &str = "vltava.dev/reset";
/// The key of `schemaRegistry.credentialsSecret`. No spec can choose another, so an application gets nothing of other Secrets.
pub const USER_INFO_KEY: &str = "basic.auth.user.info";
/// The environment variable in which workers find the value of [`USER_INFO_KEY`].
pub const USER_INFO_VARIABLE: &str = "VLTAVA_SCHEMA_REGISTRY_USER_INFO";

super::kind::streams_app! {
    /// What the application should be.
    #[derive(KubeSchema)]
    #[x_kube(validation = Rule::new("has(self.image) && (!has(self.pipelines) || size(self.pipelines) == 0) || has(self.sources) && size(self.sources) > 0 || has(self.tables) && size(self.tables) > 0").message("an application needs input: give it sources or tables"))]
    #[x_kube(validation = Rule::new("has(self.pipelines) && size(self.pipelines) > 0 || has(self.image) && !has(self.sources) && !has(self.tables) && !has(self.processing) && !has(self.tests)").message("an application has pipelines, or else an image with a built-in topology and no sources, \
     tables, processing or tests"))]
    #[non_exhaustive]
    pub struct StreamsAppSpec {
        /// Cluster that the application reads and writes.
        pub cluster_ref: LocalRef,
        /// Kafka Streams' `application.id`: the group of the workers and the prefix of internal topics. Default: the
        /// object's name.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 1, max = 200), regex(pattern = r"^[a-zA-Z0-9._-]+$"))]
        pub application_id: Option<String>,
        /// Number of workers. Partitions are shared out among them.
        #[serde(default = "one")]
        #[schemars(range(min = 1, max = 1000))]
        pub replicas: i32,
        /// How records are processed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub processing: Option<Processing>,
        /// Where the schemas of keys and values in `avro`, `protobuf` or `jsonSchema` are.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub schema_registry: Option<SchemaRegistry>,
        /// Topics that are read as streams of records.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 64), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
        pub sources: Vec<Source>,
        /// Topics that are read as tables: the latest value of each key.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 64), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
        pub tables: Vec<Table>,
        /// What is done with them, step by step. Without pipelines, the workers run the topology that is built into `image`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 64), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
        pub pipelines: Vec<Pipeline>,
        /// Tests that the application must pass; `vltava app test` runs them without a broker.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 64), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
        pub tests: Vec<AppTest>,
        /// Rights on a protected cluster, beside those that sources, tables and pipelines need: for a topology that is built into `image`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub access: Option<Access>,
        /// Volume of each worker, for state. State is also in changelog topics, so a lost volume costs time only.
        #[serde(default)]
        pub storage: Storage,
        /// Container image of the workers. Default: the image that the operator was installed with when the
        /// workers were created, or last restarted for an edit of what they compute; an upgrade of the operator does not change it and so restarts nothing. An image that
        /// was written here and is taken away again gives way to the one that the operator is installed with by then.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 1, max = 512))]
        pub image: Option<String>,
        /// CPU and memory of each worker. Default: 100m and 128Mi are requested, 1Gi is the limit.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub resources: Option<Resources>,
        /// Labels, placement and other settings of the pods.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub pod: Option<PodSettings>,
    }
}

impl StreamsAppSpec {
    /// Whether the topology is built into the image, and not declared here.
    pub fn has_own_topology(&self) -> bool {
        self.image.is_some() && self.pipelines.is_empty()
    }

    /// What the application reads, does and writes.
    pub fn app(&self) -> AppSpec {
        let mut app = AppSpec::default();
        app.processing.clone_from(&self.processing);
        app.schema_registry.clone_from(&self.schema_registry);
        app.sources.clone_from(&self.sources);
        app.tables.clone_from(&self.tables);
        app.pipelines.clone_from(&self.pipelines);
        app.tests.clone_from(&self.tests);
        app
    }

    /// Every topic that the application reads or writes by name, without its internal ones.
    pub fn topics(&self) -> impl Iterator<Item = &str> {
        let sources = self.sources.iter().map(|source| &*source.topic);
        let tables = self.tables.iter().map(|table| &*table.topic);
        let sinks = self.pipelines.iter().flat_map(|p| &p.to).flat_map(|to| to.topics());
        let letters = self.processing.iter().filter_map(|p| p.dead_letter_topic.as_deref());
        sources.chain(tables).chain(sinks.map(|(_, topic)| topic)).chain(letters)
    }
}
