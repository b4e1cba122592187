//! Validates a declared app against the manifest of its existing state, and stores the new one.
//!
//! Validation precedes the creation of any topic, so that a rejected edit can be undone. A topic
//! that reroutes an input, for example, would also apply to the earlier version.
//!
//! The manifest is the last record of a compacted topic with one partition. Workers of the same
//! version write the same record, so they need no coordination. State without a manifest, such as
//! that of release 0.2, is assumed to match the app.

use super::context::WorkerContext;
use super::error::SessionError;
use super::internal_topics;
use super::plan::{KnownTopics, Plan, PlanError};
use crate::manifest::{self, Manifest, StateKind};
use crate::platform::{Consumer, Producer, planted};
use client::{
    ClientError, ConsumeError, ConsumerConfig, ConsumerRecord, NewTopic, OffsetSpec,
    ProducerConfig, ProducerRecord, TopicPartition,
};
use protocol::{ErrorCode, Str};
use std::time::Duration;

const KEY: &str = "manifest";
const POLL_MS: u32 = 20;
/// Empty polls after which the session is restarted.
const MAX_POLLS: u32 = 1_500;

/// The result of a successful validation.
pub(super) struct ManifestUpdate {
    stored: Manifest,
    /// The entries of this version have no topic ids yet.
    next: Manifest,
}

impl WorkerContext {
    /// Fails if this version of the app would misread or corrupt the existing state. Changes
    /// nothing, and returns `None` if the app keeps no manifest.
    pub(super) fn validate_edit(&self) -> Result<Option<ManifestUpdate>, SessionError> {
        let edited = Manifest::of(&self.topology);
        if self.topology.store_logic.is_none() || edited.entries.is_empty() {
            return Ok(None);
        }
        let topic = manifest::topic_name(&self.application_id);
        let read = self.wait(self.read_manifest(&topic))?;
        let Some(stored) = self.skip_if_forbidden(&topic, read)? else { return Ok(None) };
        let existing = self.wait(self.without_deleted_state(stored.clone()))??;
        Ok(Some(ManifestUpdate { stored, next: existing.apply(edited)? }))
    }

    /// Stores the manifest of a validated version, whose topics are in `plan`.
    pub(super) fn store_manifest(
        &self,
        update: ManifestUpdate,
        plan: &Plan,
    ) -> Result<(), SessionError> {
        let ManifestUpdate { stored, mut next } = update;
        let app = &self.application_id;
        for entry in next.entries.iter_mut().filter(|entry| entry.topic_id.is_none()) {
            entry.topic_id = Some(plan.topic_id(&entry.topic(app).into()).to_string());
        }
        planted!(ManifestNotReplaced if !stored.entries.is_empty() => return Ok(()));
        if next == stored {
            return Ok(());
        }
        for store in next.entries.iter().filter(|entry| entry.kind == StateKind::Store) {
            if !stored.entries.is_empty() && stored.find(store).is_none() {
                tracing::info!(%app, store = store.name, "an edit has added a store");
            }
        }
        let topic = manifest::topic_name(app);
        let written = self.wait(self.write_manifest(topic.clone(), &next))?;
        self.skip_if_forbidden(&topic, written)?;
        Ok(())
    }

    /// The ACLs or the quota of an existing app may not allow another topic.
    fn skip_if_forbidden<T>(
        &self,
        topic: &str,
        result: Result<T, SessionError>,
    ) -> Result<Option<T>, SessionError> {
        match result {
            Err(error) if error.is_forbidden() => {
                tracing::warn!(app = %self.application_id, topic, %error,
                    "edits are not validated against the state: allow the app to create, read and \
                     write this topic");
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    async fn ensure_manifest_topic(&self, topic: &str) -> Result<(), PlanError> {
        let names = [topic.to_owned()];
        if self.admin.describe_topics(&names).await?.iter().all(|topic| topic.error.is_none()) {
            return Ok(());
        }
        let new = NewTopic::new(topic).with_partitions(1).with_config("cleanup.policy", "compact");
        internal_topics::create(&self.admin, vec![new]).await?;
        internal_topics::describe_created(&self.admin, &names, &mut KnownTopics::new()).await
    }

    async fn read_manifest(&self, topic: &str) -> Result<Manifest, SessionError> {
        let described = self.admin.describe_topics(&[topic.to_owned()]).await?;
        match described.into_iter().find_map(|topic| topic.error) {
            Some(error) if error.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {
                return Ok(Manifest::default());
            }
            Some(error) => return Err(ClientError::Api(error).into()),
            None => {}
        }
        let id = TopicPartition::new(Str::copy(topic), 0);
        let end = self.list_offset(&id, OffsetSpec::Latest).await?;
        if end <= self.list_offset(&id, OffsetSpec::Earliest).await? {
            return Ok(Manifest::default());
        }
        let config = ConsumerConfig { fetch_max_wait_ms: POLL_MS, ..ConsumerConfig::default() };
        let consumer = Consumer::new(&self.client, config);
        let last = read_last(&consumer, id, end).await;
        consumer.close().await;
        let record = last?.ok_or_else(|| SessionError::ManifestTimeout(topic.to_owned()))?;
        serde_json::from_slice(&record.value.unwrap_or_default())
            .map_err(|_| SessionError::InvalidManifest(topic.to_owned()))
    }

    async fn list_offset(&self, id: &TopicPartition, spec: OffsetSpec) -> Result<i64, ClientError> {
        let listed = self.admin.list_offsets(&[(id.clone(), spec)]).await.pop();
        Ok(listed.ok_or(ClientError::Incomplete("the partition"))?.1?.offset)
    }

    /// Removes the entries whose topics were deleted or recreated, as by a reset.
    async fn without_deleted_state(&self, mut manifest: Manifest) -> Result<Manifest, ClientError> {
        let app = &self.application_id;
        let names: Vec<String> = manifest.entries.iter().map(|entry| entry.topic(app)).collect();
        let ids = internal_topics::existing(&self.admin, &names).await?;
        manifest.entries.retain(|entry| {
            ids.get(entry.topic(app).as_str()).map(ToString::to_string) == entry.topic_id
        });
        Ok(manifest)
    }

    async fn write_manifest(&self, topic: String, manifest: &Manifest) -> Result<(), SessionError> {
        self.ensure_manifest_topic(&topic).await?;
        let mut record =
            ProducerRecord::new(topic, serde_json::json!(manifest).to_string()).with_key(KEY);
        record.partition = Some(0);
        let producer = Producer::until_failure(&self.client, ProducerConfig::default());
        producer.send(record).await?.await?;
        Ok(())
    }
}

/// Returns the record before `end` or a later one, or `None` on a timeout.
async fn read_last(
    consumer: &Consumer,
    id: TopicPartition,
    end: i64,
) -> Result<Option<ConsumerRecord>, ConsumeError> {
    consumer.assign(vec![id.clone()]);
    consumer.seek(&id, end - 1)?;
    for _ in 0..MAX_POLLS {
        if let Some(record) = consumer.poll(Duration::from_millis(POLL_MS.into())).await?.pop() {
            return Ok(Some(record));
        }
    }
    Ok(None)
}
