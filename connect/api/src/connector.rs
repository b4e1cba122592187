//! What source and sink connectors have in common.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::error::ConnectError;
use crate::config::{Config, ConfigDef};

/// One connector's plan: it checks its configuration and splits the work into tasks. It moves no records.
pub trait Connector: Send + Sync {
    /// The configuration keys of the connector, beside those that every connector has.
    fn config_def(&self) -> ConfigDef;

    /// Checks what a [`ConfigDef`] cannot say: keys that depend on each other.
    ///
    /// Returns a key and a sentence for each problem. Must not do I/O: the answer is the same on every worker.
    fn validate(&self, _config: &Config) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Checks the configuration against the system that the connector is for: whether it answers, lets this user in, and has what is
    /// named. Called on one worker only, on a thread that may block; gives a key and a sentence for each problem.
    fn validate_live(&self, _config: &Config) -> Vec<(String, String)> {
        Vec::new()
    }

    /// The topics and files that the connector uses, as far as its configuration says: who runs several connectors begins with those
    /// that others wait for.
    fn uses(&self, _config: &Config) -> Uses {
        Uses::default()
    }

    /// The keys whose values are paths of files on the worker's machine. A worker may forbid those outside its folder for files.
    fn file_keys(&self) -> &'static [&'static str] {
        &[]
    }

    /// Called once before [`Connector::task_configs`], on the worker that owns the connector.
    ///
    /// # Errors
    /// The connector becomes FAILED with this error as its trace; its tasks go on with what they had. After a retriable error the
    /// worker starts it again.
    fn start(&mut self, _context: ConnectorContext, _config: &Config) -> Result<(), ConnectError> {
        Ok(())
    }

    /// The configuration of each task, at most `max_tasks` of them.
    ///
    /// # Errors
    /// As for [`Connector::start`].
    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError>;

    /// The name of the task's class, which Kafka keeps in each task's configuration as `task.class`.
    fn task_class(&self) -> &'static str;

    fn stop(&mut self) {}
}

/// What a connector reads and writes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Uses {
    /// Topics that it writes.
    pub topics_written: Vec<String>,
    /// Files that it reads.
    pub files_read: Vec<String>,
    /// Files that it writes.
    pub files_written: Vec<String>,
}

/// Has the worker call [`Connector::task_configs`] again.
pub trait TaskRequest: Send + Sync + std::fmt::Debug {
    fn request(&self);
}

/// What a connector and its tasks know of the worker that runs them.
#[derive(Clone, Debug)]
pub struct ConnectorContext {
    pub name: Arc<str>,
    files_dir: Arc<Path>,
    tasks: Option<Arc<dyn TaskRequest>>,
}

impl ConnectorContext {
    pub fn new(name: &str, files_dir: &Path) -> ConnectorContext {
        ConnectorContext { name: name.into(), files_dir: files_dir.into(), tasks: None }
    }

    /// The same for a connector that may ask for other tasks.
    #[must_use]
    pub fn with_task_request(mut self, tasks: Arc<dyn TaskRequest>) -> ConnectorContext {
        self.tasks = Some(tasks);
        self
    }

    /// Asks the worker to split the work anew: there is more of it, such as another table, or less.
    pub fn request_tasks(&self) {
        if let Some(tasks) = &self.tasks {
            tasks.request();
        }
    }

    /// Where a file named in a configuration lies: relative paths are below the worker's folder for files.
    pub fn file(&self, path: &str) -> PathBuf {
        self.files_dir.join(path)
    }
}
