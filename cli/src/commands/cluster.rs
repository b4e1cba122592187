//! Connection and authentication flags shared by all tools and workers.

use ::streams::program::CommandConfig;
use clap::Args;
use client::{Client, ClientConfig};

/// Short enough that a wrong broker address is reported quickly.
const RETRY_TIMEOUT_MS: u32 = 15_000;

#[derive(Debug, Args)]
pub(crate) struct ClusterArgs {
    #[command(flatten)]
    pub(crate) brokers: BrokersArgs,
    #[command(flatten)]
    pub(crate) config: CommandConfig,
}

#[derive(Debug, Args)]
pub(crate) struct BrokersArgs {
    /// Comma-separated broker addresses; at least one must be reachable
    #[arg(
        short,
        long,
        env = "VLTAVA_BOOTSTRAP",
        default_value = "127.0.0.1:9092",
        value_name = "HOST:PORT",
        global = true,
        help_heading = "Cluster"
    )]
    pub(crate) bootstrap: String,
}

impl ClusterArgs {
    /// Creates a client without connecting.
    ///
    /// # Errors
    /// If the addresses or the `--command-config` file are invalid.
    pub(crate) fn client(&self) -> anyhow::Result<Client> {
        self.patient_client(RETRY_TIMEOUT_MS)
    }

    /// Creates a client with the given retry timeout.
    ///
    /// # Errors
    /// If the addresses or the `--command-config` file are invalid.
    pub(crate) fn patient_client(&self, retry_timeout_ms: u32) -> anyhow::Result<Client> {
        let mut config = ClientConfig::new(&self.brokers.bootstrap).with_client_id("vltava");
        config.retry_timeout_ms = retry_timeout_ms;
        config.validate()?;
        Ok(Client::with_security(config, self.config.security()?.1))
    }
}
