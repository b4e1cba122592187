//! Validates a declared app against the manifest of its existing state, and stores the new one.
//!
//! This happens before the worker joins its group. A check in each task would be too late: other
//! tasks could already have written to repartition topics, and the edit could not be undone.
//!
//! The manifest is the last record of a compacted topic with one partition. Workers of the same
//! version write the same record, so they need no coordination. State without a manifest, such as
//! that of release 0.2, is assumed to match the app.

use super::context::WorkerContext;
use super::error::SessionError;
use super::internal_topics;
use super::plan::{KnownTopics, Plan, PlanError};
use crate::manifest::{self, Manifest, StateKind};
use crate::platform::{Consumer, Producer};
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

impl WorkerContext {
    /// Fails if this version of the app would misread or corrupt the existing state.
    pub(super) fn validate_edit(&self, plan: &Plan) -> Result<(), SessionError> {
        let mut edited = Manifest::of(&self.topology);
        if self.topology.store_logic.is_none() || edited.entries.is_empty() {
            return Ok(());
        }
        let app = &self.application_id;
        for entry in &mut edited.entries {
            entry.topic_id = Some(plan.topic_id(&entry.topic(app).into()).to_string());
        }
        let topic = manifest::topic_name(app);
        match self.wait(self.ensure_manifest_topic(&topic))? {
            // The ACLs or the quota of an existing app may not allow another topic.
            Err(PlanError::Create { error, .. }) if is_forbidden(error.code) => {
                tracing::warn!(%app, topic, %error,
                    "edits are not validated against the state: allow the app to create, read and \
                     write this topic");
                return Ok(());
            }
            ensured => ensured?,
        }
        let stored = self.wait(self.read_manifest(&topic))??;
        let existing = self.wait(self.without_deleted_state(stored.clone(), plan))??;
        let next = existing.apply(edited)?;
        if next == stored {
            return Ok(());
        }
        for store in next.entries.iter().filter(|entry| entry.kind == StateKind::Store) {
            if !existing.entries.is_empty() && existing.find(store).is_none() {
                tracing::info!(%app, store = store.name, "an edit has added a store");
            }
        }
        self.wait(self.write_manifest(topic, &next))?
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
    async fn without_deleted_state(
        &self,
        mut manifest: Manifest,
        plan: &Plan,
    ) -> Result<Manifest, ClientError> {
        let app = &self.application_id;
        let mut ids = (*plan.topic_ids).clone();
        let topics = manifest.entries.iter().map(|entry| entry.topic(app));
        let unused: Vec<String> = topics.filter(|name| !ids.contains_key(name.as_str())).collect();
        if !unused.is_empty() {
            let described = self.admin.describe_topics(&unused).await?;
            ids.extend(described.into_iter().map(|topic| (topic.name.into(), topic.topic_id)));
        }
        manifest.entries.retain(|entry| {
            ids.get(entry.topic(app).as_str()).map(ToString::to_string) == entry.topic_id
        });
        Ok(manifest)
    }

    async fn write_manifest(&self, topic: String, manifest: &Manifest) -> Result<(), SessionError> {
        let mut record =
            ProducerRecord::new(topic, serde_json::json!(manifest).to_string()).with_key(KEY);
        record.partition = Some(0);
        let producer = Producer::until_failure(&self.client, ProducerConfig::default());
        producer.send(record).await?.await?;
        Ok(())
    }
}

fn is_forbidden(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::TOPIC_AUTHORIZATION_FAILED
            | ErrorCode::CLUSTER_AUTHORIZATION_FAILED
            | ErrorCode::POLICY_VIOLATION
    )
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
