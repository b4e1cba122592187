//! Apache Kafka's jars, its tools and its broker, from Maven Central.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use test_install as install;

use crate::process::{command, run};
use crate::workspace;

/// The version whose messages our codec is generated from.
pub(crate) const VERSION: &str = "4.4.0";

/// Version of the Streams examples and the file connectors, which are unavailable for [`VERSION`].
const EXAMPLES_VERSION: &str = "4.3.1";

/// Keeps the other jars of [`EXAMPLES_VERSION`] off the classpath.
const NO_DEPENDENCIES: &str = "<exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>";

/// Version of the logging bridge, matching Kafka's Log4j. Without the bridge, Kafka logs no errors.
const LOG4J_VERSION: &str = "2.25.5";

/// Lists the classpath of Kafka's `bin/` scripts, plus the Streams examples and test driver. Maven
/// resolves transitive dependencies.
fn dependencies() -> String {
    format!(
        r#"
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>{VERSION}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>{VERSION}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams-examples</artifactId><version>{EXAMPLES_VERSION}</version>{NO_DEPENDENCIES}</dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams-test-utils</artifactId><version>{VERSION}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>connect-runtime</artifactId><version>{VERSION}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>connect-file</artifactId><version>{EXAMPLES_VERSION}</version>{NO_DEPENDENCIES}</dependency>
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
    let kafka = Kafka { jars };
    kafka.adapt_file_connectors()?;
    Ok(kafka)
}

impl Kafka {
    /// Adds a class that Kafka 4.4 has moved to the jar of the file connectors, which need it.
    fn adapt_file_connectors(&self) -> Result<()> {
        let jar = self.jars.join(format!("connect-file-{EXAMPLES_VERSION}.jar"));
        // The names of a jar's entries are not compressed.
        if String::from_utf8_lossy(&fs::read(&jar)?).contains("AppInfoParser.class") {
            return Ok(());
        }
        let classes = tempfile::tempdir()?;
        run(command("javac")
            .args(["-proc:none", "--release", "17", "-cp", &self.classpath(), "-d"])
            .arg(classes.path())
            .arg(workspace::root().join("xtask/src/peers/AppInfoParser.java")))?;
        run(command("jar").arg("-uf").arg(&jar).arg("-C").arg(classes.path()).arg("."))
    }

    pub(crate) fn jars(&self) -> &Path {
        &self.jars
    }

    pub(crate) fn classpath(&self) -> String {
        format!("{}/*", self.jars.display())
    }
}
