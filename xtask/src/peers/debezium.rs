//! Debezium's JDBC sink, a plugin of Kafka Connect, from Maven Central. It brings PostgreSQL's JDBC
//! driver.

use std::path::PathBuf;

use anyhow::Result;
use e2e::install;

pub(super) const VERSION: &str = "3.6.0.Final";
/// Of Hibernate's connection pool: from the series of Hibernate that the sink brings.
const HIBERNATE_VERSION: &str = "7.2.19.Final";

/// The sink names Hibernate's connection pool by its old group. Jackson and SLF4J are the worker's:
/// with copies of its own, the task fails.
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

/// Fetches the jars; gives the plugin's folder.
pub(crate) fn install() -> Result<PathBuf> {
    install::maven(
        &format!("debezium-jdbc-{VERSION}"),
        &install::maven_project("debezium-jars", &dependencies()),
    )
}
