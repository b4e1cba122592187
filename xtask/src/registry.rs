//! `cargo xtask registry`: tests the schema registry against Apicurio Registry and Flink's Avro
//! serializers.

use anyhow::Result;

use crate::packages::{self, Tool};
use crate::{peers, process};

const TOOLS: &[Tool] = &[
    packages::JDK,
    packages::MAVEN,
    packages::MICROMAMBA,
    Tool::debian("python3", "python3", "generating pairs of schemas"),
];

pub(crate) fn run() -> Result<()> {
    packages::ensure(TOOLS)?;
    process::run(
        process::suite("java", &[])
            .env("APICURIO_JAR", peers::apicurio::install()?)
            .env("APICURIO_JAVA", test_install::jdk_17()?.join("bin/java"))
            .env("FLINK_CLASSPATH", peers::flink::install()?)
            .env("LIBRDKAFKA_PYTHON", peers::python::install_serializers()?),
    )
}
