//! `vltava sql-endpoint`: one instance of the PostgreSQL endpoint in the foreground.

use std::net::SocketAddr;
use std::num::NonZeroU16;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;

use super::cluster::ClusterArgs;
use crate::sql_limits::LimitArgs;

const EXAMPLES: &str = "\
Examples:
  vltava sql-endpoint -b kafka:9092
  vltava sql-endpoint -b kafka:9092 --resources apps --registry http://registry:8081
  vltava sql-endpoint -b kafka:9093 --command-config sasl.properties \\
      --listen 0.0.0.0:5432 --tls-cert tls.crt --tls-key tls.key
  psql postgresql://vltava@127.0.0.1:5433/vltava

If --command-config selects PLAIN, SCRAM or OAUTHBEARER, each user logs in with their own Kafka credentials. Otherwise the endpoint listens only on loopback, unless VLTAVA_SQL_PASSWORD has a password for users to enter.

By default, 16 queries run concurrently, 8 of them for one user. Each may use 128Mi and 300 seconds, and return 1Gi. The indexes share 256Mi.";

/// Serve topics and views to PostgreSQL clients, read-only
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct SqlEndpointArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Address to listen on. Any but a loopback address requires SASL with --tls-cert, or else
    /// VLTAVA_SQL_PASSWORD
    #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:5433")]
    listen: SocketAddr,
    /// Address for /healthz and /metrics. Disabled by default
    #[arg(long, value_name = "IP:PORT")]
    admin_listen: Option<SocketAddr>,
    /// PEM file with the endpoint's certificate chain; every client must then use TLS
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    tls_cert: Option<PathBuf>,
    /// PEM file with the certificate's private key
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    tls_key: Option<PathBuf>,
    /// The claim of an OAuth token from which the brokers take the user's name
    #[arg(long, value_name = "CLAIM", default_value = "sub")]
    user_claim: String,
    /// Comma-separated schema registry URLs
    #[arg(long, value_name = "URL")]
    registry: Option<String>,
    /// Manifests of the StreamsApps whose SQL defines the columns of views and sources. Edits apply
    /// without a restart
    #[arg(long, value_name = "DIR")]
    resources: Option<PathBuf>,
    /// Maximum number of sessions. Defaults to 256
    #[arg(long, value_name = "N")]
    max_connections: Option<NonZeroU16>,
    /// Log the text of each statement, which can contain personal data
    #[arg(long)]
    log_statements: bool,
    #[command(flatten)]
    limits: LimitArgs,
}

/// Returns the password that the user chose. It has no flag, because other users of the machine can
/// read command lines.
#[cfg(feature = "sql")]
pub(crate) fn configured_password() -> Option<String> {
    std::env::var("VLTAVA_SQL_PASSWORD").ok().filter(|password| !password.trim().is_empty())
}

#[cfg(not(feature = "sql"))]
pub(crate) async fn run(_: SqlEndpointArgs) -> anyhow::Result<ExitCode> {
    anyhow::bail!(crate::plugins::NO_SQL)
}

#[cfg(feature = "sql")]
pub(crate) async fn run(args: SqlEndpointArgs) -> anyhow::Result<ExitCode> {
    use anyhow::Context as _;
    use sql_endpoint::{Endpoint, EndpointConfig};
    use sql_session::{Engine, Limits};

    use crate::sql_definitions::Loader;

    let stop = crate::shutdown::on_signal()?;
    let properties = args.cluster.config.properties()?;
    let mut config = EndpointConfig::new(args.cluster.brokers.bootstrap(&properties));
    config.properties = properties;
    config.listen = args.listen;
    config.admin_listen = args.admin_listen;
    config.access_password = configured_password();
    config.tls = args.tls_cert.zip(args.tls_key);
    config.user_claim = args.user_claim;
    config.registry = args.registry;
    config.logs_statements = args.log_statements;
    if let Some(max_connections) = args.max_connections {
        config.max_connections = max_connections.get().into();
    }

    let loader = Loader::for_service(
        Vec::from_iter(args.resources),
        config.registry.as_deref(),
        &config.bootstrap,
        &config.properties,
    )?;
    let definitions = loader.start().await?;
    let limits = args.limits.apply_to(Limits::default());
    let engine = Engine::new(limits, definitions).context("cannot start the SQL engine")?;
    let endpoint = Endpoint::start(config, engine).await?;
    let admin = endpoint.admin_addr().map(tracing::field::display);
    tracing::info!(address = %endpoint.local_addr(), admin, "the SQL endpoint serves");
    stop.cancelled().await;
    endpoint.shutdown().await;
    tracing::info!("the SQL endpoint has stopped");
    Ok(ExitCode::SUCCESS)
}
