//! Session setup: waits for user topics, creates internal topics and those of SQL views, and resolves
//! topic ids.

use super::partitions::NotCopartitioned;
use super::retention::OutputRetention;
use super::shared_status::SharedStatus;
use super::status::WorkerState;
use super::{internal_topics, limits};
use crate::manifest::Rebuild;
use crate::platform::{Admin, sleep};
use crate::topology::Topology;
use backoff::Backoff;
use client::{ClientError, NewTopic, TopicDescription};
use protocol::{ErrorCode, Str, Uuid};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Initial and maximum backoff while waiting for missing topics.
pub(super) const INITIAL_BACKOFF: Duration = Duration::from_millis(100);
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// Cluster metadata for a session.
#[derive(Debug, Clone)]
pub(super) struct Plan {
    pub topic_ids: Arc<BTreeMap<Str, Uuid>>,
    /// Partitions of every topic that tasks read.
    pub inputs: BTreeMap<Str, i32>,
    /// Partitions of the topics of global tables.
    pub globals: BTreeMap<Str, i32>,
    /// Partitions of every topic that the app reads or writes.
    pub partitions: BTreeMap<Str, i32>,
    /// Largest batch that all output topics accept.
    pub max_batch_bytes: usize,
    pub retention: OutputRetention,
    /// The id of the app's last rebuild.
    pub rebuild_id: Option<u64>,
    /// That rebuild, until it is complete.
    pub rebuild: Option<Arc<Rebuild>>,
}

impl Plan {
    /// Zero for a topic that the app does not use.
    pub(super) fn topic_id(&self, topic: &Str) -> Uuid {
        self.topic_ids.get(topic).copied().unwrap_or(Uuid::ZERO)
    }
}

#[derive(Debug, thiserror::Error)]
pub(super) enum PlanError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(
        "the topic `{topic}` has {found} partitions and its step asks for {desired}: give the step another name"
    )]
    Repartition { topic: String, found: i32, desired: i32 },
    #[error("topic `{topic}` cannot be created: {error}")]
    Create { topic: String, error: client::ApiError },
    #[error(
        "the changelog `{topic}` has {found} partitions and the app needs {desired}, because a \
         topic it reads was grown or replaced: state cannot be repartitioned; reset the app, or \
         raise `processing.stateVersion`"
    )]
    Changelog { topic: String, found: i32, desired: i32 },
    #[error(
        "the cleanup.policy of the internal topic `{topic}` would lose records, and the worker \
         cannot change it ({error}): set cleanup.policy={required}"
    )]
    CleanupPolicy { topic: String, required: &'static str, error: Box<ClientError> },
    #[error(transparent)]
    Copartition(#[from] NotCopartitioned),
    #[error("topic `{0}` was created but is not visible yet")]
    NotYetCreated(String),
    #[error("the internal topic `{topic}` cannot be deleted for a rebuild: {error}")]
    Delete { topic: String, error: Box<ClientError> },
    #[error("the internal topic `{0}` was deleted but is still visible")]
    NotYetDeleted(String),
}

/// Creates the internal topics. `known` is the result of [`wait_for_topics`].
pub(super) async fn prepare(
    admin: &Admin,
    topology: &Topology,
    application_id: &str,
    shared_status: &SharedStatus,
    mut known: KnownTopics,
) -> Result<Plan, PlanError> {
    shared_status.set_state(WorkerState::Created, Some("creating internal topics".to_owned()));
    internal_topics::ensure(admin, topology, application_id, &mut known).await?;
    let written: Vec<String> = topology.sink_topics().iter().map(ToString::to_string).collect();
    let max_batch_bytes = limits::smallest_batch(admin, &written).await?;
    let retention = OutputRetention::describe(admin, &written).await?;
    if topology.has_views() {
        // A consumer can create the topic automatically before the app does.
        for topic in topology.table_topics().iter().filter(|topic| retention.applies_to(topic)) {
            tracing::warn!(app = application_id, %topic,
                "retention deletes the unchanged rows of an updating view: set the topic's \
                 cleanup.policy to compact");
        }
    }
    let with_count = |name: Str| known.get(&name).map(|(_, partitions)| (name, *partitions));
    let inputs = topology.input_topics(application_id).into_iter().filter_map(with_count).collect();
    let globals =
        topology.globals.tables.iter().filter_map(|t| with_count(t.topic.clone())).collect();
    let partitions = known.keys().cloned().filter_map(with_count).collect();
    let topic_ids = known.into_iter().map(|(name, (id, _))| (name, id)).collect();
    Ok(Plan {
        topic_ids: Arc::new(topic_ids),
        inputs,
        globals,
        partitions,
        max_batch_bytes,
        retention,
        rebuild_id: None,
        rebuild: None,
    })
}

/// Id and number of partitions, by name.
pub(super) type KnownTopics = BTreeMap<Str, (Uuid, i32)>;

pub(super) fn record_topic(known: &mut KnownTopics, topic: &TopicDescription) {
    let partitions = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
    known.insert(Str::copy(&topic.name), (topic.topic_id, partitions));
}

pub(super) async fn wait_for_topics(
    admin: &Admin,
    topology: &Topology,
    shared_status: &SharedStatus,
) -> Result<KnownTopics, PlanError> {
    let sources = topology.source_topics();
    let mut names: Vec<String> = sources.iter().map(ToString::to_string).collect();
    names.extend(topology.sink_topics().iter().map(ToString::to_string));
    names.sort();
    names.dedup();
    let mut backoff = Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF);
    loop {
        let mut described = admin.describe_topics(&names).await?;
        if create_view_topics(admin, topology, &described).await? {
            described = admin.describe_topics(&names).await?;
        }
        let missing: Vec<String> = described
            .iter()
            .filter(|topic| topic.error.is_some() || topic.partitions.is_empty())
            .map(|topic| {
                let usage = if sources.contains(topic.name.as_str()) { "reads" } else { "writes" };
                let cause = topic
                    .error
                    .as_ref()
                    .filter(|error| error.code != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
                let cause = cause.map_or_default(|error| format!(" ({error})"));
                format!("`{}`, which the app {usage}{cause}", topic.name)
            })
            .collect();
        if missing.is_empty() {
            let mut known = KnownTopics::new();
            described.iter().for_each(|topic| record_topic(&mut known, topic));
            return Ok(known);
        }
        let (noun, pronoun) = if missing.len() == 1 { ("topic", "it") } else { ("topics", "them") };
        let message = format!("waiting for the {noun} {}: create {pronoun}", missing.join(" and "));
        shared_status.set_blocked(message);
        sleep(backoff.next_delay()).await;
    }
}

/// Creates the missing topics of SQL views, and returns whether there were any. Waits for the
/// inputs, so that an app with a misspelt one leaves nothing behind.
async fn create_view_topics(
    admin: &Admin,
    topology: &Topology,
    described: &[TopicDescription],
) -> Result<bool, PlanError> {
    let sources = topology.source_topics();
    let is_missing_input =
        |topic: &TopicDescription| topic.error.is_some() && sources.contains(topic.name.as_str());
    if !topology.has_views() || described.iter().any(is_missing_input) {
        return Ok(false);
    }
    let tables = topology.table_topics();
    let mut topics = Vec::new();
    for TopicDescription { name, error, .. } in described {
        if error.as_ref().is_some_and(|it| it.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) {
            let policy = if tables.contains(name.as_str()) { "compact" } else { "delete" };
            topics.push(NewTopic::new(name).with_config(limits::CLEANUP_POLICY, policy));
        }
    }
    let names: Vec<String> = topics.iter().map(|topic| topic.name.clone()).collect();
    if names.is_empty() {
        return Ok(false);
    }
    internal_topics::create(admin, topics).await?;
    internal_topics::describe_created(admin, &names, &mut KnownTopics::new()).await?;
    Ok(true)
}
