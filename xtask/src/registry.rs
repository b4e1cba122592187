//! `cargo xtask registry`: tests the schema registry against Apicurio Registry and Flink's Avro
//! serializers.

use anyhow::Result;

use crate::packages::{self, Need};
use crate::{peers, process};

const NEEDS: &[Need] = &[
    Need::debian("javac", "default-jdk-headless", "Apicurio Registry and Flink's serializers"),
    Need::debian("mvn", "maven", "building Apicurio Registry"),
    Need::debian("python3", "python3", "generating pairs of schemas"),
];

pub(crate) fn run() -> Result<()> {
    packages::ensure(NEEDS)?;
    process::run(
        process::suite("java", &[])
            .env("APICURIO_JAR", peers::apicurio::install()?)
            .env("FLINK_CLASSPATH", peers::flink::install()?)
            .env("LIBRDKAFKA_PYTHON", peers::python::install_serializers()?),
    )
}
