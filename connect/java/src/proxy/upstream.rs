//! The JVM behind the proxy: its connectors' configurations and secrets.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::http::{Method, StatusCode};
use connect::config::{Config, ConfigDef, ConfigKey, ConfigType};
use connect::foreign::ForeignWorker;
use connect::rest::RestError;
use parking_lot::Mutex;
use serde_json::Value;

use super::mask::{Mask, to_config};
use crate::error::Error;
use crate::rest_client::{Request, RestClient, path};

const MAX_CACHED_CLASSES: usize = 1024;

pub(super) struct Upstream {
    pub(super) worker: Arc<ForeignWorker>,
    pub(super) client: RestClient,
    /// The keys of type PASSWORD, by class.
    password_keys: Mutex<HashMap<String, Arc<ConfigDef>>>,
}

impl Upstream {
    pub(super) fn new(worker: ForeignWorker, address: SocketAddr) -> Result<Self, Error> {
        let client = RestClient::new(address)?;
        Ok(Self { worker: Arc::new(worker), client, password_keys: Mutex::default() })
    }

    /// Returns a connector's configuration and tasks with their secrets, or null.
    pub(super) async fn info(&self, name: &str) -> Result<Value, RestError> {
        // Unlike `/connectors/NAME`, this endpoint also responds during a rebalance.
        Ok(self.client.get("/connectors?expand=info").await?[name]["info"].clone())
    }

    /// Returns the mask for a stored connector.
    pub(super) async fn mask_of(&self, name: &str) -> Result<Mask, RestError> {
        self.mask(to_config(&self.info(name).await?["config"])).await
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

    /// Defines only the passwords of a connector's class. Other keys are then judged by their
    /// names, because plugins often declare secrets as strings.
    pub(super) async fn password_keys(&self, config: &Config) -> Result<Arc<ConfigDef>, RestError> {
        let class = config.get("connector.class").map_or("", |class| class.trim());
        if let Some(def) = self.password_keys.lock().get(class) {
            return Ok(Arc::clone(def));
        }
        let Ok(target) = path(&["connector-plugins", class, "config"]) else {
            return Ok(Arc::new(ConfigDef::new()));
        };
        let response = self.client.send(Request::new(Method::GET, target)).await?;
        let keys = response.body.as_array().into_iter().flatten();
        let def = keys
            .filter(|key| key["type"] == "PASSWORD")
            .filter_map(|key| key["name"].as_str())
            .map(|name| ConfigKey::optional(name, ConfigType::Password))
            .fold(ConfigDef::new(), ConfigDef::define);
        let def = Arc::new(def);
        let mut cache = self.password_keys.lock();
        if response.status.is_success() && cache.len() < MAX_CACHED_CLASSES {
            cache.insert(class.to_owned(), Arc::clone(&def));
        }
        Ok(def)
    }
}
