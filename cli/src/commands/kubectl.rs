//! `vltava kubectl`: the kubectl plugin.

use std::path::PathBuf;

use clap::{Args, Subcommand};

#[cfg(feature = "kubernetes")]
pub(crate) use crate::kubernetes::plugin::run;

const EXAMPLES: &str = "\
Examples:
  kubectl vltava status                  all resources, and what each is waiting for
  kubectl vltava console                 open the web console
  kubectl vltava restart cluster/demo    restart the brokers, one at a time
  kubectl vltava drain demo 2            replace broker 2 with a new broker
  kubectl vltava standby promote demo    make a standby the primary
  kubectl vltava report                  write a support bundle

kubectl finds the plugin through a link to this binary named kubectl-vltava on the PATH.";

/// Inspect and operate resources on Kubernetes; also available as `kubectl vltava`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct KubectlArgs {
    #[command(subcommand)]
    pub(crate) action: Action,
    #[command(flatten)]
    pub(crate) connection: Connection,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct Connection {
    /// Namespace. Defaults to that of the context
    #[arg(short, long, global = true, value_name = "NS")]
    pub(crate) namespace: Option<String>,
    /// Context in the kubeconfig file
    #[arg(long, global = true, value_name = "NAME")]
    pub(crate) context: Option<String>,
    /// Path of the kubeconfig file
    #[arg(long, global = true, value_name = "FILE")]
    pub(crate) kubeconfig: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// Show the resources as a tree, with what each is waiting for
    Status {
        /// Show only this Cluster
        cluster: Option<String>,
        /// List ready Topics and Users even if there are many
        #[arg(long)]
        all: bool,
    },
    /// Forward a local port to a Cluster's web console
    Console {
        /// Name of the Cluster. Optional if the namespace has only one
        cluster: Option<String>,
        /// Local port
        #[arg(short, long, default_value_t = crds::cluster::console::PORT, value_parser = clap::value_parser!(u16).range(1..))]
        port: u16,
    },
    /// Request a rolling restart of a Cluster, Connect, Connector, StreamsApp or SchemaRegistry
    Restart {
        /// KIND/NAME, or the name of a Cluster
        resource: String,
    },
    Drain(DrainArgs),
    /// Show or change the role of a Cluster that has a peer in another region
    #[command(subcommand)]
    Standby(StandbyAction),
    Report(ReportArgs),
}

#[derive(Debug, Subcommand)]
pub(crate) enum StandbyAction {
    /// Show the role, and the data that a failover would keep
    Status {
        /// Name of the Cluster. Optional if the namespace has only one
        cluster: Option<String>,
    },
    /// Make the primary a standby, which is the first step of a switchover
    Demote(RoleArgs),
    /// Make a standby the primary, once the other cluster is demoted
    Promote(PromoteArgs),
}

#[derive(Debug, Args)]
pub(crate) struct RoleArgs {
    /// Name of the Cluster
    pub(crate) cluster: String,
    /// How long to wait for the new role. The change continues afterwards
    #[arg(long, value_name = "SECONDS", default_value_t = 600)]
    pub(crate) timeout: u64,
}

#[derive(Debug, Args)]
pub(crate) struct PromoteArgs {
    #[command(flatten)]
    pub(crate) role: RoleArgs,
    /// Fail over without the other cluster, and lose the records after the restore point
    #[arg(long)]
    pub(crate) force: bool,
    /// Use the newest restore point, even if some topics in it are older than the rest
    #[arg(long, requires = "force")]
    pub(crate) allow_partial: bool,
}

/// Move all partitions off a broker, and then remove it
#[derive(Debug, Args)]
pub(crate) struct DrainArgs {
    /// Name of the Cluster
    pub(crate) cluster: String,
    /// ID of the broker
    pub(crate) broker: i32,
    /// Reduce the number of brokers instead of adding a replacement
    #[arg(long)]
    pub(crate) scale_down: bool,
    /// Show the change and the operator's warnings without applying it
    #[arg(long)]
    pub(crate) dry_run: bool,
}

/// Write a support bundle with the namespace's resources, workloads and events, without secrets
#[derive(Debug, Args)]
pub(crate) struct ReportArgs {
    /// Archive to create
    #[arg(short, long, default_value = "vltava-report.tar.gz")]
    pub(crate) file: PathBuf,
    /// Include recent pod logs, which can quote records
    #[arg(long)]
    pub(crate) logs: bool,
}

#[cfg(not(feature = "kubernetes"))]
pub(crate) fn run(_: KubectlArgs) -> anyhow::Result<std::process::ExitCode> {
    anyhow::bail!(crate::plugins::NO_KUBERNETES)
}
