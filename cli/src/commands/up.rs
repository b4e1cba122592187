//! `vltava up`: runs a broker, Connect and Streams in one process, reconciled from manifests.

use std::net::IpAddr;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;

use crate::terminal::Terminal;
use crate::up::{self, Advertised, UpConfig};

pub(super) const DEFAULT_DATA_DIR: &str = "./vltava-data";

const EXAMPLES: &str = "Examples:
  vltava up -f examples/wordcount          run a pipeline and watch its files for changes
  vltava up -f examples/wordcount --once   exit when all input is processed
  vltava up -f demo --once --reset         discard earlier results and process all input again
  vltava up -f topics.yaml -f app.yaml     only these files
  vltava up --brokers 3                    three brokers that replicate, ports 9092 to 9094
  vltava up --ephemeral                    an empty platform whose data is deleted on exit
  vltava up --bind 0.0.0.0 --advertise localhost --console-bind 0.0.0.0
                                           in a container with published ports

The files contain vltava.dev/v1alpha1 resources (Cluster, Topic, SchemaRegistry, Connect, Connector, StreamsApp, Backup, ScheduledBackup, Restore), the same ones that the operator runs on Kubernetes. Relative paths in file connectors and archives are resolved against the directory of their YAML file.

Removing a resource from the files stops it. A topic is retained, unless it has 'deletionPolicy: delete': then it is deleted 20 seconds later. Nothing is removed because a file is omitted or invalid: connectors from an earlier run keep running.

With --once, nothing starts if a file has an error. An app starts when its sources have been read, and emits its open windows at the end. A Cluster with an archive then completes a restore point before the process exits.

--reset deletes only what vltava up has created: the contents of --data-dir, and the files of file sinks with their hidden journals. It does not change other systems that connectors write to.

Ctrl-C stops cleanly. Without --ephemeral, the next start resumes where this one stopped.

Exit codes: 0 finished (--once), or stopped by a signal (without --once); 1 something failed, or with --once, the run was interrupted, an object was rejected or most of an app's records failed or were late; 2 usage error.";

/// Run a whole platform on this machine from YAML files
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct UpArgs {
    /// Manifest file or directory; may be repeated
    #[arg(short, long = "file", value_name = "DIR|FILE")]
    files: Vec<PathBuf>,
    /// Directory for topics, offsets and state
    #[arg(long, value_name = "DIR", default_value = DEFAULT_DATA_DIR, conflicts_with = "ephemeral")]
    data_dir: PathBuf,
    /// Store data in a temporary directory that is removed on exit
    #[arg(long)]
    ephemeral: bool,
    /// Exit once all input is processed and all results are written
    #[arg(long, requires = "files")]
    once: bool,
    /// Start afresh: first delete the topics, offsets, state and output files of earlier runs
    #[arg(long, conflicts_with = "ephemeral")]
    reset: bool,
    /// Number of brokers in the cluster, each with a separate data directory
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=i64::from(up::MAX_BROKERS)))]
    brokers: u16,
    /// Do not start the web console
    #[arg(long)]
    no_console: bool,
    /// Do not start the PostgreSQL endpoint or the console's SQL page
    #[arg(long, conflicts_with_all = ["sql_bind", "sql_port"])]
    no_sql: bool,
    /// Address to listen on
    #[arg(long, value_name = "IP", default_value = "127.0.0.1", help_heading = "Addresses")]
    bind: IpAddr,
    /// Port of the first broker; 0 picks free ports
    #[arg(long, value_name = "PORT", default_value_t = 9092, help_heading = "Addresses")]
    kafka_port: u16,
    /// Address at which clients reach --kafka-port, such as a published port. Repeat it with
    /// another PORT to also listen on that port, for clients on another network
    #[arg(long, value_name = "HOST[:PORT]", value_parser = Advertised::parse, help_heading = "Addresses")]
    advertise: Vec<Advertised>,
    /// Address of the web console. On any but loopback, users must enter an access token: the
    /// value of VLTAVA_CONSOLE_TOKEN, or else a random one that is printed
    #[arg(long, value_name = "IP", default_value = "127.0.0.1", conflicts_with_all = ["once", "no_console"], help_heading = "Addresses")]
    console_bind: IpAddr,
    /// Port of the web console; 0 picks a free port. Defaults to 8080, or to a free port if that is
    /// in use
    #[arg(long, value_name = "PORT", conflicts_with_all = ["once", "no_console"], help_heading = "Addresses")]
    console_port: Option<u16>,
    /// Address of the PostgreSQL endpoint. On any but loopback, users must enter a password: the
    /// value of VLTAVA_SQL_PASSWORD, or else a random one that is printed. Defaults to 127.0.0.1
    #[arg(long, value_name = "IP", conflicts_with = "once", help_heading = "Addresses")]
    sql_bind: Option<IpAddr>,
    /// Port of the PostgreSQL endpoint; 0 picks a free port. Defaults to the first free port from
    /// 5433 if the build includes SQL
    #[arg(long, value_name = "PORT", conflicts_with = "once", help_heading = "Addresses")]
    sql_port: Option<u16>,
    /// Port of the Connect REST API; 0 picks a free port
    #[arg(long, value_name = "PORT", default_value_t = 8083, help_heading = "Addresses")]
    connect_port: u16,
    /// Port of the schema registry, if one is defined; 0 picks a free port
    #[arg(long, value_name = "PORT", default_value_t = crds::schema_registry::PORT, help_heading = "Addresses")]
    registry_port: u16,
    /// Port of the REST proxy; 0 picks a free port. Defaults to 8082 if it is free and the build
    /// includes the proxy
    #[arg(long, value_name = "PORT", help_heading = "Addresses")]
    rest_port: Option<u16>,
    /// Port for queries of the first app with a queryable store; further apps use the following
    /// ports, and 0 picks free ports. Defaults to the first free port from 7070
    #[arg(long, value_name = "PORT", help_heading = "Addresses")]
    query_port: Option<u16>,
    /// Port for the broker's probes and metrics. Disabled by default
    #[arg(long, value_name = "PORT", help_heading = "Addresses")]
    admin_port: Option<u16>,
}

pub(crate) async fn run(args: UpArgs, terminal: &Terminal) -> anyhow::Result<ExitCode> {
    let config = UpConfig {
        files: args.files,
        data_dir: (!args.ephemeral).then_some(args.data_dir),
        once: args.once,
        reset: args.reset,
        brokers: args.brokers,
        bind: args.bind,
        kafka_port: args.kafka_port,
        has_console: !args.no_console && !args.once,
        advertised: args.advertise,
        console_bind: args.console_bind,
        console_port: args.console_port,
        has_sql: !args.no_sql && !args.once,
        sql_bind: args.sql_bind,
        sql_port: args.sql_port,
        connect_port: args.connect_port,
        registry_port: args.registry_port,
        rest_port: args.rest_port,
        query_port: args.query_port,
        admin_port: args.admin_port,
    };
    up::run(config, terminal).await
}
