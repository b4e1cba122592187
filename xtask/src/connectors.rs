//! `cargo xtask connectors`: connectors and the REST proxy against real servers, which their tests
//! install and start.

use anyhow::Result;

use crate::binary::Build;
use crate::packages::{self, Tool};
use crate::{peers, process};

pub(crate) const TOOLS: &[Tool] = &[
    Tool::debian("pg_ctlcluster", "postgresql", "change data capture"),
    Tool::debian("mariadb-install-db", "mariadb-server-core", "change data capture"),
    Tool::debian("mariadb", "mariadb-client-core", "change data capture"),
    Tool::debian("curl", "curl", "Connect's REST API"),
    packages::JDK,
    packages::MAVEN,
    Tool::debian("python3", "python3", "Confluent's serializers"),
    packages::MICROMAMBA,
];

const HDFS_TOOLS: &[Tool] = &[
    Tool::debian("krb5kdc", "krb5-kdc", "HDFS with Kerberos"),
    Tool::debian("kadmin.local", "krb5-admin-server", "HDFS with Kerberos"),
    Tool::debian("kinit", "krb5-user", "HDFS with Kerberos"),
];

/// Suites whose servers start in seconds. The others need Hadoop, OpenSearch, Elasticsearch or
/// Artemis.
const QUICK_SUITES: [&str; 4] = ["cdc::", "mirror::", "objects::", "rest::"];

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Only tests whose names contain one of these, such as objects::, hdfs::, elasticsearch::,
    /// mirror::, jms::, cdc:: or rest::
    filters: Vec<String>,
    /// Skip tests whose names contain this string. Tests in `large::` are slow
    #[arg(long)]
    skip: Vec<String>,
}

/// Runs the subset included in `cargo xtask test --all`.
pub(crate) fn run_quick() -> Result<()> {
    test(
        Build::Test,
        &Args { filters: QUICK_SUITES.map(str::to_owned).into(), skip: vec!["large::".to_owned()] },
    )
}

pub(crate) fn run(args: &Args) -> Result<()> {
    packages::ensure(HDFS_TOOLS)?;
    test(Build::Release, args)
}

fn test(build: Build, args: &Args) -> Result<()> {
    packages::ensure(TOOLS)?;
    let kafka = peers::kafka::install()?;
    let vltava = build.binary()?;
    process::run(
        process::suite("servers", &[])
            .args(["--test-threads=2", "--nocapture"])
            .args(&args.filters)
            .args(args.skip.iter().map(|part| format!("--skip={part}")))
            .env("KAFKA_CLASSPATH", kafka.classpath())
            .env("CONNECT_CLASSPATH", peers::kafka::install_connect()?.classpath())
            .env("VLTAVA", vltava),
    )
}
