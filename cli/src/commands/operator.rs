//! `vltava operator`: reconciles custom resources in a Kubernetes cluster.

use std::process::ExitCode;

use clap::Args;

const EXAMPLES: &str = "\
Examples:
  vltava operator                       all namespaces; credentials of the pod, or of ~/.kube/config
  vltava operator --namespace streaming

It runs in the pod that the Helm chart installs: helm install vltava charts/vltava";

/// Run the Kubernetes operator
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct OperatorArgs {
    /// Comma-separated namespaces to watch. Defaults to all namespaces
    #[arg(short, long, env = "WATCH_NAMESPACE", value_name = "NS")]
    namespace: Option<String>,
}

#[cfg(not(feature = "kubernetes"))]
pub(crate) async fn run(_: OperatorArgs) -> anyhow::Result<ExitCode> {
    anyhow::bail!(crate::plugins::NO_KUBERNETES)
}

#[cfg(feature = "kubernetes")]
pub(crate) async fn run(args: OperatorArgs) -> anyhow::Result<ExitCode> {
    use crate::app_library::{Library, check_app};

    let stop = crate::shutdown::on_signal()?;
    let config = ::operator::OperatorConfig::from_env().with_check(check_app);
    let config =
        ::operator::OperatorConfig { namespace: args.namespace.or(config.namespace), ..config };
    let mut extensions = ::operator::Extensions::default();
    extensions.apps = Some(&Library);
    extensions.check_broker_config = Some(|config| {
        ::broker::config::check_broker_configs(config).err().map_or_default(|error| error.0)
    });
    ::operator::run_with_extensions(config, extensions, stop).await?;
    Ok(ExitCode::SUCCESS)
}
