//! Apache Kafka's jars, its tools and its broker, from Maven Central.

use std::path::{Path, PathBuf};

use anyhow::Result;
use e2e::install;

/// The version whose messages our codec is generated from.
pub(crate) const VERSION: &str = "4.3.1";

/// The bridge to the logger, without which Kafka says nothing of its errors: the release that Kafka
/// brings.
const LOG4J_VERSION: &str = "2.25.4";

/// Everything that Kafka's `bin/` scripts put on their class path, and the example applications and
/// the test driver of its Streams; Maven finds what these need.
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

/// An installed Kafka.
#[derive(Debug)]
pub(crate) struct Kafka {
    jars: PathBuf,
}

/// Fetches the jars, once for each version of Kafka and of the list.
pub(crate) fn install() -> Result<Kafka> {
    let jars = install::maven(
        &format!("kafka-{VERSION}"),
        &install::maven_project("kafka-jars", &dependencies()),
    )?;
    Ok(Kafka { jars })
}

impl Kafka {
    /// The folder of the jars.
    pub(crate) fn jars(&self) -> &Path {
        &self.jars
    }

    /// The value of `java -cp`.
    pub(crate) fn classpath(&self) -> String {
        format!("{}/*", self.jars.display())
    }
}
