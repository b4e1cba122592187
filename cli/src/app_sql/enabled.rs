//! A build with the feature `sql`.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use sql::Catalog as _;
use sql::program::TopicUsage;
use streams::app::spec::AppSpec;
use streams::app::{Environment, SqlCompiler};
use streams_sql::{AppRelations, Registry, RegistryCatalog, Sql};

use super::{LoadError, Topics};

/// Maximum time to load all schemas of an app.
const LOAD_TIMEOUT: Duration = Duration::from_secs(10);

/// A compiler that knows the registered schemas of some topics. The default knows none.
#[derive(Clone)]
pub(crate) struct Schemas {
    catalog: RegistryCatalog,
    compiler: Arc<dyn SqlCompiler + Send + Sync>,
}

impl Default for Schemas {
    fn default() -> Self {
        Self { catalog: RegistryCatalog::default(), compiler: Arc::new(Sql) }
    }
}

impl Schemas {
    /// Loads the latest schemas of `topics` from the registry at `urls`.
    pub(crate) async fn load(urls: &str, topics: &BTreeSet<String>) -> Result<Self, LoadError> {
        let registry =
            Registry::new(urls).map_err(|error| LoadError::Rejected(error.to_string()))?;
        Self::load_from(&registry, topics).await
    }

    pub(crate) async fn load_from(
        registry: &Registry,
        topics: &BTreeSet<String>,
    ) -> Result<Self, LoadError> {
        let load = RegistryCatalog::load(registry, |catalog: &RegistryCatalog| {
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
            None => Ok(Self { compiler: Arc::new(Sql::with_catalog(catalog.clone())), catalog }),
        }
    }

    pub(crate) fn add_compiler<'a>(&'a self, environment: Environment<'a>) -> Environment<'a> {
        environment.with_sql(&*self.compiler)
    }

    /// Returns the relations with which queries read the topics of an app.
    pub(crate) fn relations(&self, spec: &AppSpec) -> anyhow::Result<AppRelations> {
        streams_sql::relations(spec, &self.catalog).map_err(|diagnostics| {
            let messages = Vec::from_iter(diagnostics.iter().map(ToString::to_string));
            anyhow::Error::msg(messages.join("; "))
        })
    }
}

/// Returns the topics that `sql` names, or `None` if it does not parse.
pub(crate) fn topics(sql: &str) -> Option<Topics> {
    let TopicUsage { inputs, outputs, registered } = TopicUsage::of(sql).ok()?;
    Some(Topics { inputs, outputs, registered })
}
