//! `vltava plan`: previews the changes from applying manifests.

use std::io::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;

use super::cluster::ClusterArgs;
use crate::up::preview;

/// Exit code if a resource would be created or changed.
const CHANGES: u8 = 3;
/// Exit code if a resource would be rejected.
const REJECTED: u8 = 4;

const EXAMPLES: &str = "Examples:
  vltava plan -f topics/                             against the broker on this machine
  vltava plan -f topics/ --bootstrap kafka:9092      against a cluster
  vltava plan -f shop/ --kubernetes -n shop          against Kubernetes, using ~/.kube/config

Nothing is changed. Over the Kafka protocol, the plan shows which topics would be created, changed (with partitions and bytes to copy) or rejected. With --kubernetes, it checks objects of every kind with the API server, and the operator reports which brokers a Cluster change would add, remove and restart, and how much data would move. In that mode, a spec field that the files omit counts as removed.

Exit codes: 0 no changes; 3 something would change; 4 something would be rejected; 1 the cluster or a file cannot be read; 2 usage error.";

/// Show what applying files would change, without doing it
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct PlanArgs {
    /// Manifest file or directory; may be repeated
    #[arg(short, long = "file", value_name = "DIR|FILE", required = true)]
    files: Vec<PathBuf>,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Compare with Kubernetes instead of a Kafka cluster
    #[arg(short, long, conflicts_with = "bootstrap")]
    kubernetes: bool,
    /// Namespace for resources that specify none. Defaults to the kubeconfig's
    #[arg(short, long, requires = "kubernetes")]
    namespace: Option<String>,
}

pub(crate) async fn run(args: PlanArgs) -> anyhow::Result<ExitCode> {
    let report = if args.kubernetes {
        #[cfg(not(feature = "kubernetes"))]
        anyhow::bail!(crate::plugins::NO_KUBERNETES);
        #[cfg(feature = "kubernetes")]
        crate::kubernetes::preview(&args.files, args.namespace).await?
    } else {
        let client = args.cluster.client()?;
        preview::preview(&args.files, &client).await?
    };
    let mut out = std::io::stdout().lock();
    report.write(&mut out)?;
    out.flush()?;
    Ok(match (report.is_rejected(), report.has_changes()) {
        (true, _) => ExitCode::from(REJECTED),
        (false, true) => ExitCode::from(CHANGES),
        (false, false) => ExitCode::SUCCESS,
    })
}
