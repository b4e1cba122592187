//! Connect's plugins in this build of the binary. Those that take long to compile are behind cargo
//! features.

use connect::plugins::Plugins;
use streams::Topology;
use streams::app::spec::AppSpec;
use streams::app::{Diagnostic, Environment, compile_app_in, with_sql_driver};
use streams::lookup::{Backend, SqlDriver, SqlUse};

use crate::app_sql::Schemas;

/// Builds the error message for a component whose feature is disabled.
macro_rules! not_built {
    ($component:literal, $feature:literal) => {
        concat!(
            "this build has no ",
            $component,
            "; add it with `",
            env!("BUILD_COMMAND"),
            $feature,
            "`, or install with `--features full`"
        )
    };
}

#[cfg(not(feature = "registry"))]
pub(crate) const NO_REGISTRY: &str = not_built!("schema registry", "registry");
#[cfg(not(feature = "rest"))]
pub(crate) const NO_REST: &str = not_built!("REST proxy", "rest");
#[cfg(not(feature = "java"))]
pub(crate) const NO_JAVA: &str = not_built!("support for Java connectors", "java");
#[cfg(not(feature = "kubernetes"))]
pub(crate) const NO_KUBERNETES: &str = not_built!("Kubernetes support", "kubernetes");
#[cfg(not(feature = "mirror"))]
pub(crate) const NO_MIGRATE: &str = not_built!("migration tool", "mirror");
pub(crate) const NO_OIDC: &str = not_built!("OpenID Connect support", "oidc");
#[cfg(not(feature = "sql"))]
pub(crate) const NO_SQL: &str = not_built!("SQL engine", "sql");
#[cfg(not(feature = "tools"))]
pub(crate) const NO_TOOLS: &str = not_built!("Kafka tools", "tools");

/// The formats of StreamsApps that use a schema registry.
#[cfg(feature = "registry")]
const APP_FORMATS: streams_formats::AppFormats = streams_formats::AppFormats;
#[cfg(not(feature = "registry"))]
const APP_FORMATS: streams::app::NoSchemaFormats = streams::app::NoSchemaFormats(NO_REGISTRY);

/// The drivers for the SQL lookups of StreamsApps.
#[derive(Debug)]
struct AppSqlDriver;

impl SqlDriver for AppSqlDriver {
    #[cfg(feature = "jdbc")]
    fn backend(&self, usage: &SqlUse<'_>) -> Result<Box<dyn Backend>, String> {
        crate::sql_lookup::backend(usage).map_err(|error| error.to_string())
    }

    #[cfg(not(feature = "jdbc"))]
    fn backend(&self, _usage: &SqlUse<'_>) -> Result<Box<dyn Backend>, String> {
        Err(not_built!("database drivers", "jdbc").to_owned())
    }
}

/// Returns the formats, the function engine and the SQL compiler in this build.
pub(crate) fn app_environment(schemas: &Schemas) -> Environment<'_> {
    let environment = Environment::new(&APP_FORMATS);
    #[cfg(feature = "javascript")]
    let environment = environment.with_engine(&javascript::JavaScript);
    #[cfg(not(feature = "javascript"))]
    let environment = environment.without_engine(not_built!("JavaScript engine", "javascript"));
    schemas.add_compiler(environment)
}

/// Compiles a StreamsApp with the formats and drivers in this build.
pub(crate) fn compile_app(spec: &AppSpec, schemas: &Schemas) -> Result<Topology, Vec<Diagnostic>> {
    with_sql_driver(compile_app_in(spec, app_environment(schemas))?, AppSqlDriver)
}

/// Like [`compile_app`], but neither parses nor runs the bodies of functions.
#[cfg(feature = "kubernetes")]
pub(crate) fn inspect_app(spec: &AppSpec) -> Result<Topology, Vec<Diagnostic>> {
    let schemas = Schemas::default();
    let environment = app_environment(&schemas).with_signatures_only();
    with_sql_driver(compile_app_in(spec, environment)?, AppSqlDriver)
}

/// The classes that each feature adds.
const OPTIONAL: [(&str, &[&str]); 11] = [
    (
        "cdc",
        &[
            "io.debezium.connector.postgresql.PostgresConnector",
            "io.debezium.connector.mysql.MySqlConnector",
            "io.debezium.connector.mariadb.MariaDbConnector",
            "io.debezium.transforms.ExtractNewRecordState",
            "io.debezium.transforms.UnwrapFromEnvelope",
            "io.debezium.transforms.TimezoneConverter",
        ],
    ),
    ("datagen", &["io.confluent.kafka.connect.datagen.DatagenConnector"]),
    (
        "elasticsearch",
        &[
            "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector",
            "io.aiven.kafka.connect.opensearch.OpenSearchSinkConnector",
            "io.aiven.kafka.connect.opensearch.OpensearchSinkConnector",
        ],
    ),
    (
        "hdfs",
        &[
            "io.confluent.connect.hdfs.HdfsSinkConnector",
            "io.confluent.connect.hdfs3.Hdfs3SinkConnector",
            "io.confluent.connect.hdfs2.Hdfs2SourceConnector",
            "io.confluent.connect.hdfs3.Hdfs3SourceConnector",
        ],
    ),
    (
        "http",
        &[
            "io.confluent.connect.http.HttpSinkConnector",
            "io.confluent.connect.http.HttpSourceConnector",
        ],
    ),
    (
        "javascript",
        &[
            "dev.vltava.connect.transforms.JavaScript$Key",
            "dev.vltava.connect.transforms.JavaScript$Value",
        ],
    ),
    (
        "jdbc",
        &[
            "io.confluent.connect.jdbc.JdbcSourceConnector",
            "io.confluent.connect.jdbc.JdbcSinkConnector",
            "io.debezium.connector.jdbc.JdbcSinkConnector",
        ],
    ),
    (
        "jms",
        &[
            "io.confluent.connect.jms.JmsSourceConnector",
            "io.confluent.connect.jms.JmsSinkConnector",
            "io.confluent.connect.activemq.ActiveMQSourceConnector",
            "io.confluent.connect.jms.ActiveMqSinkConnector",
        ],
    ),
    (
        "mirror",
        &[
            "org.apache.kafka.connect.mirror.MirrorSourceConnector",
            "org.apache.kafka.connect.mirror.MirrorCheckpointConnector",
            "org.apache.kafka.connect.mirror.MirrorHeartbeatConnector",
            "io.confluent.connect.replicator.ReplicatorSourceConnector",
        ],
    ),
    (
        "objects",
        &[
            "io.confluent.connect.s3.S3SinkConnector",
            "io.confluent.connect.gcs.GcsSinkConnector",
            "io.confluent.connect.azure.blob.AzureBlobStorageSinkConnector",
            "io.confluent.connect.s3.source.S3SourceConnector",
            "io.confluent.connect.gcs.GcsSourceConnector",
            "io.confluent.connect.azure.blob.storage.AzureBlobStorageSourceConnector",
        ],
    ),
    (
        "registry",
        &[
            "io.confluent.connect.avro.AvroConverter",
            "io.confluent.connect.json.JsonSchemaConverter",
            "io.confluent.connect.protobuf.ProtobufConverter",
        ],
    ),
];

/// Returns the plugins in this build. The error for a missing class includes the build command.
pub(crate) fn all() -> Plugins {
    let mut plugins = Plugins::builtin();
    let built = built();
    for (feature, classes) in OPTIONAL {
        for class in classes {
            if built.iter().all(|plugin| plugin.class() != *class) {
                plugins.add_missing_with_command(class, [env!("BUILD_COMMAND"), feature].concat());
            }
        }
    }
    plugins.add(built);
    plugins
}

/// Returns whether a build with all features has this class, by its full name or an alias.
#[cfg(feature = "kubernetes")]
pub(crate) fn is_optional(name: &str) -> bool {
    OPTIONAL.iter().flat_map(|(_, classes)| *classes).any(|class| {
        let simple = class.rsplit('.').next().unwrap_or(class);
        [*class, simple, simple.trim_end_matches("Connector")].contains(&name)
    })
}

fn built() -> Vec<connect::api::Plugin> {
    let crates: &[fn() -> Vec<connect::api::Plugin>] = &[
        #[cfg(feature = "cdc")]
        connect_cdc::plugins,
        #[cfg(feature = "datagen")]
        connect_datagen::plugins,
        #[cfg(feature = "elasticsearch")]
        connect_elasticsearch::plugins,
        #[cfg(feature = "hdfs")]
        connect_hdfs::plugins,
        #[cfg(feature = "http")]
        connect_http::plugins,
        #[cfg(feature = "javascript")]
        connect_javascript::plugins,
        #[cfg(feature = "jdbc")]
        connect_jdbc::plugins,
        #[cfg(feature = "jms")]
        connect_jms::plugins,
        #[cfg(feature = "mirror")]
        connect_mirror::plugins,
        #[cfg(feature = "objects")]
        connect_objects::plugins,
        #[cfg(feature = "registry")]
        connect_formats::plugins,
    ];
    crates.iter().flat_map(|plugins| plugins()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_feature_adds_its_listed_classes() {
        let is_on = [
            cfg!(feature = "cdc"),
            cfg!(feature = "datagen"),
            cfg!(feature = "elasticsearch"),
            cfg!(feature = "hdfs"),
            cfg!(feature = "http"),
            cfg!(feature = "javascript"),
            cfg!(feature = "jdbc"),
            cfg!(feature = "jms"),
            cfg!(feature = "mirror"),
            cfg!(feature = "objects"),
            cfg!(feature = "registry"),
        ];
        let listed = OPTIONAL.iter().zip(is_on).filter(|(_, is_on)| *is_on);
        let listed: Vec<_> = listed.flat_map(|((_, classes), _)| *classes).copied().collect();
        assert_eq!(built().iter().map(connect::api::Plugin::class).collect::<Vec<_>>(), listed);
    }
}
