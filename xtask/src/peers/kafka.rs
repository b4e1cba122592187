//! Apache Kafka's jars, its tools and its broker, from Maven Central.

use std::path::{Path, PathBuf};

use anyhow::Result;
use test_install as install;

/// The version whose protocol the broker serves.
const VERSION: &str = "4.4.0";

/// The version of Connect's workers, as in the operator's default image. Kafka 4.4 moved utility
/// classes that released connectors, such as Iceberg's, still use.
const CONNECT_VERSION: &str = "4.3.1";

/// Version of the Streams examples, which are unavailable for [`VERSION`].
const EXAMPLES_VERSION: &str = "4.3.1";

/// Version of the logging bridge, matching Kafka's Log4j. Without the bridge, Kafka logs no errors.
const LOG4J_VERSION: &str = "2.25.5";

#[derive(Debug)]
pub(crate) struct Kafka {
    jars: PathBuf,
}

/// Fetches the broker, the tools and the clients, with the Streams examples and test driver.
pub(crate) fn install() -> Result<Kafka> {
    let streams = [
        ("kafka-streams", VERSION),
        ("kafka-streams-test-utils", VERSION),
        ("kafka-streams-examples", EXAMPLES_VERSION),
    ];
    fetch(VERSION, &streams)
}

/// Fetches the jars of a Connect worker, with the file connectors and, as in Kafka's image, Streams.
pub(crate) fn install_connect() -> Result<Kafka> {
    fetch(CONNECT_VERSION, &[("connect-file", CONNECT_VERSION), ("kafka-streams", CONNECT_VERSION)])
}

/// Fetches the classpath of Kafka's `bin/` scripts and the `additional` artifacts. Among transitive
/// dependencies of equal depth, Maven picks the version that is declared first.
fn fetch(version: &str, additional: &[(&str, &str)]) -> Result<Kafka> {
    let mut dependencies = dependency("logging.log4j", "log4j-slf4j-impl", LOG4J_VERSION);
    let common = ["kafka_2.13", "kafka-tools", "connect-runtime"].map(|name| (name, version));
    for (name, version) in common.iter().chain(additional) {
        dependencies += &dependency("kafka", name, version);
    }
    let project = install::maven_project("kafka-jars", &dependencies);
    Ok(Kafka { jars: install::maven(&format!("kafka-{version}"), &project)? })
}

fn dependency(project: &str, name: &str, version: &str) -> String {
    format!(
        "<dependency><groupId>org.apache.{project}</groupId>\
         <artifactId>{name}</artifactId><version>{version}</version></dependency>"
    )
}

impl Kafka {
    pub(crate) fn jars(&self) -> &Path {
        &self.jars
    }

    pub(crate) fn classpath(&self) -> String {
        format!("{}/*", self.jars.display())
    }
}
