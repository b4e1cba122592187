//! The JVM behind the proxy: its connectors' configurations and secrets.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::http::StatusCode;
use connect::config::{Config, ConfigDef};
use connect::foreign::ForeignWorker;
use connect::rest::RestError;
use serde_json::Value;

use super::mask::{Mask, to_config};
use super::passwords::Passwords;
use crate::error::Error;
use crate::rest_client::RestClient;

pub(super) struct Upstream {
    pub(super) worker: Arc<ForeignWorker>,
    pub(super) client: RestClient,
    passwords: Passwords,
}

impl Upstream {
    pub(super) fn new(worker: ForeignWorker, address: SocketAddr) -> Result<Self, Error> {
        let client = RestClient::new(address)?;
        Ok(Self { worker: Arc::new(worker), client, passwords: Passwords::default() })
    }

    /// Returns a connector's configuration and tasks with their secrets, or null.
    pub(super) async fn info(&self, name: &str) -> Result<Value, RestError> {
        Ok(self.infos().await?[name]["info"].clone())
    }

    /// Returns the expanded list of connectors. Unlike `/connectors/NAME`, it is also available
    /// during a rebalance.
    pub(super) async fn infos(&self) -> Result<Value, RestError> {
        self.client.get("/connectors?expand=info").await
    }

    /// Returns a connector's stored configuration, which is empty if it does not exist.
    pub(super) async fn config(&self, name: &str) -> Result<Config, RestError> {
        Ok(to_config(&self.info(name).await?["config"]))
    }

    pub(super) async fn mask(&self, config: Config) -> Result<Mask, RestError> {
        let def = self.password_keys(&config).await?;
        let worker = Arc::clone(&self.worker);
        let resolving = tokio::task::spawn_blocking(move || match worker.resolve(&def, &config) {
            Ok((resolved, secrets)) => Ok(Mask { def, config, resolved, secrets }),
            Err(problem) => Err(RestError::bad_request(problem.message)),
        });
        resolving.await.map_err(|_| RestError::of(StatusCode::INTERNAL_SERVER_ERROR))?
    }

    pub(super) async fn password_keys(&self, config: &Config) -> Result<ConfigDef, RestError> {
        self.passwords.of(&self.client, config).await
    }
}
