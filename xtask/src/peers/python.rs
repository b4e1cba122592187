//! Python clients in separate virtual environments: confluent-kafka, which wraps librdkafka, and
//! kafka-python, which does not.

use std::path::PathBuf;

use anyhow::Result;

use crate::packages;
use crate::process::{command, output};

const VERSION: &str = "3.0.13";
const LIBRDKAFKA_VERSION: &str = "2.16.2";
const AVRO_VERSION: &str = "1.12.2";

/// Installs kafka-python and returns the interpreter path.
pub(crate) fn install() -> Result<PathBuf> {
    environment("kafka-python", VERSION, &[&format!("kafka-python[lz4,snappy,zstd]=={VERSION}")])
}

/// Installs confluent-kafka, which bundles librdkafka, and returns the interpreter path.
pub(crate) fn install_librdkafka() -> Result<PathBuf> {
    let package = format!("confluent-kafka=={LIBRDKAFKA_VERSION}");
    environment("confluent-kafka", LIBRDKAFKA_VERSION, &[&package])
}

/// Installs confluent-kafka's schema registry serializers and Apache Avro, and returns the
/// interpreter path.
pub(crate) fn install_serializers() -> Result<PathBuf> {
    let client =
        format!("confluent-kafka[avro,json,protobuf,schemaregistry]=={LIBRDKAFKA_VERSION}");
    let avro = format!("avro=={AVRO_VERSION}");
    environment("serializers", &format!("{LIBRDKAFKA_VERSION}-{AVRO_VERSION}"), &[&client, &avro])
}

/// Installs the modules for `python3 -m venv`, which Debian packages separately from Python.
pub(crate) fn ensure_venv() -> Result<()> {
    if output(command("python3").args(["-c", "import ensurepip, venv"])).is_err() {
        packages::install(&["python3-venv"])?;
    }
    Ok(())
}

/// Creates a virtual environment, cached by version.
fn environment(name: &str, version: &str, packages: &[&str]) -> Result<PathBuf> {
    ensure_venv()?;
    test_install::pip(&format!("{name}-{version}"), packages)
}
