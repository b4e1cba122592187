//! The current resource types: an [`AppSpec`] and its worker settings.

use app_spec::{AppSpec, AppTest, Function, Pipeline, Processing, SchemaRegistry, Source, Table};
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::StreamsAppStatus;
use crate::autoscaling::Autoscaling;
use crate::common::{LocalRef, Resources, Storage, one};
use crate::pod::{PodPart, PodSettings};
use crate::user::access::Access;

/// Annotation: each new value stops the workers, deletes the application's state and offsets, and
/// starts them again, once.
pub const RESET: &str = "vltava.dev/reset";
/// The key read from `schemaRegistry.credentialsSecret`. It is fixed, so that an application cannot
/// read unrelated Secrets.
pub const USER_INFO_KEY: &str = "basic.auth.user.info";
/// The environment variable in which workers find the value of [`USER_INFO_KEY`].
pub const USER_INFO_VARIABLE: &str = "VLTAVA_SCHEMA_REGISTRY_USER_INFO";
/// The key read from a lookup's `credentialsSecret`. It is fixed, like [`USER_INFO_KEY`].
pub const LOOKUP_CREDENTIALS_KEY: &str = "lookup.credentials";

super::kind::streams_app! {
    /// Desired state of the application.
    #[derive(KubeSchema)]
    #[x_kube(validation = Rule::new("has(self.sql) || has(self.image) && (!has(self.pipelines) || size(self.pipelines) == 0) || has(self.sources) && size(self.sources) > 0 || has(self.tables) && size(self.tables) > 0").message("an application needs input: give it sources or tables"))]
    #[x_kube(validation = Rule::new("has(self.sql) || has(self.pipelines) && size(self.pipelines) > 0 || has(self.image) && !has(self.sources) && !has(self.tables) && !has(self.processing) && !has(self.tests)").message("an application has sql or pipelines, or else an image with a built-in topology and no sources, \
     tables, processing or tests"))]
    #[x_kube(validation = Rule::new("!has(self.runtime) || self.runtime != 'external' || has(self.image) && !has(self.sql) && !has(self.pipelines) && !has(self.schemaRegistry)").message("runtime: external runs your own program: set image, and remove sql, pipelines and schemaRegistry"))]
    #[x_kube(validation = Rule::new("!has(self.sql) || !has(self.sources) && !has(self.tables) && !has(self.pipelines)").message("sql replaces sources, tables and pipelines: remove them"))]
    #[x_kube(validation = Rule::new("!has(self.container) || has(self.runtime) && self.runtime == 'external'").message("container applies only to runtime: external"))]
    #[non_exhaustive]
    pub struct StreamsAppSpec {
        /// Cluster that the application reads and writes.
        pub cluster_ref: LocalRef,
        /// Implementation of the workers. `vltava`, the default, runs `sql`, `pipelines` or a
        /// topology written with Vltava's library. `external` runs `image` with its own command,
        /// such as a Java Kafka Streams application; list its topics in `access`. Immutable.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub runtime: Option<AppRuntime>,
        /// Kafka Streams' `application.id`: the group of the workers and the prefix of internal
        /// topics. Default: the object's name.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 1, max = 200), regex(pattern = r"^[a-zA-Z0-9._-]+$"))]
        pub application_id: Option<String>,
        /// Number of workers. Partitions are distributed among them. Zero stops the application
        /// and keeps its state. `vltava up` always runs one.
        #[serde(default = "one")]
        #[schemars(range(min = 0, max = 1000))]
        pub replicas: i32,
        /// Adjusts `replicas` to the lag, unless it is zero. Omit `replicas` from the manifest.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub autoscaling: Option<Autoscaling>,
        /// How records are processed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub processing: Option<Processing>,
        /// Schema registry for `avro`, `protobuf` and `jsonSchema` keys and values.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub schema_registry: Option<SchemaRegistry>,
        /// SQL statements that declare sources, tables, materialized views and sinks, in
        /// PostgreSQL's dialect. An alternative to `sources`, `tables` and `pipelines`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 1, max = 524_288))]
        pub sql: Option<String>,
        /// Topics that are read as streams of records.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 64), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
        pub sources: Vec<Source>,
        /// Topics that are read as tables: the latest value of each key.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 64), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
        pub tables: Vec<Table>,
        /// JavaScript functions that expressions can call.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 64), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
        pub functions: Vec<Function>,
        /// Processing pipelines. Without these or `sql`, the workers run the topology built into
        /// `image`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 64), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
        pub pipelines: Vec<Pipeline>,
        /// Tests that the application must pass; `vltava app test` runs them without a broker.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 64), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
        pub tests: Vec<AppTest>,
        /// Permissions on a secured cluster in addition to those derived from `sql`, sources,
        /// tables and pipelines. Use this for a topology built into `image`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub access: Option<Access>,
        /// State volume of each worker. A lost volume is restored from the changelog topics.
        #[serde(default)]
        pub storage: Storage,
        /// Container image of the workers. Default: the operator's default image at the time the
        /// workers were created or last restarted for a processing change, so upgrading the
        /// operator does not restart them. Removing this field switches to the operator's current
        /// default.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 1, max = 512))]
        pub image: Option<String>,
        /// Command, ports and probes of the container, for `runtime: external`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub container: Option<AppContainer>,
        /// CPU and memory of each worker. Default: requests of 100m and 128Mi, and a 1Gi memory
        /// limit.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub resources: Option<Resources>,
        /// Labels, placement and other settings of the pods.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub pod: Option<PodSettings>,
    }
}

/// Implementation of an application's workers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum AppRuntime {
    Vltava,
    External,
}

/// Settings of an external application's container.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct AppContainer {
    /// Replaces the image's entry point.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128))]
    pub command: Vec<String>,
    /// Replaces the image's arguments. `$(NAME)` expands to an environment variable.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128))]
    pub args: Vec<String>,
    /// Ports, as in a pod spec.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub ports: Vec<PodPart>,
    /// Startup probe, as in a pod spec. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub startup_probe: Option<PodPart>,
    /// Liveness probe, as in a pod spec. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub liveness_probe: Option<PodPart>,
    /// Readiness probe, as in a pod spec. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub readiness_probe: Option<PodPart>,
}

impl StreamsAppSpec {
    /// Returns whether the image runs its own command instead of Vltava's worker.
    pub fn is_external(&self) -> bool {
        self.runtime == Some(AppRuntime::External)
    }

    /// Returns whether the topology is built into the image rather than declared.
    pub fn has_own_topology(&self) -> bool {
        self.image.is_some() && self.sql.is_none() && self.pipelines.is_empty()
    }

    /// Returns the application specification.
    pub fn app(&self) -> AppSpec {
        let mut app = AppSpec::default();
        app.processing.clone_from(&self.processing);
        app.schema_registry.clone_from(&self.schema_registry);
        app.sql.clone_from(&self.sql);
        app.sources.clone_from(&self.sources);
        app.tables.clone_from(&self.tables);
        app.functions.clone_from(&self.functions);
        app.pipelines.clone_from(&self.pipelines);
        app.tests.clone_from(&self.tests);
        app
    }

    /// Returns all input and output topics, excluding internal ones and those that `sql` names.
    pub fn topics(&self) -> impl Iterator<Item = &str> {
        let sources = self.sources.iter().map(|source| &*source.topic);
        let tables = self.tables.iter().map(|table| &*table.topic);
        let sinks = self.pipelines.iter().flat_map(|p| &p.to).flat_map(|to| to.topics());
        let side_topics = self.processing.iter().flat_map(|p| p.side_topics());
        sources.chain(tables).chain(sinks.map(|(_, topic)| topic)).chain(side_topics)
    }
}
