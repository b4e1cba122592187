//! Units of assignment: connectors and tasks.

use std::collections::BTreeSet;
use std::fmt;

/// One task of a connector.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct TaskId {
    pub connector: String,
    pub task: u32,
}

impl TaskId {
    pub fn new(connector: &str, task: u32) -> TaskId {
        TaskId { connector: connector.to_owned(), task }
    }
}

impl fmt::Display for TaskId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.connector, self.task)
    }
}

/// A unit of work that runs on one worker at a time. Connectors sort before tasks.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Job {
    /// The connector itself, without its tasks.
    Connector(String),
    Task(TaskId),
}

/// A set of connectors and tasks.
pub type Work = BTreeSet<Job>;

impl Job {
    /// Returns the name of the job's connector.
    pub fn connector(&self) -> &str {
        match self {
            Job::Connector(name) => name,
            Job::Task(id) => &id.connector,
        }
    }

    pub fn is_task(&self) -> bool {
        matches!(self, Job::Task(_))
    }

    /// Returns the jobs for a connector and its first `tasks` tasks.
    pub fn all_of(connector: &str, tasks: u32) -> impl Iterator<Item = Job> {
        let tasks = (0..tasks).map(move |task| Job::Task(TaskId::new(connector, task)));
        std::iter::once(Job::Connector(connector.to_owned())).chain(tasks)
    }
}

impl fmt::Display for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Job::Connector(name) => write!(f, "connector {name}"),
            Job::Task(id) => write!(f, "task {id}"),
        }
    }
}
