//! Software of others that Vltava is tested with, or measured against: installed from its language's
//! own registry into the cache, by version.

pub(crate) mod apicurio;
pub(crate) mod debezium;
pub(crate) mod flink;
pub(crate) mod kafka;
mod maven;
pub(crate) mod python;

use crate::packages::Need;

/// What the installers here, and the clients themselves, need.
pub(crate) const NEEDS: &[Need] = &[
    Need::debian("kcat", "kcat", "one of the clients under test"),
    Need::debian("java", "default-jre-headless", "Kafka's own clients"),
    Need::debian("javac", "default-jdk-headless", "the tests of logins and rights"),
    Need::debian("openssl", "openssl", "certificates for those tests"),
    Need::debian("mvn", "maven", "fetching Kafka's own clients"),
    Need::debian("python3", "python3", "kafka-python"),
];
