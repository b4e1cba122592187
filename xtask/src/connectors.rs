//! `cargo xtask connectors`: connectors and the REST proxy against real servers, which their tests
//! install and start.

use anyhow::Result;

use crate::binary::Build;
use crate::packages::{self, Need};
use crate::{peers, process};

pub(crate) const NEEDS: &[Need] = &[
    Need::debian("pg_ctlcluster", "postgresql", "change data capture"),
    Need::debian("mariadb-install-db", "mariadb-server-core", "change data capture"),
    Need::debian("mariadb", "mariadb-client-core", "change data capture"),
    Need::debian("curl", "curl", "Connect's REST API"),
    Need::debian("javac", "default-jdk-headless", "servers that are written in Java"),
    Need::debian("mvn", "maven", "fetching those servers"),
    Need::debian("python3", "python3", "Confluent's serializers"),
    packages::MICROMAMBA,
];

const HDFS_NEEDS: &[Need] = &[
    Need::debian("krb5kdc", "krb5-kdc", "HDFS with Kerberos"),
    Need::debian("kadmin.local", "krb5-admin-server", "HDFS with Kerberos"),
    Need::debian("kinit", "krb5-user", "HDFS with Kerberos"),
];

/// Suites whose servers start in seconds. The others need Hadoop, OpenSearch, Elasticsearch or
/// Artemis.
const LIGHT: [&str; 4] = ["cdc::", "mirror::", "objects::", "rest::"];

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Only tests whose names contain one of these, such as objects::, hdfs::, elasticsearch::,
    /// mirror::, jms::, cdc:: or rest::
    filters: Vec<String>,
    /// Skip tests whose names contain this string. Tests in `large::` are slow
    #[arg(long)]
    skip: Vec<String>,
}

/// Runs the subset included in `cargo xtask test`.
pub(crate) fn run_light() -> Result<()> {
    test(
        Build::Test,
        &Args { filters: LIGHT.map(str::to_owned).into(), skip: vec!["large::".to_owned()] },
    )
}

pub(crate) fn run(args: &Args) -> Result<()> {
    packages::ensure(HDFS_NEEDS)?;
    test(Build::Release, args)
}

fn test(build: Build, args: &Args) -> Result<()> {
    packages::ensure(NEEDS)?;
    let (kafka, vltava) = (peers::kafka::install()?, build.binary()?);
    process::run(
        process::suite("servers", &[])
            .args(["--test-threads=2", "--nocapture"])
            .args(&args.filters)
            .args(args.skip.iter().map(|part| format!("--skip={part}")))
            .env("KAFKA_CLASSPATH", kafka.classpath())
            .env("VLTAVA", vltava),
    )
}
