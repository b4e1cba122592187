//! Connection and authentication flags shared by all tools and workers.

use ::streams::program::CommandConfig;
use anyhow::Context as _;
use clap::Args;
use client::{Client, ClientConfig, ClientSecurity, Properties};

/// Short enough that a wrong broker address is reported quickly.
const RETRY_TIMEOUT_MS: u32 = 15_000;
/// Long enough to retry a request that a frozen broker has let time out.
const FAILOVER_TIMEOUT_MS: u32 = 120_000;
const PROBE_TIMEOUT_MS: u32 = 1_000;

#[derive(Debug, Args)]
pub(crate) struct ClusterArgs {
    #[command(flatten)]
    pub(crate) brokers: BrokersArgs,
    #[command(flatten)]
    pub(crate) config: CommandConfig,
}

#[derive(Debug, Args)]
pub(crate) struct BrokersArgs {
    /// Comma-separated broker addresses; at least one must be reachable. Defaults to bootstrap.servers
    /// of --command-config, or 127.0.0.1:9092
    #[arg(
        short,
        long,
        visible_alias = "bootstrap-server",
        env = "VLTAVA_BOOTSTRAP",
        value_name = "HOST:PORT",
        global = true,
        help_heading = "Cluster"
    )]
    bootstrap: Option<String>,
}

impl BrokersArgs {
    /// Returns the addresses, given the properties of `--command-config`.
    pub(crate) fn bootstrap<'a>(&'a self, properties: &'a Properties) -> &'a str {
        self.bootstrap
            .as_ref()
            .or(properties.get("bootstrap.servers"))
            .map_or("127.0.0.1:9092", String::as_str)
    }
}

impl ClusterArgs {
    /// Creates a client without connecting.
    ///
    /// # Errors
    /// If the addresses or the `--command-config` file are invalid.
    pub(crate) fn client(&self) -> anyhow::Result<Client> {
        let (config, security) = self.settings(RETRY_TIMEOUT_MS)?;
        Ok(Client::with_security(config, security))
    }

    /// Checks that a broker responds, and creates a client that outlasts a broker's failure.
    ///
    /// # Errors
    /// If the settings are invalid, or no broker responds.
    pub(crate) async fn connect(&self) -> anyhow::Result<Client> {
        self.client()?.admin().describe_cluster().await.context("cannot connect")?;
        let (config, security) = self.settings(FAILOVER_TIMEOUT_MS)?;
        Ok(Client::with_security(config, security))
    }

    /// Creates a client with a long retry timeout, and warns if its first connection fails.
    ///
    /// # Errors
    /// If the addresses or the `--command-config` file are invalid.
    pub(crate) fn retrying_client(&self, retry_timeout_ms: u32) -> anyhow::Result<Client> {
        let (config, security) = self.settings(retry_timeout_ms)?;
        let client = Client::with_security(config, security);
        warn_if_unreachable(&client);
        Ok(client)
    }

    fn settings(&self, retry_timeout_ms: u32) -> anyhow::Result<(ClientConfig, ClientSecurity)> {
        let (properties, security) = self.config.security()?;
        let mut config =
            ClientConfig::new(self.brokers.bootstrap(&properties)).with_client_id("vltava");
        config.retry_timeout_ms = retry_timeout_ms;
        config.validate()?;
        Ok((config, security))
    }
}

/// Installs the client certificate of `--command-config` for requests to a schema registry.
///
/// SQL that takes its columns from a secured registry needs it before the app is compiled.
pub(crate) fn use_certificate(config: &CommandConfig) -> anyhow::Result<()> {
    transport::upgrade::use_certificate_of(&config.properties()?).context("--command-config")
}

/// Logs a warning if the first connection fails, since `client` retries silently.
pub(crate) fn warn_if_unreachable(client: &Client) {
    let config = ClientConfig { retry_timeout_ms: PROBE_TIMEOUT_MS, ..client.config().clone() };
    let probe = Client::with_security(config, client.security().clone());
    tokio::spawn(async move {
        if let Err(error) = probe.admin().describe_cluster().await
            && error.is_retriable()
        {
            tracing::warn!("{error}; retrying");
        }
    });
}
