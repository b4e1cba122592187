//! Apache Kafka's jars, its tools and its broker, from Maven Central.

use std::path::{Path, PathBuf};

use anyhow::Result;
use test_install as install;

/// The version whose messages our codec is generated from.
pub(crate) const VERSION: &str = "4.3.1";

/// Version of the logging bridge, matching Kafka's Log4j. Without the bridge, Kafka logs no errors.
const LOG4J_VERSION: &str = "2.25.4";

/// Lists the classpath of Kafka's `bin/` scripts, plus the Streams examples and test driver. Maven
/// resolves transitive dependencies.
fn dependencies() -> String {
    format!(
        r#"
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>{VERSION}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>{VERSION}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams-examples</artifactId><version>{VERSION}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams-test-utils</artifactId><version>{VERSION}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>connect-runtime</artifactId><version>{VERSION}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>connect-file</artifactId><version>{VERSION}</version></dependency>
    <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>{LOG4J_VERSION}</version></dependency>"#
    )
}

#[derive(Debug)]
pub(crate) struct Kafka {
    jars: PathBuf,
}

/// Fetches the jars, cached by Kafka version and dependency list.
pub(crate) fn install() -> Result<Kafka> {
    let jars = install::maven(
        &format!("kafka-{VERSION}"),
        &install::maven_project("kafka-jars", &dependencies()),
    )?;
    Ok(Kafka { jars })
}

impl Kafka {
    pub(crate) fn jars(&self) -> &Path {
        &self.jars
    }

    pub(crate) fn classpath(&self) -> String {
        format!("{}/*", self.jars.display())
    }
}
