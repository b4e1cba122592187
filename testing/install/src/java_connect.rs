//! Java connectors, and the systems that they work with.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use crate::{conda, locked_dir, maven, maven_project, pip, run};

const MONGODB_VERSION: &str = "8.3.7";
const MONGODB_CONNECTOR_VERSION: &str = "2.0.1";
const ICEBERG_VERSION: &str = "1.12.0";
const HADOOP_VERSION: &str = "3.5.0";
const PYTHON_PACKAGES: [&str; 2] = ["pyiceberg[pyarrow]==0.12.0", "pymongo==4.21.0"];

/// Installs MongoDB, and returns the directory of `mongod`.
pub fn mongodb() -> Result<PathBuf> {
    conda("mongodb", MONGODB_VERSION)
}

/// Returns the JAR file with MongoDB's connectors and their dependencies.
pub fn mongodb_connector() -> Result<PathBuf> {
    let dependency = format!(
        "<dependency><groupId>org.mongodb.kafka</groupId><artifactId>mongo-kafka-connect</artifactId>\
         <version>{MONGODB_CONNECTOR_VERSION}</version><classifier>all</classifier><exclusions>\
         <exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>"
    );
    let jars = maven("mongodb-connector", &maven_project("mongodb-connector", &dependency))?;
    Ok(jars.join(format!("mongo-kafka-connect-{MONGODB_CONNECTOR_VERSION}-all.jar")))
}

/// Returns a `.tgz` archive with Iceberg's sink, and the libraries for Parquet and Hadoop catalogs.
pub fn iceberg_connector() -> Result<PathBuf> {
    const NAME: &str = "iceberg-connector";
    let dependencies = [
        ("iceberg", "kafka-connect", ICEBERG_VERSION),
        ("iceberg", "orc", ICEBERG_VERSION),
        ("iceberg", "parquet", ICEBERG_VERSION),
        ("hadoop", "client-api", HADOOP_VERSION),
        ("hadoop", "client-runtime", HADOOP_VERSION),
    ]
    .map(|(project, module, version)| {
        format!(
            "<dependency><groupId>org.apache.{project}</groupId>\
             <artifactId>{project}-{module}</artifactId><version>{version}</version></dependency>"
        )
    });
    let jars = maven(NAME, &maven_project(NAME, &dependencies.concat()))?;
    let (root, _lock) = locked_dir(NAME)?;
    let archive = root.join("iceberg.tgz");
    if !archive.is_file() {
        let partial = root.join("unfinished.tgz");
        run(Command::new("tar").arg("-czf").arg(&partial).arg("-C").arg(jars).arg("."))?;
        fs::rename(partial, &archive)?;
    }
    Ok(archive)
}

/// Returns a Python interpreter with PyMongo and PyIceberg.
pub fn python() -> Result<PathBuf> {
    pip("java-connect-python", &PYTHON_PACKAGES)
}

/// Makes `dir` a `KAFKA_HOME` with the JAR files of `$CONNECT_CLASSPATH`.
pub fn link_kafka_home(dir: &Path) -> Result<()> {
    let class_path =
        std::env::var("CONNECT_CLASSPATH").context("CONNECT_CLASSPATH must name Kafka's jars")?;
    Ok(std::os::unix::fs::symlink(class_path.trim_end_matches("/*"), dir.join("libs"))?)
}

/// Returns the SHA-256 checksum of a file, in hexadecimal.
pub fn sha256(file: &Path) -> Result<String> {
    let output = String::from_utf8(Command::new("sha256sum").arg(file).output()?.stdout)?;
    let checksum = output.split_whitespace().next();
    Ok(checksum.with_context(|| format!("cannot read {}", file.display()))?.to_owned())
}
