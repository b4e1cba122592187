//! Debezium's PostgreSQL source and MirrorMaker's connectors, plugins of Kafka Connect, from Maven
//! Central.

use std::path::PathBuf;

use anyhow::Result;
use e2e::install;

use super::{debezium, kafka};

/// The worker provides Kafka's jars, Jackson and SLF4J.
fn dependencies() -> String {
    let (debezium, kafka) = (debezium::VERSION, kafka::VERSION);
    let mirror = ["connect-mirror", "connect-mirror-client"].map(|name| {
        format!(
            r#"
    <dependency>
      <groupId>org.apache.kafka</groupId><artifactId>{name}</artifactId><version>{kafka}</version>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>"#
        )
    });
    format!(
        r#"
    <dependency>
      <groupId>io.debezium</groupId><artifactId>debezium-connector-postgres</artifactId><version>{debezium}</version>
      <exclusions>
        <exclusion><groupId>org.apache.kafka</groupId><artifactId>*</artifactId></exclusion>
        <exclusion><groupId>com.fasterxml.jackson.core</groupId><artifactId>*</artifactId></exclusion>
        <exclusion><groupId>org.slf4j</groupId><artifactId>*</artifactId></exclusion>
      </exclusions>
    </dependency>"#
    ) + &mirror.concat()
}

/// Fetches the jars and returns the plugin directory.
pub(crate) fn install() -> Result<PathBuf> {
    install::maven(
        "source-connectors",
        &install::maven_project("source-connectors", &dependencies()),
    )
}
