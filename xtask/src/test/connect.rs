//! Connect's plugins and the schema registry beside the real systems that they work with or take the place of.

use anyhow::Result;

use crate::packages::Need;
use crate::{dist, peers, process};

pub(super) const NEEDS: &[Need] = &[
    Need::debian("pg_ctlcluster", "postgresql", "the JDBC connectors' tests"),
    Need::debian("mariadb-install-db", "mariadb-server-core", "the JDBC connectors' tests"),
    Need::debian("mariadb", "mariadb-client-core", "the JDBC connectors' tests"),
    Need::debian("curl", "curl", "Connect's REST API"),
    Need::debian("javac", "default-jdk-headless", "Kafka's own transformations"),
    Need::debian("mvn", "maven", "fetching Kafka's own transformations"),
    Need::debian("python3", "python3", "Confluent's serializers"),
];

pub(crate) fn run() -> Result<()> {
    let (kafka, python) = (peers::kafka::install()?, peers::python::install_serializers()?);
    // Of the whole workspace, so that the dependencies are those that the unit tests have built.
    process::run(
        process::cargo()
            .args(["test", "--locked", "--workspace", "--features", "peers", "--test", "peers"])
            .env("KAFKA_CLASSPATH", kafka.classpath())
            .env("LIBRDKAFKA_PYTHON", python),
    )?;
    super::e2e(
        "connect",
        &[("VLTAVA", dist::binary()?.into()), ("KAFKA_CLASSPATH", kafka.classpath().into())],
    )
}
