//! The interface shared by source and sink connectors.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::error::ConnectError;
use crate::config::{Config, ConfigDef};
use crate::{HostPolicy, TopicHistory, TopicWriter};

/// A connector, which validates its configuration and splits work into tasks. It moves no records.
pub trait Connector: Send + Sync {
    /// Returns the connector-specific configuration keys.
    fn config_def(&self) -> ConfigDef;

    /// Validates dependencies between keys, which a [`ConfigDef`] cannot express.
    ///
    /// Returns a key and a message per problem. Must not do I/O, so that all workers agree.
    fn validate(&self, _config: &Config) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Validates connectivity, credentials and referenced resources against the external system.
    /// Runs on one worker, on a thread that may block. Returns a key and a message per problem.
    fn validate_live(&self, _config: &Config) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Returns the topics and files known from the configuration, used to order connector startup.
    fn uses(&self, _config: &Config) -> Uses {
        Uses::default()
    }

    /// Returns whether this is a source whose tasks never reach the end of their input.
    fn is_unbounded(&self, _config: &Config) -> bool {
        false
    }

    /// Returns the keys that hold local file paths. A worker may restrict them to its files
    /// directory.
    fn file_keys(&self) -> &'static [&'static str] {
        &[]
    }

    /// Called once before [`Connector::task_configs`], on the worker that owns the connector.
    ///
    /// # Errors
    /// The connector becomes FAILED with this error as its trace, while its tasks keep their
    /// current configs. The worker restarts it after a retriable error.
    fn start(&mut self, _context: ConnectorContext, _config: &Config) -> Result<(), ConnectError> {
        Ok(())
    }

    /// Returns at most `max_tasks` task configurations.
    ///
    /// # Errors
    /// As for [`Connector::start`].
    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError>;

    /// Returns the task class name, stored as `task.class` in each task's configuration.
    fn task_class(&self) -> &'static str;

    fn stop(&mut self) {}
}

/// Resources that a connector reads and writes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Uses {
    /// Topics that it writes.
    pub topics_written: Vec<String>,
    /// Files that it reads.
    pub files_read: Vec<String>,
    /// Files that it writes.
    pub files_written: Vec<String>,
}

/// Asks the worker to call [`Connector::task_configs`] again.
pub trait TaskRequest: Send + Sync + std::fmt::Debug {
    fn request(&self);
}

/// Worker context available to a connector and its tasks.
#[derive(Clone, Debug)]
pub struct ConnectorContext {
    pub name: Arc<str>,
    files_dir: Arc<Path>,
    tasks: Option<Arc<dyn TaskRequest>>,
    reserved_topics: Arc<[String]>,
    host_policy: HostPolicy,
    topic_writer: Option<Arc<dyn TopicWriter>>,
    topic_history: Option<Arc<dyn TopicHistory>>,
}

impl ConnectorContext {
    pub fn new(name: &str, files_dir: &Path) -> ConnectorContext {
        ConnectorContext {
            name: name.into(),
            files_dir: files_dir.into(),
            tasks: None,
            reserved_topics: Arc::default(),
            host_policy: HostPolicy::default(),
            topic_writer: None,
            topic_history: None,
        }
    }

    /// Enables task reconfiguration requests.
    #[must_use]
    pub fn with_task_request(mut self, tasks: Arc<dyn TaskRequest>) -> ConnectorContext {
        self.tasks = Some(tasks);
        self
    }

    /// Requests task reconfiguration, for example after a table is added or removed.
    pub fn request_tasks(&self) {
        if let Some(tasks) = &self.tasks {
            tasks.request();
        }
    }

    /// Sets the topics that connectors may not write.
    #[must_use]
    pub fn with_reserved_topics(mut self, topics: impl IntoIterator<Item = String>) -> Self {
        self.reserved_topics = topics.into_iter().collect();
        self
    }

    /// Returns the topics whose records the worker rejects. A connector with a separate Kafka
    /// client must not change them either.
    pub fn reserved_topics(&self) -> &[String] {
        &self.reserved_topics
    }

    /// Sets the hosts that the connector may send HTTP requests to.
    #[must_use]
    pub fn with_host_policy(mut self, policy: HostPolicy) -> Self {
        self.host_policy = policy;
        self
    }

    /// Returns the policy that a connector must enforce if its users can send arbitrary requests.
    pub fn host_policy(&self) -> &HostPolicy {
        &self.host_policy
    }

    /// Lets a sink task write to topics.
    #[must_use]
    pub fn with_topic_writer(mut self, writer: Arc<dyn TopicWriter>) -> Self {
        self.topic_writer = Some(writer);
        self
    }

    /// Returns the writer of a sink task whose connector declares [`Uses::topics_written`].
    pub fn topic_writer(&self) -> Option<&Arc<dyn TopicWriter>> {
        self.topic_writer.as_ref()
    }

    /// Lets a source task check whether its topics were written before.
    #[must_use]
    pub fn with_topic_history(mut self, history: Arc<dyn TopicHistory>) -> Self {
        self.topic_history = Some(history);
        self
    }

    /// Returns the history of the topics, which a worker gives to every source task.
    pub fn topic_history(&self) -> Option<&Arc<dyn TopicHistory>> {
        self.topic_history.as_ref()
    }

    /// Resolves a configured path against the worker's files directory.
    pub fn file(&self, path: &str) -> PathBuf {
        self.files_dir.join(path)
    }
}
