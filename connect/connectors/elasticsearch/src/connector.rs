//! The connector, which validates the configuration and passes it to each task.

use std::path::Path;
use std::time::Duration;

use connect_api::config::{Config, ConfigDef, ConfigProblem};
use connect_api::{ConnectError, Connector, ConnectorContext, SinkConnector, SinkTask};
use reqwest::Method;

use crate::http::SearchClient;
use crate::indexes;
use crate::keys::{URL, Vendor};
use crate::settings::{Naming, Settings};
use crate::task::SearchSinkTask;

/// Timeout for all requests of a validation.
const LIVE_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug)]
pub(crate) struct SearchSinkConnector(pub(crate) Vendor);

impl Connector for SearchSinkConnector {
    fn config_def(&self) -> ConfigDef {
        self.0.def()
    }

    fn validate(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(Settings::new(self.0, config))
    }

    fn validate_live(&self, config: &Config) -> Vec<(String, String)> {
        // Only a task knows the base directory of relative paths.
        let files = self.file_keys().iter().filter_map(|key| config.get(*key));
        if files.map(|path| path.trim()).any(|path| !path.is_empty() && !path.starts_with('/')) {
            return Vec::new();
        }
        ConfigProblem::list(
            Settings::new(self.0, config).and_then(|settings| check_live(&settings)),
        )
    }

    fn file_keys(&self) -> &'static [&'static str] {
        match self.0 {
            Vendor::Confluent => {
                &["elastic.https.ssl.keystore.location", "elastic.https.ssl.truststore.location"]
            }
            Vendor::Aiven => {
                &["connection.ssl.keystore.location", "connection.ssl.truststore.location"]
            }
        }
    }

    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        Ok(vec![config.clone(); max_tasks as usize])
    }

    fn task_class(&self) -> &'static str {
        match self.0 {
            Vendor::Confluent => "io.confluent.connect.elasticsearch.ElasticsearchSinkTask",
            Vendor::Aiven => "io.aiven.kafka.connect.opensearch.OpenSearchSinkTask",
        }
    }
}

impl SinkConnector for SearchSinkConnector {
    fn task(&self) -> Box<dyn SinkTask> {
        Box::new(SearchSinkTask::new(self.0))
    }
}

/// Uses a dedicated thread and runtime, so any thread can call it.
fn check_live(settings: &Settings) -> Result<(), ConfigProblem> {
    let to_problem = |error: std::io::Error| ConfigProblem::invalid(URL, error);
    let run = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.map_err(to_problem)?.block_on(async {
            let timed_out = |_| ConfigProblem::invalid(URL, "no server answers");
            tokio::time::timeout(LIVE_TIMEOUT, check_access(settings)).await.map_err(timed_out)?
        })
    };
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().spawn_scoped(scope, run).map_err(to_problem)?;
        thread.join().unwrap_or_else(|_| Err(ConfigProblem::invalid(URL, "the check panicked")))
    })
}

/// Checks the credentials, and that resources the connector must not create exist.
async fn check_access(settings: &Settings) -> Result<(), ConfigProblem> {
    let servers =
        SearchClient::new(&settings.connection, &ConnectorContext::new("", Path::new("/")))?;
    let root = servers.request(Method::GET, &[], None).await;
    let root = root.map_err(|reason| ConfigProblem::invalid(URL, reason))?;
    // A write-only user cannot read this page.
    if !matches!(root.status, 200 | 403) {
        return Err(ConfigProblem::invalid(URL, root));
    }
    if let Naming::Listed { key, names } = &settings.naming {
        for name in names.values() {
            indexes::require(&servers, name)
                .await
                .map_err(|reason| ConfigProblem::invalid(key, reason))?;
        }
    }
    Ok(())
}
