//! Creates and validates repartition, changelog and dead-letter topics.

use super::limits;
use super::partitions::Counts;
use super::plan::{INITIAL_BACKOFF, KnownTopics, PlanError, record_topic};
use crate::platform::{Admin, delete_topic, planted, sleep};
use crate::topology::{InternalTopic, InternalTopicKind, Topology};
use client::{ClientError, ConfigOp, NewTopic};
use protocol::{ErrorCode, Str, Uuid};
use std::collections::BTreeMap;

/// Attempts to see a created or deleted topic before the session is restarted.
const MAX_DESCRIBE_ATTEMPTS: u32 = 50;

/// Adds the internal topics to `known`, which holds the user topics.
pub(super) async fn ensure(
    admin: &Admin,
    topology: &Topology,
    application_id: &str,
    known: &mut KnownTopics,
) -> Result<(), PlanError> {
    describe_internal(admin, topology, application_id, known).await?;
    let desired = internal_topics(
        topology,
        application_id,
        &with_explicit_counts(topology, application_id, known)?,
    )?;
    let max_record_bytes = topology.max_record_bytes;
    let new = desired.iter().filter(|topic| !known.contains_key(&topic.name));
    let mut missing: Vec<NewTopic> = new.map(|topic| topic.create(max_record_bytes)).collect();
    let late =
        topology.late_record_topic().filter(|late| Some(*late) != topology.dead_letter_topic());
    for topic in topology.dead_letter_topic().into_iter().chain(late) {
        let described = admin.describe_topics(&[topic.to_string()]).await?;
        let exists = described.iter().all(|topic| topic.error.is_none());
        missing.extend((!exists).then(|| NewTopic::new(topic.to_string())));
    }
    let names: Vec<String> = missing.iter().map(|topic| topic.name.clone()).collect();
    create(admin, missing).await?;
    describe_created(admin, &names, known).await?;
    // Another worker may have created them with different partition counts.
    check(topology, application_id, known)?;
    let internal: Vec<String> = desired.iter().map(|topic| topic.name.to_string()).collect();
    limits::raise(admin, &internal, max_record_bytes).await?;
    planted!(CleanupPolicyUnchecked, return Ok(()));
    correct_configs(admin, &desired).await
}

/// Creates repartition topics with these partition counts.
pub(super) async fn create_repartition(
    admin: &Admin,
    topology: &Topology,
    topics: BTreeMap<Str, i32>,
) -> Result<(), PlanError> {
    let kind = InternalTopicKind::Repartition;
    let desired =
        topics.into_iter().map(|(name, partitions)| DesiredTopic { name, kind, partitions });
    create(admin, desired.map(|topic| topic.create(topology.max_record_bytes)).collect()).await
}

/// Corrects the configs under which an existing internal topic would lose or alter records.
async fn correct_configs(admin: &Admin, desired: &[DesiredTopic]) -> Result<(), PlanError> {
    let names: Vec<String> = desired.iter().map(|topic| topic.name.to_string()).collect();
    if names.is_empty() {
        return Ok(());
    }
    for (topic, configs) in admin.describe_topic_configs(&names).await? {
        let desired_topic =
            desired.iter().find(|desired_topic| desired_topic.name.as_str() == topic);
        let (Some(desired_topic), Ok(configs)) = (desired_topic, configs) else { continue };
        for (key, required) in
            desired_topic.kind.configs().into_iter().filter(|(key, _)| *key != "segment.bytes")
        {
            let Some(found) = limits::value(&configs, key).filter(|found| *found != required)
            else {
                continue;
            };
            let change = (key.to_owned(), ConfigOp::Set(required.to_owned()));
            match admin.alter_topic_configs(&topic, vec![change]).await {
                Ok(()) => tracing::warn!(
                    topic,
                    key,
                    found,
                    required,
                    "corrected a config of an internal topic"
                ),
                Err(error) if key == limits::CLEANUP_POLICY => {
                    return Err(PlanError::CleanupPolicy {
                        topic,
                        required,
                        error: Box::new(error),
                    });
                }
                Err(error) => tracing::warn!(topic, key, found, required, %error,
                    "cannot correct a config of an internal topic: set it to the required value"),
            }
        }
    }
    Ok(())
}

/// Validates the partition counts of the `known` topics.
pub(super) fn check(
    topology: &Topology,
    application_id: &str,
    known: &KnownTopics,
) -> Result<(), PlanError> {
    let all = with_explicit_counts(topology, application_id, known)?;
    let desired = internal_topics(topology, application_id, &all)?;
    desired.iter().try_for_each(|topic| check_partitions(topic, known))
}

/// Returns `known` plus the repartition topics that have an explicit partition count.
fn with_explicit_counts(
    topology: &Topology,
    application_id: &str,
    known: &KnownTopics,
) -> Result<KnownTopics, PlanError> {
    let mut all = known.clone();
    for (topic, desired) in topology.chosen_partitions(application_id) {
        let &mut (_, found) = all.entry(topic.clone()).or_insert((Uuid::default(), desired));
        if found != desired {
            return Err(PlanError::Repartition { topic: topic.to_string(), found, desired });
        }
    }
    Ok(all)
}

/// An internal topic and how many partitions it must have.
#[derive(Debug)]
struct DesiredTopic {
    name: Str,
    kind: InternalTopicKind,
    partitions: i32,
}

impl DesiredTopic {
    fn create(&self, max_record_bytes: usize) -> NewTopic {
        let new = NewTopic::new(self.name.to_string()).with_partitions(self.partitions);
        let configs = self.kind.configs().into_iter().map(|(key, value)| (key, value.to_owned()));
        configs
            .chain([limits::internal(max_record_bytes)])
            .fold(new, |new, (key, value)| new.with_config(key, value))
    }
}

fn internal_topics(
    topology: &Topology,
    application_id: &str,
    known: &KnownTopics,
) -> Result<Vec<DesiredTopic>, PlanError> {
    let existing =
        known.iter().map(|(name, (_, partitions))| (name.clone(), *partitions)).collect();
    let counts = Counts::new(topology, application_id, existing)?;
    let desired = |topic: InternalTopic| {
        let partitions = counts.of(&topic);
        (topic.name.clone(), DesiredTopic { name: topic.name, kind: topic.kind, partitions })
    };
    // Several subtopologies may write one topic.
    let by_name: BTreeMap<Str, DesiredTopic> =
        topology.internal_topics(application_id).into_iter().map(desired).collect();
    Ok(by_name.into_values().collect())
}

/// Adds the existing internal topics to the known ones.
pub(super) async fn describe_internal(
    admin: &Admin,
    topology: &Topology,
    application_id: &str,
    known: &mut KnownTopics,
) -> Result<(), PlanError> {
    let internal = topology.internal_topics(application_id);
    let names: Vec<String> = internal.iter().map(|topic| topic.name.to_string()).collect();
    for described in admin.describe_topics(&names).await? {
        match described.error {
            None => record_topic(known, &described),
            Some(error) if error.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {}
            Some(error) => return Err(ClientError::Api(error).into()),
        }
    }
    Ok(())
}

/// Returns the ids of those optional topics that exist, by name.
pub(super) async fn existing(
    admin: &Admin,
    names: &[String],
) -> Result<BTreeMap<String, Uuid>, ClientError> {
    // The app cannot use a topic that its ACLs do not list, or whose name is too long.
    const ABSENT: [ErrorCode; 3] = [
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode::TOPIC_AUTHORIZATION_FAILED,
        ErrorCode::INVALID_TOPIC_EXCEPTION,
    ];
    let mut ids = BTreeMap::new();
    if names.is_empty() {
        return Ok(ids);
    }
    for topic in admin.describe_topics(names).await? {
        match topic.error {
            Some(error) if ABSENT.contains(&error.code) => {}
            Some(error) => return Err(ClientError::Api(error)),
            None => _ = ids.insert(topic.name, topic.topic_id),
        }
    }
    Ok(ids)
}

pub(super) async fn create(admin: &Admin, topics: Vec<NewTopic>) -> Result<(), PlanError> {
    if topics.is_empty() {
        return Ok(());
    }
    for (topic, outcome) in admin.create_topics(topics).await? {
        match outcome {
            // Another worker of the app was faster.
            Err(error) if error.code == ErrorCode::TOPIC_ALREADY_EXISTS => {}
            Err(error) => return Err(PlanError::Create { topic, error }),
            Ok(()) => tracing::info!(topic, "created a topic"),
        }
    }
    Ok(())
}

/// Deletes the topics that have these names and ids. Their successors are never affected, however
/// late a request arrives.
pub(super) async fn delete(admin: &Admin, ids: &BTreeMap<String, String>) -> Result<(), PlanError> {
    let mut names: Vec<String> = ids.keys().cloned().collect();
    for _ in 0..MAX_DESCRIBE_ATTEMPTS {
        let mut remaining = existing(admin, &names).await?;
        remaining.retain(|name, id| ids.get(name) == Some(&id.to_string()));
        if remaining.is_empty() {
            return Ok(());
        }
        names = remaining.keys().cloned().collect();
        for (topic, id) in remaining {
            if let Err(error) = delete_topic(admin, id).await {
                return Err(PlanError::Delete { topic, error: Box::new(error) });
            }
        }
        sleep(INITIAL_BACKOFF).await;
    }
    Err(PlanError::NotYetDeleted(names.join(", ")))
}

/// Polls for new topics, since metadata lags the creation response.
pub(super) async fn describe_created(
    admin: &Admin,
    names: &[String],
    known: &mut KnownTopics,
) -> Result<(), PlanError> {
    for _ in 0..MAX_DESCRIBE_ATTEMPTS {
        let described = admin.describe_topics(names).await?;
        if described.iter().all(|topic| topic.error.is_none()) {
            described.iter().for_each(|topic| record_topic(known, topic));
            return Ok(());
        }
        sleep(INITIAL_BACKOFF).await;
    }
    Err(PlanError::NotYetCreated(names.join(", ")))
}

fn check_partitions(topic: &DesiredTopic, known: &KnownTopics) -> Result<(), PlanError> {
    let Some(&(_, found)) = known.get(&topic.name) else { return Ok(()) };
    if topic.kind == InternalTopicKind::Changelog && found < topic.partitions {
        let (topic, desired) = (topic.name.to_string(), topic.partitions);
        return Err(PlanError::Changelog { topic, found, desired });
    }
    Ok(())
}
