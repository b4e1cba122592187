//! A build with the feature `sql`.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use sql::Catalog as _;
use sql::program::TopicUsage;
use streams::app::{Environment, SqlCompiler};
use streams_sql::{Registry, RegistryCatalog, Sql};

use super::{LoadError, Topics};

/// Maximum time to load all schemas of an app.
const LOAD_TIMEOUT: Duration = Duration::from_secs(10);

/// A compiler that knows the registered schemas of some topics. The default knows none.
#[derive(Clone)]
pub(crate) struct Schemas(Arc<dyn SqlCompiler + Send + Sync>);

impl Default for Schemas {
    fn default() -> Self {
        Self(Arc::new(Sql))
    }
}

impl Schemas {
    /// Loads the latest schemas of `topics` from the registry at `urls`.
    pub(crate) async fn load(urls: &str, topics: &BTreeSet<String>) -> Result<Self, LoadError> {
        let registry =
            Registry::new(urls).map_err(|error| LoadError::Rejected(error.to_string()))?;
        let load = RegistryCatalog::load(&registry, |catalog: &RegistryCatalog| {
            for topic in topics {
                // The lookup requests the schema. The compiler reports one that it cannot use.
                let _ = catalog.topic(topic);
            }
        });
        let catalog = match tokio::time::timeout(LOAD_TIMEOUT, load).await {
            Ok(Ok(catalog)) => catalog,
            Ok(Err(error)) if error.is_retriable() => {
                return Err(LoadError::Unavailable(error.to_string()));
            }
            Ok(Err(error)) => return Err(LoadError::Rejected(error.to_string())),
            Err(elapsed) => return Err(LoadError::Unavailable(elapsed.to_string())),
        };
        match topics.iter().find(|topic| matches!(catalog.topic(topic), Ok(None))) {
            Some(topic) => Err(LoadError::Unregistered(topic.clone())),
            None => Ok(Self(Arc::new(Sql::with_catalog(catalog)))),
        }
    }

    pub(crate) fn add_compiler<'a>(&'a self, environment: Environment<'a>) -> Environment<'a> {
        environment.with_sql(&*self.0)
    }
}

/// Returns the topics that `sql` names, or `None` if it does not parse.
pub(crate) fn topics(sql: &str) -> Option<Topics> {
    let TopicUsage { inputs, outputs, registered } = TopicUsage::of(sql).ok()?;
    Some(Topics { inputs, outputs, registered })
}
