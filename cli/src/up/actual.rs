//! What there is, as last seen.

use std::collections::BTreeMap;

use connect::herder::TargetState;

use super::reconcile::streams_app::DesiredApp;

/// The broker's topics, the worker's connectors and the running apps.
#[derive(Debug, Clone, Default)]
pub(crate) struct Actual {
    /// By Kafka's name; every topic of the broker.
    pub(crate) topics: BTreeMap<String, ActualTopic>,
    /// The numbers of partitions of the inputs and internal topics of apps that are to be started.
    pub(crate) app_partitions: BTreeMap<String, i32>,
    /// By name; every connector of the worker, whoever made it.
    pub(crate) connectors: BTreeMap<String, ActualConnector>,
    /// By object name.
    pub(crate) apps: BTreeMap<String, ActualApp>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ActualTopic {
    pub(crate) partitions: i32,
    pub(crate) replicas: i32,
    /// Keys that the topic itself sets; seen only for topics that an object describes.
    pub(crate) config: BTreeMap<String, String>,
    /// Records between the log's start and its end, over all partitions.
    pub(crate) records: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ActualConnector {
    pub(crate) config: BTreeMap<String, String>,
    /// What it was asked to do.
    pub(crate) target: TargetState,
    /// In Kafka Connect's words, such as `RUNNING`.
    pub(crate) state: String,
    pub(crate) tasks: Vec<String>,
    /// First line of the trace of whatever failed.
    pub(crate) failure: Option<String>,
    /// What the worker says of a task that runs, such as that a file was read again from its start.
    pub(crate) note: Option<String>,
    /// What it is still busy with; nothing when it is through with all that there is.
    pub(crate) busy: Option<String>,
}

#[derive(Debug, Clone)]
pub(crate) struct ActualApp {
    /// Which version of the description runs.
    pub(crate) version: DesiredApp,
    pub(crate) state: AppState,
    pub(crate) tasks: usize,
    pub(crate) lag: u64,
    /// Records that could not be processed, and the topic that they are in.
    pub(crate) failed: Option<(u64, String)>,
    /// Where its queryable stores are served.
    pub(crate) query_addr: Option<std::net::SocketAddr>,
    /// What it waits for, or what failed last.
    pub(crate) note: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AppState {
    Starting,
    Running,
    Failed(String),
}
