//! Debezium's JDBC sink for Kafka Connect, from Maven Central. Includes the PostgreSQL JDBC driver.

use std::path::PathBuf;

use anyhow::Result;
use e2e::install;

pub(super) const VERSION: &str = "3.6.0.Final";
/// Version of Hibernate's connection pool. Must match the sink's Hibernate series.
const HIBERNATE_VERSION: &str = "7.2.19.Final";

/// The sink refers to Hibernate's connection pool by its old group ID. The worker provides Jackson
/// and SLF4J; duplicates make the task fail.
fn dependencies() -> String {
    format!(
        r#"
    <dependency>
      <groupId>io.debezium</groupId><artifactId>debezium-connector-jdbc</artifactId><version>{VERSION}</version>
      <exclusions>
        <exclusion><groupId>org.hibernate</groupId><artifactId>hibernate-agroal</artifactId></exclusion>
        <exclusion><groupId>com.fasterxml.jackson.core</groupId><artifactId>*</artifactId></exclusion>
        <exclusion><groupId>org.slf4j</groupId><artifactId>*</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency><groupId>org.hibernate.orm</groupId><artifactId>hibernate-agroal</artifactId><version>{HIBERNATE_VERSION}</version></dependency>"#
    )
}

/// Fetches the jars and returns the plugin directory.
pub(crate) fn install() -> Result<PathBuf> {
    install::maven(
        &format!("debezium-jdbc-{VERSION}"),
        &install::maven_project("debezium-jars", &dependencies()),
    )
}
